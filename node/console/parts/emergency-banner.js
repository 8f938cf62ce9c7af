// Shows the office's emergency calls above every page, until the reader dismisses them.
import { announce } from "../changes.js";
import { formatNumber } from "../phone-numbers.js";
import { below, session } from "../session.js";
import { refresh, useData } from "../store.js";
import { clock, day } from "../times.js";
import { html, useEffect } from "../ui.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";

/** Only admins get events, and only in a visible tab. */
const POLL_MS = 5000;

/** More would cover the page. The next one appears when one is dismissed. */
const SHOWN_MAX = 3;

/** How many dismissed calls the browser remembers: several full lists. */
const DISMISSED_MAX = 500;

/** Marks the title, which is all that a background tab shows. */
const SIREN = "🚨 ";

const storageKey = () => `dismissed.${session?.name}`;
const dismissed = () => localStorage.getItem(storageKey())?.split(" ") ?? [];

/** @param {string} id */
function dismiss(id) {
  localStorage.setItem(storageKey(), [...dismissed(), id].slice(-DISMISSED_MAX).join(" "));
  announce();
}

/** @param {EmergencyCall} call */
export const callerOf = (call) => call.user_name || call.device_name || call.caller_number;

/** @param {{ site: string, address: string }} location */
export const placeOf = ({ site, address }) =>
  [site, address || t`No address`].filter(Boolean).join(": ");

export function EmergencyBanner() {
  /** @type {EmergencyCall[]} */
  const all = useData(below("emergency_calls?days=1")) ?? [];
  const seen = dismissed();
  const calls = all.filter(({ call_id }) => !seen.includes(call_id));
  calls.sort((one, other) => Number(one.is_test) - Number(other.is_test));
  const isUrgent = calls.some(({ is_test }) => !is_test);
  useEffect(() => {
    const mark = () =>
      (document.title = (isUrgent ? SIREN : "") + document.title.replace(SIREN, ""));
    const timer = setInterval(() => (mark(), refresh(/emergency_calls/)), POLL_MS);
    mark();
    return () => clearInterval(timer);
  }, [isUrgent]);
  return html`<div class="emergencies">${calls.slice(0, SHOWN_MAX).map(banner)}</div>`;
}

/** @param {EmergencyCall} call */
function banner(call) {
  const { call_id, number, is_test, started_at_ms, callback_number } = call;
  const title = is_test
    ? t`Test call: ${callerOf(call)} dialed ${number}`
    : t`Emergency call: ${callerOf(call)} dialed ${number}`;
  const details = [
    `${day(started_at_ms)} ${clock(started_at_ms)}`,
    call.caller_number,
    callback_number ? t`Callback number ${callback_number}` : t`No callback number`,
  ];
  return html`
    <div key=${call_id} role="alert" class=${is_test ? "test" : undefined}>
      <${Icon} name="warning" size="24" />
      <div>
        <strong>${title}</strong>
        <p>${placeOf(call)}</p>
        <p>${formatNumber(details.filter(Boolean).join(" · "))}</p>
      </div>
      <button onClick=${() => dismiss(call_id)}>${t`Dismiss`}</button>
    </div>`;
}
