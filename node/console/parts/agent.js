// An agent's own controls: status, login, pause, and the queue call with its CRM link.
import { ask } from "../api.js";
import { pathOf } from "../documents.js";
import { formatNumber } from "../phone-numbers.js";
import { useAnswer } from "../store.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Refused, useAction } from "./form.js";
import { useConnectedPhones } from "./phone-call.js";

/** How often the status is read, in seconds. The CRM link should be there after the greeting. */
const INTERVAL_S = 2;

/**
 * @typedef {"ready" | "paused" | "logged_out"} Status
 * @typedef {{ id: string, name: string, status: Status, is_permanent: boolean }} OwnQueue
 * @typedef {{ queue_name: string, name: string, number: string, crm_url?: string }} QueueCall
 * @typedef {{ status: Status, reason?: string, pause_reasons: string[], has_phone: boolean,
 *   queues: OwnQueue[], call?: QueueCall }} Agent
 */

/** @param {{ user: Doc }} properties */
export function AgentPanel({ user }) {
  const path = `${pathOf("agents", user.id)}/status`;
  const [read, action] = [useAnswer(user.queues?.length > 0 && path, INTERVAL_S), useAction()];
  const isConnected = useConnectedPhones().some(({ owner_id }) => owner_id === user.id);
  /** @type {Agent | undefined} */
  const agent = read.data;
  if (!agent) return html`<${Refused} refusal=${read.refusal} />`;
  const { status, reason, queues, call, pause_reasons: reasons } = agent;
  /** @param {object} change @param {OwnQueue[]} where */
  const send = async (change, where) => {
    for (const { id } of where) await ask("POST", path, { ...change, queue_id: id });
  };
  // A pause and its end must not log anybody in to a queue that they have left.
  const joined = queues.filter((queue) => queue.status !== "logged_out");
  /** @param {string} text @param {object} change */
  const button = (text, change, where = joined) =>
    html`<button key=${text} onClick=${() => action.run(() => send(change, where))}>
      ${text}
    </button>`;
  const pauses = reasons.length
    ? reasons.map((one) => button(t`Pause: ${one}`, { status: "pause", reason: one }))
    : button(t`Pause`, { status: "pause" });
  const mayLeave = joined.some((queue) => !queue.is_permanent);
  const obstacle =
    (!agent.has_phone && t`You have no phone yet`) ||
    (!isConnected && t`Logged in, but no phone is connected`) ||
    (user.do_not_disturb?.enabled && t`Logged in, but Do not disturb is on`);
  const [tone, text] = {
    ready: obstacle ? ["warn", obstacle] : ["good", t`Taking queue calls`],
    paused: ["warn", reason ? t`Paused: ${reason}` : t`Paused`],
    logged_out: ["", t`Not taking queue calls`],
  }[status];
  const toggle = (/** @type {OwnQueue} */ queue) =>
    queue.status === "ready"
      ? button(t`Leave ${queue.name}`, { status: "logout" }, [queue])
      : button(t`Join ${queue.name}`, { status: "login" }, [queue]);
  const line = (/** @type {OwnQueue} */ queue) => html`
    <div key=${queue.id} class="buttons">
      <a class="button" href="/wallboard/${queue.id}">${t`Wallboard of ${queue.name}`}</a>
      ${queues.length > 1 && toggle(queue)}
    </div>`;
  return html`
    <div class="agent fields">
      <p class="connection tone-${read.refusal ? "" : tone}" role="status">
        <span class="dot" />${text}
      </p>
      ${call && html`<${CurrentCall} call=${call} />`}
      <div class="buttons">
        ${status === "logged_out" && button(t`Log in`, { status: "login" }, queues)}
        ${status === "paused" && button(t`Resume`, { status: "resume" })}
        ${status === "ready" && pauses}
        ${mayLeave && button(t`Log out of queues`, { status: "logout" })}
      </div>
      ${queues.map(line)}
      <${Refused} refusal=${action.refusal ?? read.refusal} />
    </div>`;
}

/** @param {{ call: QueueCall }} properties */
function CurrentCall({ call: { queue_name, name, number, crm_url } }) {
  const caller = [...new Set([name, number].filter(Boolean).map(formatNumber))].join(", ");
  return html`
    <div class="buttons">
      <span class="who"><strong>${caller}</strong> <small>${queue_name}</small></span>
      ${
        crm_url &&
        html`<a class="button main" href=${crm_url} target="_blank" rel="noreferrer">
          ${t`Open in the CRM`}
        </a>`
      }
    </div>`;
}
