// Adds the people in a spreadsheet.
import { ask } from "../api.js";
import { pathOf } from "../documents.js";
import { Refused, useAction } from "../parts/form.js";
import { Panel } from "../parts/layers.js";
import { SPREADSHEETS } from "../parts/layout.js";
import { ListImport } from "../parts/list-import.js";
import { Table } from "../parts/table.js";
import { refresh, useData } from "../store.js";
import { html, useEffect, useState } from "../ui.js";
import { t, told } from "../words.js";

const EXAMPLE = `Name,Extension,Email,Number,MAC address
Ada Lindqvist,101,ada@example.com,+44 20 7946 0101,80:5e:c0:12:34:56`;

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
  return html`
    <${ListImport} collection="people" accept=${SPREADSHEETS} Preview=${Preview}
      parameters=${{ if_missing: "true" }}
      done=${(/** @type {Doc} */ { task_id }) => started(task_id)}>
      <p>${t`Choose a CSV or XLSX file, or an export of FreePBX, FusionPBX, 3CX, Wazo or Microsoft
        365. Only the name is needed. Everybody gets an extension, a phone and a mailbox.`}</p>
      <pre>${EXAMPLE}</pre>
    </${ListImport}>`;
}

/** @param {Doc} found */
function Preview({ people, extensions = [], refused = [], existing_names = [] }) {
  const added = extensions.filter((/** @type {Doc} */ one) => !one.is_refused);
  /** @param {Doc} one */
  const row = (one) => [one.name, one.is_assigned ? t`${one.extension} (new)` : one.extension];
  /** @param {Doc} one */
  const item = ({ row: place, name, error }) =>
    html`<li>${t`Row ${place}: ${told(error)}`} (${name})</li>`;
  const count = refused.length > 0 ? t`${added.length} of ${people}` : people;
  return html`
    <p role="status"><strong>${t`People: ${count}`}</strong></p>
    <${Table} label=${t`People`} headings=${[t`Name`, t`Extension`]} rows=${added.map(row)} />
    ${
      existing_names.length > 0 &&
      html`<p>${t`Skipped, because they exist already: ${existing_names.join(", ")}. For somebody
        else of the same name, give an extension.`}</p>`
    }
    ${
      refused.length > 0 &&
      html`<div class="refused"><ul class="bullets">${refused.map(item)}</ul></div>`
    }`;
}

/** @param {{ path: string }} properties */
function Progress({ path }) {
  const [task, { run, result: failures = [], refusal }] = [useData(path, 1), useAction()];
  const hasEnded = Boolean(task?.end_timestamp);
  useEffect(() => {
    if (!hasEnded) return;
    refresh();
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
