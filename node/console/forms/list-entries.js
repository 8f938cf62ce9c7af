// The entries of a caller list.
import { ask } from "../api.js";
import { Refused, useAction } from "../parts/form.js";
import { Dialog } from "../parts/layers.js";
import { Listing } from "../parts/listing.js";
import { GeneratedForm } from "../schema/form.js";
import { useData } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** @param {Doc} entry */
const rowOf = ({ number, pattern, displayname, firstname = "", lastname = "" }) => ({
  name: number ?? pattern,
  about: displayname ?? `${firstname} ${lastname}`,
});

/** @param {{ path: string }} properties */
export function ListEntries({ path }) {
  const [entries = [], [edited, edit], action] = [useData(path), useState(""), useAction()];
  const close = () => edit("");
  const remove = (/** @type {string} */ id) => action.run(() => ask("DELETE", `${path}/${id}`));
  const draw = (/** @type {Doc} */ { id }, /** @type {Doc} */ { name, about }) => html`
    <div class="line">
      <span class="who"><strong>${name}</strong><small>${about}</small></span>
      <button aria-label=${t`Change ${name}`} onClick=${() => edit(`${path}/${id}`)}>
        ${t`Change`}
      </button>
      <button class="danger" aria-label=${t`Remove ${name}`} onClick=${() => remove(id)}>
        ${t`Remove`}
      </button>
    </div>`;
  return html`
    <h3>${t`Callers on this list`}</h3>
    ${
      entries.length > 0 &&
      html`<${Listing} items=${entries} kind="documents" rowOf=${rowOf} draw=${draw} />`
    }
    <${Refused} refusal=${action.refusal} />
    <div class="buttons"><button onClick=${() => edit(path)}>${t`Add a caller`}</button></div>
    ${
      edited &&
      html`
      <${Dialog} label=${t`Caller`} kind="confirm" close=${close} keepsInput>
        <h2>${t`Caller`}</h2>
        <${GeneratedForm} collection="list_entries" path=${edited} isNew=${edited === path}
          saved=${close}
          beside=${html`<button type="button" onClick=${close}>${t`Cancel`}</button>`} />
      </${Dialog}>`
    }`;
}
