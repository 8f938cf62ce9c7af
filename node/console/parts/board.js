// Who waits in a queue, who takes its calls, and the day so far.
import { pathOf } from "../documents.js";
import { useAnswer } from "../store.js";
import { span } from "../times.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Refused } from "./form.js";
import { Waiting } from "./layers.js";

/** How often a board is read, in seconds. */
const INTERVAL_S = 2;

/** @param {string} queue */
export const useBoard = (queue) => useAnswer(`${pathOf("queues", queue)}/board`, INTERVAL_S);

/** @param {{ queue: string, actionFor?: (agent: Doc) => View }} properties */
export function Board({ queue, actionFor }) {
  const { data: board, refusal } = useBoard(queue);
  if (!board) return html`<${Waiting} refusal=${refusal} />`;
  const { waiting, agents, today } = board;
  const states = {
    ready: ["good", t`free`],
    ringing: ["warn", t`ringing`],
    talking: ["warn", t`on the phone`],
    logged_out: ["", t`takes no calls`],
  };
  const isAlone = waiting.length > 0 && agents.every(({ status }) => status === "logged_out");
  const more = today.is_complete ? "" : "+";
  return html`
    <div class="board">
      <${Refused}
        refusal=${isAlone ? new Error(t`Callers wait, and nobody takes calls.`) : refusal} />
      <div class="figures">
        <div><b>${waiting.length}</b>${t`waiting`}</div>
        <div><b>${today.answered}${more}</b>${t`answered today`}</div>
        <div><b>${today.lost}${more}</b>${t`lost today`}</div>
        <div><b>${span(today.longest_wait_seconds * 1000)}</b>${t`longest wait`}</div>
      </div>
      <div class="columns">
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
        <ul aria-label=${t`Callers`}>
          ${waiting.map(
            ({ call_id, name, number, seconds }) => html`
            <li key=${call_id}>
              <span class="who">${name || number}</span><time>${span(seconds * 1000)}</time>
            </li>`,
          )}
        </ul>
      </div>
    </div>`;
}
