// The mail server that takes voicemail and notices for all offices.
import { ask } from "../api.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { useAnswer } from "../store.js";
import { html } from "../ui.js";
import { stated, t } from "../words.js";

const PATH = "/v2/databases/cluster/documents/email";

/** @param {Record<string, string>} values */
async function test({ to }) {
  const { problem } = await ask("POST", "/v2/email/test", { to });
  if (problem) throw new Error(stated(problem));
}

export function Email() {
  const { data: settings, refusal } = useAnswer(PATH);
  if (!settings && refusal?.status !== 404) return html`<${Waiting} refusal=${refusal} />`;
  const fields = (/** @type {Doc} */ values) => ({
    ...values,
    password: values.password || undefined,
  });
  const save = (/** @type {Doc} */ _, /** @type {Doc} */ changes) =>
    ask(settings ? "PATCH" : "PUT", PATH, changes);
  const ways = [
    ["", t`Automatic`],
    ["starttls", "STARTTLS"],
    ["tls", "TLS"],
    ["none", t`None`],
  ];
  return html`
    <div class="page narrow">
      <header class="head">
        <div>
          <h1>${t`Email`}</h1>
          <p>${t`This server sends voicemail and notices. Home tells you if it fails.`}</p>
        </div>
      </header>
      <div class="card">
        <${Form} submit=${save} fields=${fields} isNew=${!settings} button=${t`Save`}>
          <div class="pair">
            <${Field} name="server" label=${t`Server`} initial=${settings?.server} required
              placeholder="smtp.example.com:587" pattern=${"[\\w.\\-]+(:\\d+)?"} />
            <${Field} name="encryption" label=${t`Encryption`} options=${ways}
              initial=${settings?.encryption} />
          </div>
          <div class="pair">
            <${Field} name="username" label=${t`Username`} initial=${settings?.username}
              autocomplete="off" />
            <${Field} name="password" type="password" label=${t`Password`}
              autocomplete="new-password"
              hint=${settings?.password && t`Leave it empty to keep it.`} />
          </div>
          <${Field} name="from" label=${t`Sender`} initial=${settings?.from} required
            pattern=${"[^<>@]*<[^@\\s]+@[^@\\s]+>|[^<>@\\s]+@[^<>@\\s]+"}
            placeholder="phones@example.com" />
        </${Form}>
      </div>
      ${
        settings &&
        html`
        <div class="card">
          <${Form} submit=${test} button=${t`Send a test email`}
            done=${t`The server has accepted it.`}>
            <${Field} name="to" type="email" label=${t`Test recipient`} required />
          </${Form}>
        </div>`
      }
    </div>`;
}
