// Who is in a dial-by-name directory. Each user names it, with the callflow that reaches them.
import { ask, inBulk } from "../api.js";
import { pathOf, useDocuments } from "../documents.js";
import { usePeople } from "../lists.js";
import { PeopleFields } from "../parts/choices.js";
import { Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {{ id: string, beside: View }} properties */
export function DirectoryPeople({ id, beside }) {
  const people = usePeople()?.filter(({ extension }) => extension);
  const [users, callflows] = [useDocuments("users"), useDocuments("callflows")];
  if (!people || !users || !callflows) return html`<${Waiting} />`;
  const listed = users.filter((user) => user.directories?.[id]).map((user) => user.id);
  const submit = (/** @type {Doc} */ _, /** @type {Record<string, boolean>} */ chosen) =>
    inBulk(async () => {
      for (const { id: user, extension } of people.filter((person) => person.id in chosen)) {
        const own = callflows.find(({ numbers }) => chosen[user] && numbers?.includes(extension));
        await ask("PATCH", pathOf("users", user), { directories: { [id]: own?.id ?? null } });
      }
    });
  return html`
    <${Form} submit=${submit} button=${t`Save`} isMain beside=${beside}>
      <${PeopleFields} legend=${t`Who callers can find`} people=${people} chosen=${listed} />
    </${Form}>`;
}
