// The form of a conference room.
import { entriesIn, save } from "../documents.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { html, useRef } from "../ui.js";
import { t } from "../words.js";
import { useOwnExtension } from "./own-extension.js";

/** @param {FormProperties} properties */
export function ConferenceForm({ document: room, saved, beside }) {
  // If the extension is refused, the next attempt must not create the room again.
  const id = useRef(room?.id);
  const { field, saveExtension, isReady } = useOwnExtension("conferences", room);
  if (!isReady) return html`<${Waiting} />`;
  const fields = (
    /** @type {Record<string, string>} */ { name, extension, member, moderator },
  ) => ({
    name,
    extension,
    member: { pins: entriesIn(member) },
    moderator: { pins: entriesIn(moderator) },
  });
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ { extension, ...changes }) => {
    const written = await save("conferences", id.current, changes);
    id.current = written.id;
    await saveExtension(written, extension);
    saved(written);
  };
  const pin = (/** @type {string} */ role, /** @type {string} */ label) => html`
    <${Field} name=${role} label=${label} inputmode="numeric" pattern=${"[\\d, ]*"}
      autocomplete="off" initial=${room?.[role]?.pins?.join(", ")}
      hint=${t`Leave it empty for none.`} />`;
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!room}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${room?.name} required first=${!room} />
      ${field}
      <div class="pair">${pin("member", t`PIN`)}${pin("moderator", t`Moderator PIN`)}</div>
    </${Form}>`;
}
