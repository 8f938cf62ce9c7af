// Takes a file of people or contacts, and shows how it is read before anything is stored.
import { ask } from "../api.js";
import { below } from "../session.js";
import { html, useState } from "../ui.js";
import { t, told } from "../words.js";
import { Field, Form, Refused, useAction } from "./form.js";
import { IMPORT_S, Layout, NO_CHOICES, queryOf, withLabels } from "./layout.js";

/**
 * `Preview` gets the response to a preview, and `done` that to the import. Both requests have
 * the `parameters`.
 * @param {{ collection: string, accept: string, parameters?: Doc, Preview: (found: Doc) => View,
 *   done: (result: Doc) => unknown, children: View }} properties
 */
export function ListImport({ collection, accept, parameters, Preview, done, children }) {
  const [[read, setRead], { run, refusal, isBusy }] = [useState(), useAction()];
  /** @param {File} file @param {Doc} choices @param {boolean} isPreview */
  const send = (file, choices, isPreview) => {
    const query = new URLSearchParams({
      ...queryOf(choices),
      ...parameters,
      preview: `${isPreview}`,
    });
    const body = new Blob([file], { type: "application/octet-stream" });
    return ask("POST", below(`${collection}/raw?${query}`), body, IMPORT_S);
  };
  /** @param {File} file @param {Doc} choices */
  const show = async (file, choices) =>
    setRead({ file, choices, ...(await send(file, choices, true)) });
  const start = async () => done(await send(read.file, read.choices, false));
  const problem = read?.layout.problem;
  const cannotStart = Boolean(problem || isBusy) || read?.people === 0;
  return html`
    ${children}
    <div onInput=${() => setRead(undefined)}>
      <${Form} submit=${(/** @type {Doc} */ { csv }) => show(csv, NO_CHOICES)} done=""
        button=${t`Show how it is read`}>
        <${Field} name="csv" type="file" accept=${accept} label=${t`File`} required />
      </${Form}>
    </div>
    ${
      read &&
      html`
      ${problem && html`<div class="refused" role="alert">${withLabels(problem)}</div>`}
      ${!problem && html`<${Preview} ...${read} />`}
      ${read.notes.map((/** @type {string} */ note) => html`<p>${told(note)}</p>`)}
      <${Refused} refusal=${refusal} />
      ${isBusy && html`<progress aria-label=${t`Reading the file…`} />`}
      <div class="buttons">
        <button class="main" disabled=${cannotStart} onClick=${() => run(start)}>
          ${t`Import`}
        </button>
      </div>
      <${Layout} layout=${read.layout} choices=${read.choices}
        choose=${(/** @type {Doc} */ choices) => run(() => show(read.file, choices))} />`
    }`;
}
