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
  const submit = async (/** @type {Record<string, any>} */ values) => {
    const members = people
      .filter(({ id }) => values[id] || group?.endpoints?.[id])
      .map(({ id }) => [id, values[id] ? { type: "user" } : null]);
    const fields = { name: values.name, endpoints: Object.fromEntries(members) };
    saved(await save("groups", group?.id, fields));
  };
  return html`
    <${Form} submit=${submit} button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${group?.name} required first=${!group} />
      <${PeopleFields} legend=${t`Members`} people=${people}
        chosen=${Object.keys(group?.endpoints ?? {})} />
    </${Form}>`;
}
