// Adds the people in a spreadsheet.
import { ask } from "../api.js";
import { pathOf, reread } from "../documents.js";
import { Field, Form } from "../parts/form.js";
import { Panel } from "../parts/layers.js";
import { below } from "../session.js";
import { useData } from "../store.js";
import { html, useEffect, useState } from "../ui.js";
import { t, told } from "../words.js";

const EXAMPLE = `Name,Extension,Email,Number,MAC address
Ada Lindqvist,101,ada@example.com,+44 20 7946 0101,80:5e:c0:12:34:56`;

/** What precedes the sentence in an error. */
const FIELD = /^invalid data: \w+: (?=[^a-z])/;

export function PeopleImport() {
  const [id, setId] = useState();
  const start = async (/** @type {{ csv: File }} */ { csv }) => {
    const file = new Blob([csv], { type: "text/csv" });
    const task = await ask("PUT", below("tasks?category=people&action=create"), file, 30);
    await ask("PATCH", pathOf("tasks", task.id));
    setId(task.id);
  };
  return html`
    <${Panel} title=${t`Import a list`} back="/people">
      ${
        id
          ? html`<${Progress} path=${pathOf("tasks", id)} />`
          : html`
          <p>${t`Save your spreadsheet as CSV. Its first row names the columns, and only the name is
            needed. Everybody gets an extension, a phone and a mailbox.`}</p>
          <pre>${EXAMPLE}</pre>
          <${Form} submit=${start} button=${t`Import`}>
            <${Field} name="csv" type="file" accept=".csv,.txt,.tsv" label=${t`File`} required />
          </${Form}>`
      }
    </${Panel}>`;
}

/** @param {{ path: string }} properties */
function Progress({ path }) {
  const [task, [failures, setFailures]] = [useData(path, 1), useState([])];
  const hasEnded = Boolean(task?.end_timestamp);
  useEffect(() => {
    if (!hasEnded) return;
    reread("people");
    fetch(`${path}/output`).then(async (response) => {
      // The rows without an ID have failed.
      const rows = [...(await response.text()).matchAll(/^(\d+),,"?(.*?)"?$/gm)];
      setFailures(rows.map(([, row, why]) => [row, why.replaceAll('""', '"').replace(FIELD, "")]));
    });
  }, [hasEnded]);
  const [added, all] = [task?.success_count ?? 0, task?.total_count ?? 0];
  return html`
    <p role="status">${hasEnded ? t`${added} of ${all} people were added.` : t`Adding people…`}</p>
    ${!hasEnded && html`<progress value=${added} max=${all} aria-label=${t`Adding people…`} />`}
    <ul class="bullets">
      ${failures.map(([row, why]) => html`<li>${t`Row ${row}: ${told(why)}`}</li>`)}
    </ul>
    ${
      hasEnded &&
      html`<p class="hint">${t`Desk phones with a MAC address set themselves up. For other phones,
        open the person and choose “Set up again”.`}</p>`
    }`;
}
