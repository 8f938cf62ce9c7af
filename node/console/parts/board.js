// Who waits in a queue, who takes its calls, and the day so far.
import { ask } from "../api.js";
import { pathOf, reread } from "../documents.js";
import { useAnswer } from "../store.js";
import { span } from "../times.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Refused, useAction } from "./form.js";
import { Waiting } from "./layers.js";

/** How often a board is read, in seconds. */
const INTERVAL_S = 2;

/** @param {string} queue */
export const useBoard = (queue) => useAnswer(`${pathOf("queues", queue)}/board`, INTERVAL_S);

/** @param {number | null} share */
export const percent = (share) => (share === null ? "–" : `${share} %`);

/** @param {{ queue: string, actionFor?: (agent: Doc) => View }} properties */
export function Board({ queue, actionFor }) {
  const { data: board, refusal } = useBoard(queue);
  if (!board) return html`<${Waiting} refusal=${refusal} />`;
  const { waiting, agents, today } = board;
  const states = {
    ready: ["good", t`ready`],
    ringing: ["warn", t`ringing`],
    talking: ["warn", t`on the phone`],
    wrap_up: ["warn", t`wrap-up`],
    dnd: ["", t`do not disturb`],
    paused: ["", t`paused`],
    logged_out: ["", t`logged out`],
  };
  const isAlone = waiting.length > 0 && agents.every(({ status }) => !states[status][0]);
  const { home_switch: home, switch: serving } = board;
  const more = today.is_complete ? "" : "+";
  return html`
    <div class="board">
      <${Refused}
        refusal=${isAlone ? new Error(t`Callers wait, and nobody takes calls.`) : refusal} />
      ${
        home !== serving &&
        serving &&
        html`<p class="refused">
          ${t`Switch ${serving} serves this queue until its home switch ${home} is back.`}
        </p>`
      }
      <div class="figures">
        <div><b>${waiting.length}</b>${t`waiting`}</div>
        <div><b>${today.answered}${more}</b>${t`answered today`}</div>
        <div><b>${today.lost}${more}</b>${t`abandoned today`}</div>
        <div><b>${span(today.longest_wait_seconds * 1000)}</b>${t`longest wait`}</div>
        <div><b>${percent(today.service_level)}</b>${t`service level`}</div>
      </div>
      <div class="columns">
        <div>
          <h2>${t`Agents`}</h2>
          <ul aria-label=${t`Agents`}>
            ${agents.map(
              (agent) => html`
              <li key=${agent.id} class="tone-${states[agent.status][0]}">
                <span class="dot" />
                <span class="who">${agent.name} <small>${states[agent.status][1]}</small></span>
                ${actionFor?.(agent)}
              </li>`,
            )}
          </ul>
        </div>
        <div>
          <h2>${t`Waiting callers`}</h2>
          <ul aria-label=${t`Waiting callers`}>
            ${waiting.map(
              ({ call_id, name, number, seconds }) => html`
              <li key=${call_id}>
                <span class="who">${name || number}</span><time>${span(seconds * 1000)}</time>
              </li>`,
            )}
          </ul>
        </div>
      </div>
    </div>`;
}

/** Logs an agent in or out, or pauses them. @param {{ queue: string, agent: Doc }} own */
export function AgentButtons({ queue, agent: { id, name, status } }) {
  const { run, refusal } = useAction();
  /** @param {string} action @param {string} text @param {string} label */
  const button = (action, text, label) => {
    const change = { status: action, queue_id: queue };
    const send = () =>
      ask("POST", `${pathOf("agents", id)}/status`, change).then(() => reread("queues"));
    return html`<button onClick=${() => run(send)} aria-label=${label}>${text}</button>`;
  };
  if (status === "logged_out") {
    return html`${button("login", t`Log in`, t`Log in ${name}`)}<${Refused} refusal=${refusal} />`;
  }
  return html`
    ${
      status === "paused"
        ? button("resume", t`Resume`, t`Resume ${name}`)
        : button("pause", t`Pause`, t`Pause ${name}`)
    }
    ${button("logout", t`Log out`, t`Log out ${name}`)}<${Refused} refusal=${refusal} />`;
}
