// The form of a mailbox.
import { entriesIn, save } from "../documents.js";
import { MediaField } from "../parts/choices.js";
import { Field, Form } from "../parts/form.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** Who did not get the last message by email. @param {{ mailbox?: Doc }} properties */
export const EmailProblem = ({ mailbox }) =>
  mailbox?.email_problem &&
  html`<p class="refused">${t`The last email did not arrive: ${mailbox.email_problem}`}</p>`;

/** @param {FormProperties} properties */
export function MailboxForm({ document: box, saved, beside }) {
  const submit = async (/** @type {Record<string, string>} */ values) => {
    const fields = {
      name: values.name,
      mailbox: values.mailbox,
      pin: values.pin || undefined,
      notify_email_addresses: entriesIn(values.notify_email_addresses),
      transcription_url: values.transcription_url || null,
      media: { unavailable: values.greeting || null },
    };
    saved(await save("vmboxes", box?.id, fields));
  };
  return html`
    <${EmailProblem} mailbox=${box} />
    <${Form} submit=${submit} button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${box?.name} required first=${!box} />
      <div class="pair">
        <${Field} name="mailbox" label=${t`Mailbox number`} inputmode="numeric" required
          pattern=${"\\d+"} initial=${box?.mailbox}
          hint=${t`Dial *98 and this number to listen.`} />
        <${Field} name="pin" label=${t`Mailbox PIN`} inputmode="numeric" pattern=${"\\d{4,15}"}
          autocomplete="off" hint=${box && t`Leave it empty to keep it.`} />
      </div>
      <${Field} name="notify_email_addresses" label=${t`Send messages by email to`}
        initial=${box?.notify_email_addresses?.join(", ")} hint=${t`Separate them with commas.`} />
      <${MediaField} name="greeting" label=${t`Greeting`} none=${t`The standard greeting`}
        initial=${box?.media?.unavailable} />
      <${Field} name="transcription_url" type="url" label=${t`Transcription service`}
        initial=${box?.transcription_url} placeholder="wss://"
        hint=${t`Leave it empty for none.`} />
    </${Form}>`;
}
