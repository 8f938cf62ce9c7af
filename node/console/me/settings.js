// The reader's login, mailbox PIN, and whatever else they may change themselves.
import { pathOf, save } from "../documents.js";
import { Field, Form } from "../parts/form.js";
import { OwnLogin } from "../parts/own-login.js";
import { WithAdvanced } from "../schema/form.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {string} collection @param {Doc} document @param {string} [label] */
const section = (collection, document, label) => ({
  collection,
  document,
  label,
  path: pathOf(collection, document.id),
});

/** @param {{ user: Doc, boxes: Doc[], phones: Doc[] }} properties */
export function OwnSettings({ user, boxes, phones }) {
  const others = [
    ...boxes.map((one) => section("vmboxes", one, t`Mailbox ${one.mailbox}`)),
    ...phones.map((one) => section("devices", one, t`Phone ${one.sip?.username ?? one.name}`)),
  ];
  const submit = async (/** @type {Doc} */ { pin }) => pin && save("vmboxes", boxes[0].id, { pin });
  return html`
    <${OwnLogin} />
    <${WithAdvanced} ...${section("users", user)} others=${others}>
      <${Form} submit=${submit} button=${t`Save`} isMain>
        ${
          boxes.length > 0 &&
          html`<${Field} name="pin" label=${t`New mailbox PIN`} inputmode="numeric"
            pattern=${"\\d{4,15}"} autocomplete="off" hint=${t`Leave it empty to keep it.`} />`
        }
      </${Form}>
    </${WithAdvanced}>`;
}
