// What changes the office's routing for a while: night service, and emergency callbacks.
import { ask } from "../api.js";
import { formatNumber } from "../phone-numbers.js";
import { below, hasRole } from "../session.js";
import { useData } from "../store.js";
import { clock, day, isToday } from "../times.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Refused, useAction } from "./form.js";

/**
 * @typedef {{ id: string, name: string, is_on: boolean, until_ms: number | null,
 *   is_unused: boolean, may_switch: boolean }} NightService
 * @typedef {{ number: string, phone: string, until_ms: number }} CallbackWindow
 */

/** @returns {{ night_services: NightService[], emergency_callbacks: CallbackWindow[] }} */
export const useOverrides = () =>
  useData(hasRole("receptionist") && below("overrides"), 10) ?? {
    night_services: [],
    emergency_callbacks: [],
  };

/** @param {number} ms */
const timeText = (ms) => (isToday(ms) ? clock(ms) : `${day(ms)}, ${clock(ms)}`);

/** @param {CallbackWindow} window */
export const callbackText = ({ number, phone, until_ms }) =>
  t`Until ${timeText(until_ms)}, ${formatNumber(number)} first rings ${phone}, which has made an
    emergency call.`;

/** @param {NightService} night */
function nightText({ name, until_ms, is_unused }) {
  if (is_unused) return t`${name} is on, but no number uses it. Add a time condition to a number.`;
  return until_ms ? t`${name} is on until ${timeText(until_ms)}.` : t`${name} is on.`;
}

/** Says what applies now. With `isSwitchboard`, night service can also be switched on here. */
export function Overrides(/** @type {{ isSwitchboard?: boolean }} */ { isSwitchboard }) {
  const { night_services, emergency_callbacks } = useOverrides();
  const { run, refusal } = useAction();
  const nights = night_services.filter(({ is_on }) => is_on);
  const lines = [...emergency_callbacks.map(callbackText), ...nights.map(nightText)];
  const switches = (isSwitchboard ? night_services : nights).filter((one) => one.may_switch);
  const button = (/** @type {NightService} */ { id, name, is_on }) => {
    const path = below(`overrides/night_services/${encodeURIComponent(id)}`);
    return html`
      <button key=${id} onClick=${() => run(() => ask("PUT", path, { is_on: !is_on }))}>
        ${is_on ? t`Switch off: ${name}` : t`Switch on: ${name}`}
      </button>`;
  };
  return (
    lines.length + switches.length > 0 &&
    html`
      <section class=${lines.length > 0 ? "overrides applying" : "overrides"}>
        <div role="status">${lines.map((line) => html`<p>${line}</p>`)}</div>
        <div class="buttons">${switches.map(button)}</div>
        <${Refused} refusal=${refusal} />
      </section>`
  );
}
