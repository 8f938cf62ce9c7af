// Rings one of the office's phones, and lets it dial a number.
import { ask } from "../api.js";
import { pathOf, useDocuments } from "../documents.js";
import { usePhoneStates } from "../lists.js";
import { session } from "../session.js";
import { html, useRef } from "../ui.js";
import { t } from "../words.js";
import { useAction } from "./form.js";

/** Longer than the node lets a phone ring, in seconds. */
const RINGING_S = 40;

/** Resolves when somebody has picked up. @param {string} device @param {string} number */
export async function dialFrom(device, number) {
  const path = `${pathOf("devices", device)}/quickcall/${encodeURIComponent(number)}`;
  await ask("POST", `${path}?cid-name=fipple`, {}, RINGING_S).catch((refusal) => {
    throw refusal.status === 409 ? new Error(t`Nobody has answered.`) : refusal;
  });
}

/** The connected phones, the reader's own first. */
export function useConnectedPhones() {
  const [devices = [], states] = [useDocuments("devices"), usePhoneStates()];
  const isOwn = (/** @type {Doc} */ phone) => +(phone.owner_id === session.owner_id);
  return devices
    .filter(({ id }) => states?.get(id)?.registered)
    .toSorted((one, other) => isOwn(other) - isOwn(one));
}

/** @param {{ number: () => Promise<string>, button: string, answered?: string }} properties */
export function PhoneCall({ number, button, answered }) {
  const [phones, choice, { run, isBusy, isDone, refusal }] = [
    useConnectedPhones(),
    useRef(),
    useAction(),
  ];
  if (!phones.length) return undefined;
  const call = async () => dialFrom(choice.current.value, await number());
  return html`
    <div class="buttons with-choice">
      <button type="button" onClick=${() => run(call)}>${button}</button>
      <select ref=${choice} aria-label=${t`The phone that rings`}>
        ${phones.map(({ id, name }) => html`<option key=${id} value=${id}>${name}</option>`)}
      </select>
      <span role="status">
        ${isBusy ? t`Your phone is ringing. Answer it.` : isDone ? answered : refusal?.message}
      </span>
    </div>`;
}
