// Finds whom to call or transfer to, and lists the parked callers.
import { presenceOf, useContacts } from "../directory.js";
import { formatNumber } from "../phone-numbers.js";
import { currentCall, dial, softphone, transfer } from "../softphone.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Icon, iconButton } from "./icon.js";
import { filterFor } from "./listing.js";

/** Typing narrows a longer list down. */
const SHOWN_MAX = 30;

/** @typedef {Record<string, string | undefined>} Codes */

/** @param {{ entry: DirectoryEntry, codes: Codes, done?: () => void }} properties */
export function EntryButtons({ entry: { name, extension, status, has_voicemail }, codes, done }) {
  const call = currentCall();
  /** @param {string} icon @param {string} label @param {() => unknown} action */
  const button = (icon, label, action) => html`
    <button ...${iconButton(label, icon === "incoming" ? "main" : "quiet")}
      onClick=${() => (action(), done?.())}><${Icon} name=${icon} /></button>`;
  return html`
    <div class="buttons">
      ${call && button("redo", t`Transfer to ${name}`, () => transfer(call, extension))}
      ${
        call &&
        has_voicemail &&
        codes.voicemail &&
        button("voicemail", t`Transfer to the voicemail of ${name}`, () =>
          transfer(call, codes.voicemail + extension),
        )
      }
      ${
        status === "ringing" && codes.pickup
          ? button("incoming", t`Pick up the call for ${name}`, () =>
              dial(codes.pickup + extension),
            )
          : button("call", t`Call ${name}`, () => dial(extension))
      }
    </div>`;
}

/**
 * `status` and `children` share a row with the number field.
 * @param {{ colleagues: DirectoryEntry[], codes: Codes, showsAll: boolean, status: View,
 *   children: View }} properties
 */
export function Dialer({ colleagues, codes, showsAll, status, children }) {
  const [[text, setText], call] = [useState(""), currentCall()];
  const [fits, clear] = [filterFor(text), () => setText("")];
  const entries = [...colleagues, ...useContacts(text)];
  const found =
    text || showsAll ? entries.filter((one) => fits(`${one.name} ${one.extension}`)) : [];
  // A name counts once it fits only one entry.
  const number = /\p{L}/u.test(text)
    ? found.length === 1 && found[0].extension
    : /[\d*]/.test(text) && text;
  const submitted = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    dial(number);
    clear();
  };
  const row = (/** @type {DirectoryEntry} */ entry) => {
    const [tone, state] = presenceOf(entry);
    return html`
      <li key=${entry.id} class="item tone-${tone}">
        <span class="dot" />
        <span class="who"><strong>${entry.name}</strong><small>
          ${[formatNumber(entry.extension), state].filter(Boolean).join(" · ")}</small></span>
        <${EntryButtons} entry=${entry} codes=${codes} done=${clear} />
      </li>`;
  };
  const form = html`
    <form class="buttons" onSubmit=${submitted}>
      <input value=${text} aria-label=${t`Name or number to call`} placeholder=${t`Name or number`}
        autocomplete="off" title="Alt+P" aria-keyshortcuts="Alt+P"
        onInput=${(/** @type {Changed} */ { target }) => setText(target.value)} />
      <button class="main" disabled=${!softphone.isReady || !number}>${t`Dial`}</button>
      ${
        call &&
        html`
        <button type="button" disabled=${!number}
          onClick=${() => (transfer(call, number), clear())}>
          ${t`Transfer`}
        </button>`
      }
    </form>`;
  return html`
    <div class="buttons">${status}${form}${children}</div>
    ${
      found.length > 0 &&
      html`
      <ul aria-label=${t`Directory`}>${found.slice(0, SHOWN_MAX).map(row)}</ul>`
    }`;
}

/** @param {{ parked: Doc[], codes: Codes }} properties */
export const Parked = ({ parked, codes }) =>
  parked.length > 0 &&
  html`
    <ul aria-label=${t`Parked calls`}>
      ${parked.map(
        ({ slot, name, number }) => html`
        <li key=${slot} class="line">
          <span class="who">
            ${formatNumber(name || number)}<small>${t`Parked in slot ${slot}`}</small>
          </span>
          ${
            softphone.isReady &&
            codes.retrieve &&
            html`
            <button onClick=${() => dial(codes.retrieve + slot)}>${t`Retrieve`}</button>`
          }
        </li>`,
      )}
    </ul>`;
