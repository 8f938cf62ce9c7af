// The inbound calls that a trunk has refused lately.
import { formatNumber } from "../phone-numbers.js";
import { below } from "../session.js";
import { useData } from "../store.js";
import { clock, day } from "../times.js";
import { html } from "../ui.js";
import { stated, t } from "../words.js";

const REFRESH_SECONDS = 5;

/** @param {{ id: string }} properties */
export function RefusedCalls({ id }) {
  /** @type {Doc[]} */
  const calls = useData(below(`resources/${id}/refused_calls`), REFRESH_SECONDS) ?? [];
  if (calls.length === 0) return undefined;
  const row = (/** @type {Doc} */ { at_ms, source, number, why }) => html`
    <li class="phone tone-warn">
      <p class="connection">
        <span class="dot" /><strong>${t`To ${formatNumber(number)} from ${source}`}</strong>
        ${`${day(at_ms)}, ${clock(at_ms)}`}
      </p>
      <p>${stated(why)}</p>
    </li>`;
  return html`<h3>${t`Refused calls`}</h3><ul class="rows">${calls.map(row)}</ul>`;
}
