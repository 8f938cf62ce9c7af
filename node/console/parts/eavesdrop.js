// Lets a supervisor listen to an agent's call, whisper or barge in.
import { ask } from "../api.js";
import { pathOf } from "../documents.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Refused, useAction } from "./form.js";
import { Icon } from "./icon.js";
import { Dialog } from "./layers.js";

/** Each mode's name and effect. @returns {Record<string, string[]>} */
export const modes = () => ({
  listen: [t`Listen in`, t`Nobody hears you.`],
  whisper: [t`Whisper`, t`Only the agent hears you.`],
  full: [t`Barge in`, t`The agent and the caller hear you.`],
});

/** @param {{ queue: string, agent: Doc }} properties */
export function Eavesdrop({ queue, agent: { name, call } }) {
  const [[isOpen, setOpen], { run, reset, refusal }] = [useState(false), useAction()];
  const title = t`Join the call of ${name}`;
  const close = () => {
    setOpen(false);
    reset();
  };
  // An open dialog would keep the supervisor from answering in the browser.
  const join = (/** @type {string} */ mode) =>
    ask("PUT", `${pathOf("queues", queue)}/eavesdrop`, { call_id: call.call_id, mode }).then(close);
  return html`
    <button class="eavesdrop" aria-label=${title} title=${title} onClick=${() => setOpen(true)}>
      <${Icon} name="sound" />
    </button>
    ${
      isOpen &&
      html`
      <${Dialog} label=${title} close=${close} kind="confirm modes">
        <h2>${title}</h2>
        <p>${t`Your phone rings, unless you have joined already.
          Admins can see who has joined.`}</p>
        ${Object.entries(modes()).map(
          ([mode, [label, effect]]) => html`
          <p><button onClick=${() => run(() => join(mode))}>${label}</button>${effect}</p>`,
        )}
        <${Refused} refusal=${refusal} />
        <div class="buttons"><button onClick=${close}>${t`Cancel`}</button></div>
      </${Dialog}>`
    }`;
}
