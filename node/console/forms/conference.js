// The form of a conference room.
import { entriesIn, save } from "../documents.js";
import { Field, Form } from "../parts/form.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {FormProperties} properties */
export function ConferenceForm({ document: room, saved, beside }) {
  const submit = async (/** @type {Record<string, string>} */ { name, member, moderator }) => {
    const [members, moderators] = [member, moderator].map((pins) => ({ pins: entriesIn(pins) }));
    saved(await save("conferences", room?.id, { name, member: members, moderator: moderators }));
  };
  const pin = (/** @type {string} */ role, /** @type {string} */ label) => html`
    <${Field} name=${role} label=${label} inputmode="numeric" pattern=${"[\\d, ]*"}
      autocomplete="off" initial=${room?.[role]?.pins?.join(", ")}
      hint=${t`Leave it empty for none.`} />`;
  return html`
    <${Form} submit=${submit} button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${room?.name} required first=${!room} />
      <div class="pair">${pin("member", t`PIN`)}${pin("moderator", t`Moderator PIN`)}</div>
    </${Form}>`;
}
