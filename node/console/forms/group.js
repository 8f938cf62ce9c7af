// The form of a group: people who ring together.
import { save } from "../documents.js";
import { usePeople } from "../lists.js";
import { PeopleFields } from "../parts/choices.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { html, useRef } from "../ui.js";
import { t } from "../words.js";
import { useOwnExtension } from "./own-extension.js";

/** @param {FormProperties} properties */
export function GroupForm({ document: group, saved, beside }) {
  // If the extension is refused, the next attempt must not create the group again.
  const id = useRef(group?.id);
  const people = usePeople();
  const { field, saveExtension, isReady } = useOwnExtension("groups", group);
  if (!people || !isReady) return html`<${Waiting} />`;
  const fields = (/** @type {Doc} */ values) => {
    const members = people
      .filter((one) => values[one.id] || group?.endpoints?.[one.id])
      .map((one) => [one.id, values[one.id] ? { type: "user" } : null]);
    const { name, extension } = values;
    return { name, extension, endpoints: Object.fromEntries(members) };
  };
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ { extension, ...changes }) => {
    const written = await save("groups", id.current, changes);
    id.current = written.id;
    await saveExtension(written, extension);
    saved(written);
  };
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!group}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${group?.name} required first=${!group} />
      ${field}
      <${PeopleFields} legend=${t`Members`} people=${people}
        chosen=${Object.keys(group?.endpoints ?? {})} />
    </${Form}>`;
}
