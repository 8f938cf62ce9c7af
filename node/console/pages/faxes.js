// Faxes: what has arrived and was sent, and a form for a new one.
import { ask } from "../api.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { History } from "../parts/history.js";
import { Confirm } from "../parts/layers.js";
import { SenderAndReceiver, dialled } from "../parts/sender.js";
import { formatNumber } from "../phone-numbers.js";
import { below } from "../session.js";
import { html, useState } from "../ui.js";
import { t, told } from "../words.js";

/** How long the upload and the drawing of a PDF may take, in seconds. */
const UPLOAD_S = 300;

/** @param {Record<string, any>} values */
async function send({ from_number, to_number, file }) {
  const query = new URLSearchParams({ from_number, to_number: dialled(to_number) });
  await ask("POST", below(`faxes/raw?${query}`), file, UPLOAD_S);
}

/** The login does not count for a link, so the page fetches the file. @param {string} path */
async function download(path) {
  const response = await fetch(`${path}/attachment`);
  if (!response.ok) throw new Error(t`The phone system has refused this.`);
  const href = URL.createObjectURL(await response.blob());
  Object.assign(document.createElement("a"), { href, download: "fax.pdf" }).click();
  URL.revokeObjectURL(href);
}

/** @param {Doc} fax */
function stateOf({ status, error, email_problem }) {
  const name = { pending: t`Waiting`, processing: t`Being sent`, failed: t`Failed` }[status];
  const unsent = email_problem && t`The last email did not arrive: ${email_problem}`;
  return [name ?? (error ? t`Incomplete` : t`Complete`), error && told(error), unsent]
    .filter(Boolean)
    .join(": ");
}

export function Faxes() {
  const [[doomed, setDoomed], { run, refusal }] = [useState(), useAction()];
  const rowOf = (/** @type {Doc} */ fax) => {
    const path = below(`faxes/${fax.folder}/${fax.id}`);
    const buttons = html`
      <div class="buttons">
        <button onClick=${() => run(() => download(path))}>${t`Download`}</button>
        <button class="danger" onClick=${() => setDoomed(path)}>${t`Delete`}</button>
      </div>`;
    return [
      ...[fax.from_number, fax.to_number].map(formatNumber),
      fax.pages,
      stateOf(fax),
      buttons,
    ];
  };
  const folder = (/** @type {string} */ name, /** @type {string} */ label) => html`
    <${History} path=${below(`faxes/${name}`)} label=${label} rowOf=${rowOf} empty=${t`No faxes.`}
      headings=${[t`From`, t`To`, t`Pages`, t`State`, "PDF"]} />`;
  const remove = () => ask("DELETE", doomed);
  return html`
    <div class="page">
      <header class="head">
        <div>
          <h1>${t`Faxes`}</h1>
          <p>${t`To receive faxes, give a number the step “Receive a fax”.`}</p>
        </div>
      </header>
      <section class="card">
        <${Form} submit=${send} button=${t`Send`} done=${t`It is on its way`}>
          <${SenderAndReceiver} from="from_number" to="to_number" />
          <${Field} name="file" type="file" accept="application/pdf"
            label=${t`PDF file`} required />
        </${Form}>
      </section>
      <${Refused} refusal=${refusal} />
      ${folder("inbox", t`Received`)} ${folder("outgoing", t`Still to be sent`)}
      ${folder("outbox", t`Sent or failed`)}
      ${
        doomed &&
        html`<${Confirm} title=${t`Delete this fax?`} button=${t`Delete`} action=${remove}
          close=${() => setDoomed(undefined)} />`
      }
    </div>`;
}
