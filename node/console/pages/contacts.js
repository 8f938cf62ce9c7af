// The phone book that the whole office shares.
import { save, useDocuments } from "../documents.js";
import { Collection, bulkDeletion, withDeletion } from "../parts/collection.js";
import { Field, Form } from "../parts/form.js";
import { CallBack } from "../parts/messages.js";
import { dialled } from "../parts/sender.js";
import { hasRole } from "../session.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {Doc} contact */
const rowOf = ({ company, number, mobile }) => ({
  about: [company, number, mobile].filter(Boolean).join(" · "),
});

/** @param {{ id?: string }} properties */
export function Contacts({ id }) {
  const mayEdit = hasRole("receptionist");
  return html`
    <${Collection} path="/contacts" id=${id} title=${t`Contacts`} rowOf=${rowOf} Details=${Details}
      about=${t`Everybody finds them in the browser phone, which also shows their names.`}
      documents=${useDocuments("contacts")} adding=${mayEdit ? { new: t`Add a contact` } : {}}
      actions=${mayEdit ? [{ ...bulkDeletion("contacts"), warning: t`You cannot undo this.` }] : []}
      empty=${t`No contacts.`} />`;
}

/** @param {FormProperties} properties */
function ContactForm({ document: contact, saved, beside }) {
  const submit = async (/** @type {Doc} */ values) => {
    const written = await save("contacts", contact?.id, values);
    saved?.(written);
  };
  /** @param {string} name @param {string} label */
  const number = (name, label) => html`
    <${Field} name=${name} type="tel" label=${label} initial=${contact?.[name]}
      pattern=${"[+*#\\d \\(\\)\\/.\\-]*\\d[*#\\d \\(\\)\\/.\\-]*"}
        required=${name === "number"} />`;
  return html`
    <${Form} submit=${submit} button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${contact?.name} required first=${!contact} />
      <${Field} name="company" label=${t`Company`} initial=${contact?.company} />
      <div class="pair">${number("number", t`Number`)}${number("mobile", t`Mobile`)}</div>
    </${Form}>`;
}

const EditableContact = withDeletion(ContactForm, "contacts", "/contacts");

/** @param {FormProperties} properties */
function Details(properties) {
  const { number, mobile } = properties.document ?? {};
  const button = (/** @type {string} */ one) =>
    html`<${CallBack} number=${dialled(one)} text=${t`Call ${one}`} />`;
  return html`
    <div class="buttons">${[number, mobile].filter(Boolean).map(button)}</div>
    ${hasRole("receptionist") && html`<${EditableContact} ...${properties} />`}`;
}
