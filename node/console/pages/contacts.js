// The phone book that the whole office shares.
import { numbersOf } from "../directory.js";
import { save } from "../documents.js";
import { Collection, bulkDeletion, withDeletion } from "../parts/collection.js";
import { Field, Form } from "../parts/form.js";
import { CallBack } from "../parts/messages.js";
import { dialled } from "../parts/sender.js";
import { formatNumber } from "../phone-numbers.js";
import { hasRole } from "../session.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { ContactsImport } from "./contacts-import.js";

/** @param {Doc} contact */
const rowOf = (contact) => ({
  about: [contact.company, ...numbersOf(contact).map(formatNumber)].filter(Boolean).join(" · "),
});

/** @param {{ id?: string }} properties */
export function Contacts({ id }) {
  const mayEdit = hasRole("receptionist");
  const adding = { new: t`Add a contact`, import: t`Import contacts` };
  return html`
    <${Collection} path="/contacts" id=${id} title=${t`Contacts`} rowOf=${rowOf} Details=${Details}
      about=${t`They name callers, and fill the phones’ directories.`}
      paged="contacts" adding=${mayEdit ? adding : {}}
      actions=${mayEdit ? [{ ...bulkDeletion("contacts"), warning: t`You cannot undo this.` }] : []}
      empty=${t`No contacts.`} />`;
}

/** @param {FormProperties} properties */
function ContactForm({ document: contact, saved, beside }) {
  const fields = (/** @type {Doc} */ values) => {
    const other_numbers = values.other_numbers
      .trim()
      .split(/\s*,\s*/)
      .filter(Boolean);
    return { ...values, other_numbers };
  };
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) => {
    const written = await save("contacts", contact?.id, changes);
    saved?.(written);
  };
  /** @param {string} name @param {string} label */
  const number = (name, label) => html`
    <${Field} name=${name} type="tel" label=${label} initial=${contact?.[name]}
      pattern=${"[+*#\\d \\(\\)\\/.\\-]*\\d[*#\\d \\(\\)\\/.\\-]*"}
        required=${name === "number"} />`;
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!contact}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${contact?.name} required first=${!contact} />
      <${Field} name="company" label=${t`Company`} initial=${contact?.company} />
      <div class="pair">${number("number", t`Number`)}${number("mobile", t`Mobile`)}</div>
      ${number("fax", t`Fax`)}
      <${Field} name="other_numbers" label=${t`Other numbers`} hint=${t`Separate them with commas.`}
        initial=${[contact?.other_numbers].flat().join(", ")}
        pattern=${"[+*#\\d ,\\(\\)\\/.\\-]*"} />
    </${Form}>`;
}

const EditableContact = withDeletion(ContactForm, "contacts", "/contacts");

/** @param {FormProperties & { kind?: string }} properties */
function Details(properties) {
  if (properties.kind === "import") return html`<${ContactsImport} />`;
  const button = (/** @type {string} */ one) =>
    html`<${CallBack} number=${dialled(one)} text=${t`Call ${formatNumber(one)}`} />`;
  return html`
    <div class="buttons">${numbersOf(properties.document ?? {}).map(button)}</div>
    ${hasRole("receptionist") && html`<${EditableContact} ...${properties} />`}`;
}
