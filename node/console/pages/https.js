// A name and a certificate for all full members: ordered by ACME, or from two files.
import { ask } from "../api.js";
import { Field, Form } from "../parts/form.js";
import { Confirm, Waiting } from "../parts/layers.js";
import { useAnswer } from "../store.js";
import { date } from "../times.js";
import { html, useState } from "../ui.js";
import { stated, t } from "../words.js";

const PATH = "/v2/https";

/** @param {string} method @param {object} [settings] */
const change = (method, settings) => ask(method, PATH, settings);

export function Https() {
  const { data: https, refusal } = useAnswer(PATH, 2);
  const [[way, setWay], [isAsking, setAsking]] = [useState(), useState(false)];
  if (!https) return html`<${Waiting} refusal=${refusal} />`;
  const hasFiles = way ? way === "files" : https.state !== "off" && !https.directory;
  const save = async ({ certificate, private_key, ...rest }) =>
    change("PUT", {
      ...rest,
      certificate: await certificate?.text(),
      private_key: await private_key?.text(),
    });
  const turnOff = html`
    <button type="button" class="danger" onClick=${() => setAsking(true)}>${t`Turn off`}</button>`;
  return html`
    <div class="page narrow">
      <header class="head">
        <div>
          <h1>${t`HTTPS`}</h1>
          <p>${t`With HTTPS, people log in from anywhere, and apps are set up by a QR code.`}</p>
        </div>
      </header>
      <div role="status"><${State} https=${https} /></div>
      <div class="filter">
        <button aria-pressed=${!hasFiles} onClick=${() => setWay("acme")}>
          ${t`Get a free certificate`}
        </button>
        <button aria-pressed=${hasFiles} onClick=${() => setWay("files")}>
          ${t`Upload a certificate`}
        </button>
      </div>
      <div class="card">
        <${Form} submit=${save} button=${hasFiles ? t`Use these files` : t`Get the certificate`}
          beside=${https.state !== "off" && turnOff}>
          <${Field} name="name" label=${t`Domain name`} initial=${https.name ?? ""} required
            placeholder="phones.example.com" autocapitalize="none"
            hint=${t`Give it the addresses of all full members in DNS.
              They listen on ${https.listen}.`} />
          ${hasFiles ? html`<${Files} />` : html`<${Acme} https=${https} />`}
        </${Form}>
      </div>
      ${
        isAsking &&
        html`
        <${Confirm} title=${t`Turn HTTPS off?`} button=${t`Turn off`}
          action=${() => change("DELETE")} close=${() => setAsking(false)}>
          <p>${t`The certificate is deleted. The console is then reachable on loopback only.`}</p>
        </${Confirm}>`
      }
    </div>`;
}

/** @param {{ https: any }} properties */
function State({ https: { state, url, name, directory, expires_at_ms, problem, listen_problem } }) {
  const problems = [problem, listen_problem].filter(Boolean);
  const until = expires_at_ms && date(expires_at_ms);
  return html`
    ${state === "ordering" && html`<p class="card">${t`Getting a certificate for ${name}…`}</p>`}
    ${
      state === "on" &&
      html`
      <div class="card tone-good">
        <p class="connection"><span class="dot" /><a class="link" href=${url}>${url}</a></p>
        <p class="hint">${
          directory
            ? t`The certificate is valid until ${until}, and is renewed in time.`
            : t`The certificate is valid until ${until}. Upload new files before then.`
        }</p>
      </div>`
    }
    ${problems.map((text) => html`<p class="refused">${stated(text)}</p>`)}`;
}

const Files = () => html`
  <${Field} name="certificate" type="file" label=${t`Certificate`} required
    hint=${t`In PEM format, with its intermediate certificates.`} />
  <${Field} name="private_key" type="file" label=${t`Private key`} required
    hint=${t`In PEM format, without a passphrase.`} />`;

/** @param {{ https: any }} properties */
const Acme = ({ https }) => html`
  <${Field} name="email" type="email" label=${t`Email`} initial=${https.email ?? ""}
    hint=${t`Optional. The certificate authority gets it.`} />
  <${Field} name="directory" type="url" label=${t`ACME directory`} initial=${https.directory ?? ""}
    hint=${t`Leave it empty for Let’s Encrypt, which has to reach port 443 from the internet.`} />
  <${Field} name="agree_to_terms" type="checkbox" required
    label=${t`I agree to the terms of the certificate authority`}
    hint=${html`<a class="link" href="https://letsencrypt.org/repository/" target="_blank">
      ${t`The terms of Let’s Encrypt`}</a>`} />`;
