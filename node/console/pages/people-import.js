// Adds the people in a spreadsheet.
import { ask } from "../api.js";
import { pathOf, reread } from "../documents.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Panel } from "../parts/layers.js";
import {
  IMPORT_S,
  Layout,
  NO_CHOICES,
  SPREADSHEETS,
  queryOf,
  withLabels,
} from "../parts/layout.js";
import { below } from "../session.js";
import { useData } from "../store.js";
import { html, useEffect, useState } from "../ui.js";
import { t, told } from "../words.js";

const EXAMPLE = `Name,Extension,Email,Number,MAC address
Ada Lindqvist,101,ada@example.com,+44 20 7946 0101,80:5e:c0:12:34:56`;

/** @param {File} file @param {Doc} choices @param {boolean} isPreview */
function send(file, choices, isPreview) {
  const query = new URLSearchParams({ ...queryOf(choices), preview: `${isPreview}` });
  const body = new Blob([file], { type: "application/octet-stream" });
  return ask("POST", below(`people/raw?${query}`), body, IMPORT_S);
}

export function PeopleImport() {
  const [id, setId] = useState();
  return html`
    <${Panel} title=${t`Import a list`} back="/people">
      ${id && html`<${Progress} path=${pathOf("tasks", id)} />`}
      ${!id && html`<${Choice} started=${setId} />`}
    </${Panel}>`;
}

/** @param {{ started: (task: string) => void }} properties */
function Choice({ started }) {
  const [[read, setRead], { run, refusal, isBusy }] = [useState(), useAction()];
  /** @param {File} file @param {Doc} choices */
  const show = async (file, choices) =>
    setRead({ file, choices, ...(await send(file, choices, true)) });
  const start = async () => started((await send(read.file, read.choices, false)).task_id);
  const problem = read?.layout.problem;
  return html`
    <p>${t`Choose a CSV or XLSX file, or an export of FreePBX, FusionPBX, 3CX or Microsoft 365.
      Only the name is needed. Everybody gets an extension, a phone and a mailbox.`}</p>
    <pre>${EXAMPLE}</pre>
    <div onInput=${() => setRead(undefined)}>
      <${Form} submit=${(/** @type {Doc} */ { csv }) => show(csv, NO_CHOICES)} done=""
        button=${t`Show how it is read`}>
        <${Field} name="csv" type="file" accept=${SPREADSHEETS} label=${t`File`} required />
      </${Form}>
    </div>
    ${
      read &&
      html`
      ${problem && html`<p class="refused" role="alert">${withLabels(problem)}</p>`}
      ${!problem && html`<p role="status"><strong>${t`People: ${read.people}`}</strong></p>`}
      ${read.notes.map((/** @type {string} */ note) => html`<p>${told(note)}</p>`)}
      <${Layout} layout=${read.layout} choices=${read.choices}
        choose=${(/** @type {Doc} */ choices) => run(() => show(read.file, choices))} />
      <${Refused} refusal=${refusal} />
      <div class="buttons">
        <button class="main" disabled=${Boolean(problem || isBusy)} onClick=${() => run(start)}>
          ${t`Import`}
        </button>
      </div>`
    }`;
}

/** @param {{ path: string }} properties */
function Progress({ path }) {
  const [task, { run, result: failures = [], refusal }] = [useData(path, 1), useAction()];
  const hasEnded = Boolean(task?.end_timestamp);
  useEffect(() => {
    if (!hasEnded) return;
    reread("people");
    run(() => ask("GET", `${path}/failures`));
  }, [hasEnded]);
  const [added, all] = [task?.success_count ?? 0, task?.total_count ?? 0];
  /** @param {Doc} failure */
  const item = ({ row, error }) => html`<li>${t`Row ${row}: ${told(error)}`}</li>`;
  const done = added + (task?.failure_count ?? 0);
  return html`
    <p role="status">
      ${hasEnded ? t`${added} of ${all} people were added.` : t`Adding people: ${done} of ${all}`}
    </p>
    ${!hasEnded && html`<progress value=${done} max=${all} aria-label=${t`Adding people…`} />`}
    <ul class="bullets">
      ${failures.map(item)}
    </ul>
    <${Refused} refusal=${refusal} />
    ${
      hasEnded &&
      html`<p class="hint">${t`Desk phones with a MAC address set themselves up. For other phones,
        open the person and choose “Set up again”.`}</p>`
    }`;
}
