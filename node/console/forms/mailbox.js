// The form of a mailbox.
import { entriesIn, remove, save, useDocuments } from "../documents.js";
import { usePeople } from "../lists.js";
import { MediaField, PeopleFields } from "../parts/choices.js";
import { ExtensionField } from "../parts/extension-field.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { TypedFields, isTyped, saveTyped } from "../parts/speech.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** In the place of a media ID: a greeting that is typed here. */
const NEW = "new";

/** Who did not get the last message by email. @param {{ mailbox?: Doc }} properties */
export const EmailProblem = ({ mailbox }) =>
  mailbox?.email_problem &&
  html`<p class="refused">${t`The last email did not arrive: ${mailbox.email_problem}`}</p>`;

/** @param {FormProperties} properties */
export function MailboxForm({ document: box, saved, beside }) {
  const [stored, [picked, setPicked]] = [box?.media?.unavailable, useState()];
  const chosen = picked ?? stored;
  const media = useDocuments("media")?.find(({ id }) => id === chosen);
  const types = chosen === NEW || isTyped(media);
  const others = usePeople()?.filter(({ id }) => id !== box?.owner_id);
  if (!others) return html`<${Waiting} />`;
  const fields = (/** @type {Doc} */ values) => ({
    name: values.name,
    mailbox: values.mailbox,
    pin: values.pin || undefined,
    notify_email_addresses: entriesIn(values.notify_email_addresses),
    members: others.map(({ id }) => id).filter((id) => values[id]),
    delete_after_notify: values.delete_after_notify,
    max_message_count: +values.max_message_count || null,
    operator_number: values.operator_number === "" ? null : values.operator_number,
    transcribe: values.transcribe ? values.transcribe === "true" : null,
    typed: { text: values.text, voice: values.voice, language: values.language },
  });
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ edited) => {
    const { typed = {}, ...changes } = edited;
    const name = media?.name ?? t`Mailbox ${values.mailbox}`;
    const words = picked ? values : typed;
    const greeting = types ? (await saveTyped(media, name, words)).id : values.greeting;
    if (picked !== undefined) changes.media = { unavailable: greeting || null };
    const written = await save("vmboxes", box?.id, changes).catch(async (refusal) => {
      if (chosen === NEW) await remove("media", greeting);
      throw refusal;
    });
    setPicked(undefined);
    saved(written);
  };
  const choices = Object.entries({ "": t`As on the Speech page`, true: t`Yes`, false: t`No` });
  return html`
    <${EmailProblem} mailbox=${box} />
    <${Form} submit=${submit} fields=${fields} isNew=${!box}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${box?.name} required first=${!box} />
      <div class="pair">
        <${Field} name="mailbox" label=${t`Mailbox number`} inputmode="numeric" required
          pattern=${"\\d+"} initial=${box?.mailbox}
          hint=${t`Members dial *97 to listen. Others need *98, this number and the PIN.`} />
        <${Field} name="pin" label=${t`Mailbox PIN`} inputmode="numeric" pattern=${"\\d{4,15}"}
          autocomplete="off" hint=${box && t`Leave it empty to keep it.`} />
      </div>
      <${PeopleFields} legend=${t`Members`} people=${others} chosen=${box?.members ?? []} />
      <${Field} name="notify_email_addresses" label=${t`Send messages by email to`}
        initial=${box?.notify_email_addresses?.join(", ")} hint=${t`Separate them with commas.`} />
      <${Field} name="delete_after_notify" type="checkbox" label=${t`Delete after emailing`}
        initial=${box?.delete_after_notify} />
      <div class="pair">
        <${Field} name="max_message_count" type="number" min="1" placeholder="100"
          label=${t`Maximum messages`} initial=${box?.max_message_count || ""} />
        <${ExtensionField} name="operator_number" label=${t`Pressing 0 reaches`}
          none=${t`As on the Settings page`} initial=${box?.operator_number} />
      </div>
      <${MediaField} key=${`greeting ${stored}`} name="greeting" label=${t`Greeting`}
        initial=${stored} none=${t`The standard greeting`} others=${[[NEW, `${t`Type a text`}…`]]}
        onChange=${(event) => setPicked(event.target.value)} />
      ${types && html`<${TypedFields} key=${chosen} media=${media} />`}
      <${Field} name="transcribe" label=${t`Transcribe messages`} options=${choices}
        initial=${`${box?.transcribe ?? ""}`}
        hint=${
          box?.transcription_url
            ? t`All messages go to ${box.transcription_url}, which is set under Advanced.`
            : t`This sends each new message to the speech service.`
        } />
    </${Form}>`;
}
