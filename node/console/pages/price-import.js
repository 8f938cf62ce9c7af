// Reads a price list from a file. Nothing is stored before people have seen what it changes.
import { ask } from "../api.js";
import { rateText } from "../money.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import {
  IMPORT_S,
  Layout,
  NO_CHOICES,
  SPREADSHEETS,
  queryOf,
  withLabels,
} from "../parts/layout.js";
import { Table } from "../parts/table.js";
import { below } from "../session.js";
import { date } from "../times.js";
import { html, useRef, useState } from "../ui.js";
import { locale, t, told } from "../words.js";

/** The labels of the fields, by the flags that the node's refusals name. */
const labels = () => ({
  currency: t`Currency`,
  steps: t`Minimum/increment`,
  dates: t`Order in dates`,
  price: t`Column with the price`,
  from: t`First day of the new prices`,
  "ignore-remarks": t`Ignore remarks about charges`,
});

/** @param {Record<string, any>} values @param {Doc} choices @param {boolean} isPreview */
function send({ file, ...options }, choices, isPreview) {
  const query = new URLSearchParams({ ...options, ...queryOf(choices), preview: `${isPreview}` });
  const body = new Blob([file], { type: "application/octet-stream" });
  return ask("POST", below(`ratedecks/raw?${query}`), body, IMPORT_S);
}

/** @param {{ deck?: Doc, saved: (deck: Doc) => void }} properties */
export function PriceImport({ deck, saved }) {
  const [[read, setRead], { run, refusal, isBusy }] = [useState(), useAction()];
  const last = useRef({ file: undefined, choices: NO_CHOICES });
  /** @param {Record<string, any>} values @param {Doc} choices */
  const show = async (values, choices) => {
    last.current = { file: values.file, choices };
    setRead({ values, choices, found: await send(values, choices, true) });
  };
  const preview = (/** @type {Record<string, any>} */ typed) => {
    setRead(undefined);
    const choices = typed.file === last.current.file ? last.current.choices : NO_CHOICES;
    return show({ name: deck?.name, ...typed }, choices);
  };
  const store = async () => {
    const stored = await send(read.values, read.choices, false);
    saved(stored);
  };
  const problem = read?.found.layout.problem;
  const orders = [
    ["", t`As the file shows it`],
    ["dmy", t`Day first`],
    ["mdy", t`Month first`],
  ];
  return html`
    <div onInput=${() => setRead(undefined)}>
      <${Form} submit=${preview} button=${t`Show what would change`} done="">
        ${!deck && html`<${Field} name="name" label=${t`Name`} required first />`}
        <${Field} name="file" type="file" accept=${SPREADSHEETS} label=${t`File`} required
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
        <${Field} name="from" type="date" label=${labels().from} />
        <${Field} name="ignore_remarks" type="checkbox" label=${labels()["ignore-remarks"]} />
      </${Form}>
    </div>
    ${
      read &&
      html`
      ${problem && html`<div class="refused" role="alert">${withLabels(problem, labels())}</div>`}
      ${!problem && html`<${Preview} ...${read.found} isReplacing=${!deck && read.found.id} />`}
      <${Layout} layout=${read.found.layout} choices=${read.choices}
        choose=${(/** @type {Doc} */ choices) => run(() => show(read.values, choices))} />
      <${Refused} refusal=${refusal} />
      ${isBusy && html`<progress aria-label=${t`Reading the file…`} />`}
      <div class="buttons">
        <button class="main" disabled=${Boolean(problem || isBusy)} onClick=${() => run(store)}>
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
      ${t`New: ${added}, increased: ${dearer}, decreased: ${cheaper}, removed: ${gone}.`}
    </p>
    ${
      found.isReplacing &&
      html`<p
      class="refused">${t`It replaces the rate deck with this name.`}</p>`
    }
    ${found.announced > 0 && html`<p>${t`Changes that apply later: ${found.announced}.`}</p>`}
    ${found.notes.map((/** @type {string} */ note) => html`<p>${told(note)}</p>`)}
    ${
      found.dearer > 0 &&
      html`<${Table} label=${t`The largest increases`} rows=${found.increases.map(increase)}
        headings=${[t`The largest increases`, t`Destination`, t`Before`, t`After`]} />`
    }
    <${Table} label=${t`Some prices from the file`} rows=${found.samples.map(sample)}
      headings=${[t`Prefix`, t`Destination`, t`Price`, t`Valid from`]} />`;
}
