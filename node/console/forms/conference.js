// The form of a conference room.
import { entriesIn, save } from "../documents.js";
import { Field, Form } from "../parts/form.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {FormProperties} properties */
export function ConferenceForm({ document: room, saved, beside }) {
  const fields = (/** @type {Record<string, string>} */ { name, member, moderator }) => ({
    name,
    member: { pins: entriesIn(member) },
    moderator: { pins: entriesIn(moderator) },
  });
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) =>
    saved(await save("conferences", room?.id, changes));
  const pin = (/** @type {string} */ role, /** @type {string} */ label) => html`
    <${Field} name=${role} label=${label} inputmode="numeric" pattern=${"[\\d, ]*"}
      autocomplete="off" initial=${room?.[role]?.pins?.join(", ")}
      hint=${t`Leave it empty for none.`} />`;
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!room}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${room?.name} required first=${!room} />
      <div class="pair">${pin("member", t`PIN`)}${pin("moderator", t`Moderator PIN`)}</div>
    </${Form}>`;
}
