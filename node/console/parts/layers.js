// What opens beside a page, or on top of it.
import { go } from "../address.js";
import { html, useEffect, useRef } from "../ui.js";
import { t } from "../words.js";
import { Refused, useAction } from "./form.js";
import { Icon } from "./icon.js";

/**
 * Details beside a list. Escape leads back to the list.
 * @param {{ title: View, about?: View, back: string, children: View }} properties
 */
export function Panel({ title, about, back, children }) {
  const heading = useRef();
  useEffect(() => {
    const opener = /** @type {HTMLElement} */ (document.activeElement);
    if (!heading.current.closest(".panel").contains(opener)) heading.current.focus();
    return () =>
      requestAnimationFrame(() => document.activeElement === document.body && opener.focus());
  }, []);
  const pressed = (/** @type {KeyboardEvent} */ event) =>
    event.key === "Escape" && !document.querySelector("dialog[open]") && go(back);
  return html`
    <section class="panel" aria-labelledby="panel-title" onKeyDown=${pressed}>
      <header>
        <div>
          <h2 id="panel-title" tabindex="-1" ref=${heading}>${title}</h2>
          <p>${about}</p>
        </div>
        <a class="button quiet" href=${back} aria-label=${t`Close`}><${Icon} name="close" /></a>
      </header>
      ${children}
    </section>`;
}

/**
 * With `keepsInput`, a click beside it does not close it.
 * @param {{ label: string, close: () => void, kind?: string, keepsInput?: boolean,
 *   children: View }} properties
 */
export function Dialog({ label, close, kind, keepsInput, children }) {
  const dialog = useRef();
  useEffect(() => {
    const shown = dialog.current;
    shown.showModal();
    shown.querySelector("input")?.focus();
    // This gives the focus back.
    return () => shown.close();
  }, []);
  const clicked = (/** @type {MouseEvent} */ event) =>
    event.target === dialog.current && !keepsInput && close();
  return html`
    <dialog class=${kind} ref=${dialog} aria-label=${label} onClose=${close} onClick=${clicked}>
      <div>${children}</div>
    </dialog>`;
}

/**
 * Asks before something that cannot be undone.
 * @param {{ title: string, button: string, action: () => Promise<unknown>, close: () => void,
 *   children: View }} properties
 */
export function Confirm({ title, button, action, close, children }) {
  const { run, refusal } = useAction();
  return html`
    <${Dialog} label=${title} close=${close} kind="confirm">
      <h2>${title}</h2>
      ${children}
      <${Refused} refusal=${refusal} />
      <div class="buttons">
        <button type="button" onClick=${close}>${t`Cancel`}</button>
        <button type="button" class="danger" onClick=${() => run(() => action().then(close))}>
          ${button}
        </button>
      </div>
    </${Dialog}>`;
}

/** A placeholder while data is loading. @param {{ refusal?: Error }} properties */
export const Waiting = ({ refusal }) =>
  refusal
    ? html`<${Refused} refusal=${refusal} />`
    : html`<div class="waiting" role="status" aria-label=${t`Loading…`} />`;

/** Above a list of calls that may be incomplete. */
export const Gaps = () => html`
  <p class="refused">${t`Calls may be missing: part of the phone system does not answer.`}</p>`;
