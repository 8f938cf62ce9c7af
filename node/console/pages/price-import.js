// Reads a price list from a file. Nothing is stored before people have seen what it changes.
import { ask } from "../api.js";
import { reread } from "../documents.js";
import { rateText } from "../money.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Table } from "../parts/table.js";
import { below } from "../session.js";
import { date } from "../times.js";
import { html, useState } from "../ui.js";
import { capital, locale, t, told } from "../words.js";

/** How long the node may take for a file, with its upload, in seconds. */
const IMPORT_S = 180;

/** The labels of the fields, by the flags that the node's refusals name. */
const labels = () => ({
  currency: t`Currency`,
  steps: t`Minimum/increment`,
  dates: t`Order in dates`,
  price: t`Column with the price`,
});

/** @param {Record<string, any>} values @param {boolean} isDryRun */
async function send({ file, ...options }, isDryRun) {
  const query = new URLSearchParams({ ...options, dry_run: `${isDryRun}` });
  const body = new Blob([file], { type: "application/octet-stream" });
  try {
    return await ask("POST", below(`ratedecks/raw?${query}`), body, IMPORT_S);
  } catch (refusal) {
    const named = (/** @type {string} */ flag) => `“${labels()[flag.slice(2)] ?? flag}”`;
    refusal.fields.file &&= refusal.fields.file.replace(/--\w+/g, named);
    throw refusal;
  }
}

/** @param {{ deck?: Doc, saved: (deck: Doc) => void }} properties */
export function PriceImport({ deck, saved }) {
  const [[read, setRead], { run, refusal, isBusy }] = [useState(), useAction()];
  const preview = async (/** @type {Record<string, any>} */ typed) => {
    const values = { name: deck?.name, ...typed };
    setRead(undefined);
    setRead({ values, found: await send(values, true) });
  };
  const store = async () => {
    const stored = await send(read.values, false);
    await reread("ratedecks");
    saved(stored);
  };
  const orders = [
    ["", t`As the file shows it`],
    ["dmy", t`Day first`],
    ["mdy", t`Month first`],
  ];
  return html`
    <div onInput=${() => setRead(undefined)}>
      <${Form} submit=${preview} button=${t`Show what would change`} done="">
        ${!deck && html`<${Field} name="name" label=${t`Name`} required first />`}
        <${Field} name="file" type="file" accept=".csv,.txt,.tsv,.xlsx" label=${t`File`} required
          hint=${t`CSV or XLSX, as the carrier has sent it.`} />
        ${
          deck &&
          html`<${Field} name="changes" type="checkbox"
            label=${t`It has only the prefixes that change`} />`
        }
        <p class="hint">${t`You need the rest only if the file does not say it.`}</p>
        <div class="pair">
          <${Field} name="currency" label=${labels().currency} placeholder="EUR" />
          <${Field} name="steps" label=${labels().steps} placeholder="60/60" />
        </div>
        <div class="pair">
          <${Field} name="dates" label=${labels().dates} options=${orders} />
          <${Field} name="price" label=${labels().price} />
        </div>
        <${Field} name="from" type="date" label=${t`First day of the new prices`} />
      </${Form}>
    </div>
    ${
      read &&
      html`
      <${Preview} ...${read.found} isReplacing=${!deck && Boolean(read.found.id)} />
      <${Refused} refusal=${refusal} />
      <div class="buttons">
        <button class="main" aria-disabled=${Boolean(isBusy)} onClick=${() => run(store)}>
          ${t`Store these prices`}
        </button>
      </div>`
    }`;
}

/** @param {Doc} found */
function Preview(found) {
  const [all, added, dearer, cheaper, gone] = ["prefixes", "new", "dearer", "cheaper", "gone"].map(
    (name) => found[name].toLocaleString(locale),
  );
  const column = (/** @type {Doc} */ one) => [one.heading, capital(told(one.meaning))];
  const sample = (/** @type {Doc} */ { prefix, name, rate, from_ms }) => [
    prefix,
    name,
    rateText(rate),
    from_ms && date(from_ms),
  ];
  const increase = (/** @type {Doc} */ { prefix, name, before, after }) => [
    prefix,
    name,
    rateText(before),
    rateText(after),
  ];
  return html`
    <p role="status">
      <strong>${t`Prefixes: ${all}, in ${found.currency}`}. </strong>
      ${t`New: ${added}, dearer: ${dearer}, cheaper: ${cheaper}, gone: ${gone}.`}
    </p>
    ${found.isReplacing && html`<p class="refused">${t`It replaces the list with this name.`}</p>`}
    ${found.announced > 0 && html`<p>${t`Changes that apply later: ${found.announced}.`}</p>`}
    ${found.notes.map((/** @type {string} */ note) => html`<p>${told(note)}</p>`)}
    ${
      found.dearer > 0 &&
      html`<${Table} label=${t`The largest increases`} rows=${found.increases.map(increase)}
        headings=${[t`The largest increases`, t`Destination`, t`Before`, t`After`]} />`
    }
    <${Table} label=${t`Columns`} headings=${[t`Column`, t`Read as`]}
      rows=${found.columns.map(column)} />
    <${Table} label=${t`Some prices from the file`} rows=${found.samples.map(sample)}
      headings=${[t`Prefix`, t`Destination`, t`Price`, t`Valid from`]} />`;
}
