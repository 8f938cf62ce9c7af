// Voicemail messages, the unheard ones first.
import { ask } from "../api.js";
import { useMessages } from "../lists.js";
import { session } from "../session.js";
import { dial, softphone } from "../softphone.js";
import { html, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { Refused, useAction } from "./form.js";
import { Icon, iconButton } from "./icon.js";
import { Waiting } from "./layers.js";
import { dialFrom, useConnectedPhones } from "./phone-call.js";
import { Player } from "./player.js";

/** How many are drawn at first, and with each click for more. */
const SHOWN = 10;

/**
 * Dials with the browser phone, or rings the reader's own phone, which then dials. Without either,
 * it is a link for the browser.
 * @param {{ number: string, text?: string, isIcon?: boolean }} properties
 */
export function CallBack({ number, text = t`Call back`, isIcon }) {
  const phone = useConnectedPhones().find(
    ({ owner_id }) => owner_id && owner_id === session.owner_id,
  );
  const { run, isBusy, refusal } = useAction();
  if (!/^\+?\d+$/.test(number)) return undefined;
  const [face, look] = isIcon
    ? [html`<${Icon} name="call" />`, iconButton(text)]
    : [text, { class: "button" }];
  if (softphone.isReady)
    return html`<button ...${look} onClick=${() => dial(number)}>${face}</button>`;
  if (!phone) return html`<a ...${look} href="tel:${number}">${face}</a>`;
  return html`
    <button ...${look} onClick=${() => run(() => dialFrom(phone.id, number))}>${face}</button>
    <span role="status">${isBusy ? t`Your phone is ringing. Answer it.` : refusal?.message}</span>`;
}

/** @param {{ mailboxes?: string[] }} properties */
export function MessageList({ mailboxes }) {
  const [all, [count, setCount], { run, refusal }] = [useMessages(), useState(SHOWN), useAction()];
  // A message keeps its place while somebody listens to it.
  const wasNew = useRef(new Set()).current;
  const [deleted, setDeleted] = useState();
  if (!all) return html`<${Waiting} />`;
  all.filter(({ is_new }) => is_new).forEach(({ id }) => wasNew.add(id));
  const messages = all
    .filter(({ mailbox }) => mailboxes?.includes(mailbox) ?? true)
    .toSorted((one, other) => +wasNew.has(other.id) - +wasNew.has(one.id));
  const file = (/** @type {Sound} */ message, /** @type {string} */ folder) =>
    run(async () => {
      await ask("POST", message.path.replace(/\/raw$/, ""), { folder });
      setDeleted(folder === "deleted" ? message : undefined);
    });
  const row = (/** @type {Sound} */ message) => html`
    <${Player} key=${message.id} ...${message} where=${mailboxes?.length === 1 ? "" : message.where}
      onEnded=${() => message.is_new && file(message, "saved")}>
      <${CallBack} number=${message.number} isIcon />
      <button ...${iconButton(t`Delete`)} onClick=${() => file(message, "deleted")}>
        <${Icon} name="trash" />
      </button>
    </${Player}>`;
  return html`
    <${Refused} refusal=${refusal} />
    <div role="status">${
      deleted &&
      html`
      <p class="buttons">
        ${t`The message from ${deleted.who} was deleted.`}
        <button onClick=${() => file(deleted, "saved")}>${t`Undo`}</button>
      </p>`
    }</div>
    ${
      messages.length
        ? html`<ul class="rows">${messages.slice(0, count).map(row)}</ul>`
        : html`<p class="empty">${t`No messages.`}</p>`
    }
    ${
      messages.length > count &&
      html`<button onClick=${() => setCount(count + SHOWN)}>${t`Show earlier ones`}</button>`
    }`;
}
