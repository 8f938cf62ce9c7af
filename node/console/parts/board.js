// Who waits in a queue, who takes its calls, and the day so far.
import { ask } from "../api.js";
import { byName, pathOf } from "../documents.js";
import { formatNumber } from "../phone-numbers.js";
import { session } from "../session.js";
import { useAnswer } from "../store.js";
import { span } from "../times.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Eavesdrop } from "./eavesdrop.js";
import { Refused, useAction } from "./form.js";
import { Waiting } from "./layers.js";

/** How often a board is read, in seconds. */
const INTERVAL_S = 2;

/** How many waiting callers fit on a wall. The others are only counted. */
const CALLERS_MAX = 8;

/** The most agents for which a wall has two, three, four and five columns. Beyond that, six. */
const AGENTS_MAX = [4, 12, 20, 30];

/** @param {string} queue */
export const useBoard = (queue) => useAnswer(`${pathOf("queues", queue)}/board`, INTERVAL_S);

/** @param {number | null} share */
export const percent = (share) => (share === null ? "–" : `${share} %`);

/** @param {number | null} seconds */
export const time = (seconds) => (seconds === null ? "–" : span(seconds * 1000));

/** The tone and the word for each status. Whoever has no tone takes no calls. */
const states = () =>
  /** @type {Record<string, string[]>} */ ({
    ready: ["good", t`ready`],
    ringing: ["warn", t`ringing`],
    talking: ["busy", t`on the phone`],
    wrap_up: ["warn", t`wrap-up`],
    dnd: ["", t`do not disturb`],
    paused: ["", t`paused`],
    logged_out: ["", t`logged out`],
  });

/** Whether a wait has missed the service level, or even twice that. */
const toneOf = (/** @type {number} */ seconds, /** @type {Doc} */ board) =>
  ["", "warn"][Math.ceil((seconds || 1) / board.service_level_seconds) - 1] ?? "bad";

/** @param {{ queue: string, actionFor?: (agent: Doc) => View }} properties */
export function Board({ queue, actionFor }) {
  const { data: board, refusal } = useBoard(queue);
  if (!board) return html`<${Waiting} refusal=${refusal} />`;
  /** @type {Doc[]} Everybody keeps their place, whatever their status. */
  const agents = board.agents.toSorted(byName);
  const isAlone = board.waiting.length > 0 && agents.every(({ status }) => !states()[status][0]);
  const columns = 2 + AGENTS_MAX.filter((most) => agents.length > most).length;
  const tile = (/** @type {Doc} */ agent) => html`
    <${Agent} key=${agent.id} agent=${agent}>
      ${
        board.may_eavesdrop &&
        agent.call &&
        agent.id !== session?.owner_id &&
        html`<${Eavesdrop} key=${agent.call.call_id} queue=${queue} agent=${agent} />`
      }
      ${actionFor?.(agent)}
    </${Agent}>`;
  return html`
    <div class="board">
      <${Refused}
        refusal=${refusal ?? (isAlone && new Error(t`Callers wait, and nobody takes calls.`))} />
      ${
        board.switch &&
        board.switch !== board.home_switch &&
        html`<p class="refused">${t`This queue runs on a backup of the phone system.`}</p>`
      }
      <${Figures} board=${board} />
      <div class="floor">
        <${Callers} board=${board} />
        <div class="team">
          <h2>${t`Agents`}</h2>
          <ul class="across-${columns}" aria-label=${t`Agents`}>${agents.map(tile)}</ul>
        </div>
      </div>
    </div>`;
}

/** @param {{ board: Doc }} properties */
function Figures({ board }) {
  const { waiting, agents, figures } =
    /** @type {{ waiting: Doc[], agents: Doc[], figures: Doc }} */ (board);
  const longest = Math.max(0, ...waiting.map((it) => (it.is_callback ? 0 : it.seconds)));
  const ready = agents.filter(({ status }) => status === "ready").length;
  const count = (/** @type {string} */ name) => figures[name] + (figures.is_complete ? "" : "+");
  const figure = (/** @type {View} */ value, /** @type {string} */ label, tone = "") =>
    html`<div class="tone-${tone}"><b>${value}</b>${label}</div>`;
  return html`
    <div class="scores">
      <div class="present">
        ${figure(waiting.length, t`waiting`)}
        ${figure(time(longest), t`longest on hold`, toneOf(longest, board))}
        ${figure(ready, t`agents ready`, ready ? "good" : "warn")}
      </div>
      <div class="so-far">
        ${figure(count("answered"), t`answered today`)}
        ${figure(count("abandoned"), t`abandoned today`)}
        ${figure(count("overflowed"), t`overflowed today`)}
        ${figure(percent(figures.service_level), t`service level`)}
        ${figure(time(figures.average_wait_seconds), t`average wait`)}
        ${
          figures.callbacks_requested + figures.callbacks_completed > 0
            ? figure(
                `${figures.callbacks_completed}/${count("callbacks_requested")}`,
                t`called back`,
              )
            : figure(time(figures.longest_wait_seconds), t`longest wait`)
        }
      </div>
    </div>`;
}

/** @param {{ board: Doc }} properties */
function Callers({ board }) {
  const others = board.waiting.length - CALLERS_MAX;
  const row = (/** @type {Doc} */ caller) => html`
    <li key=${caller.call_id}
      class="tone-${caller.is_callback ? "" : toneOf(caller.seconds, board)}">
      <span>
        <strong>${formatNumber(caller.name || caller.number)}</strong>
        ${caller.priority > 0 && html`<mark>${t`Priority ${caller.priority}`}</mark>`}
        ${caller.is_callback && html`<mark>${t`Wants a callback`}</mark>`}
      </span>
      <time>${time(caller.seconds)}</time>
    </li>`;
  return html`
    <div class="callers">
      <h2>${t`Waiting callers`}</h2>
      <ul aria-label=${t`Waiting callers`}>${board.waiting.slice(0, CALLERS_MAX).map(row)}</ul>
      ${others > 0 && html`<p>${t`and ${others} more in line`}</p>`}
      ${board.waiting.length === 0 && html`<p>${t`Nobody is waiting.`}</p>`}
    </div>`;
}

/** @param {{ agent: Doc, children: View }} properties */
function Agent({ agent: { name, status, call, pause_reason: reason }, children }) {
  const [tone, word] = states()[status];
  const detail = call ? formatNumber(call.name || call.number) : status === "paused" && reason;
  return html`
    <li class="tone-${tone} is-${status}">
      <span>
        <strong>${name}</strong>
        <em><span>${word}</span> ${call && html`<time>${time(call.seconds)}</time>`}</em>
        ${detail && html`<small>${detail}</small>`}
      </span>
      ${children}
    </li>`;
}

/** Logs an agent in or out, or pauses them. @param {{ queue: string, agent: Doc }} own */
export function AgentButtons({ queue, agent: { id, name, status } }) {
  const { run, refusal } = useAction();
  /** @param {string} action @param {string} text @param {string} label */
  const button = (action, text, label) => {
    const change = { status: action, queue_id: queue };
    const send = () => ask("POST", `${pathOf("agents", id)}/status`, change);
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
