// Adds the contacts in an address book's export.
import { SPREADSHEETS } from "../parts/layout.js";
import { ListImport } from "../parts/list-import.js";
import { Table } from "../parts/table.js";
import { html, useState } from "../ui.js";
import { t, told } from "../words.js";

export function ContactsImport() {
  const [result, setResult] = useState();
  if (result)
    return html`
      <p role="status">${t`Contacts added: ${result.new}, updated: ${result.updated}.`}</p>
      ${result.notes.map((/** @type {string} */ note) => html`<p>${told(note)}</p>`)}`;
  return html`
    <${ListImport} collection="contacts" accept=${`${SPREADSHEETS},.vcf,.vcard`} done=${setResult}
      Preview=${Preview}>
      <p>${t`Choose an export of Outlook or Google, a vCard file or a spreadsheet. Only names,
        companies and numbers are imported. Existing contacts get the numbers that they lack.`}</p>
    </${ListImport}>`;
}

/** @param {Doc} found */
function Preview({ contacts, new: added, updated, samples }) {
  const row = (/** @type {Doc} */ one) => [one.name, one.company, one.numbers.join(", ")];
  return html`
    <p role="status">
      <strong>${t`Contacts in the file: ${contacts}, new: ${added}, updated: ${updated}.`}</strong>
    </p>
    <${Table} label=${t`Contacts`} headings=${[t`Name`, t`Company`, t`Numbers`]}
      rows=${samples.map(row)} />`;
}
