// The form of a group: people who ring together.
import { save } from "../documents.js";
import { usePeople } from "../lists.js";
import { PeopleFields } from "../parts/choices.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {FormProperties} properties */
export function GroupForm({ document: group, saved, beside }) {
  const people = usePeople();
  if (!people) return html`<${Waiting} />`;
  const fields = (/** @type {Doc} */ values) => {
    const members = people
      .filter(({ id }) => values[id] || group?.endpoints?.[id])
      .map(({ id }) => [id, values[id] ? { type: "user" } : null]);
    return { name: values.name, endpoints: Object.fromEntries(members) };
  };
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) =>
    saved(await save("groups", group?.id, changes));
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!group}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${group?.name} required first=${!group} />
      <${PeopleFields} legend=${t`Members`} people=${people}
        chosen=${Object.keys(group?.endpoints ?? {})} />
    </${Form}>`;
}
