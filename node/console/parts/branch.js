// Chooses the offices that a branch serves.
import { ask } from "../api.js";
import { accounts } from "../session.js";
import { useData } from "../store.js";
import { html, useState } from "../ui.js";
import { list, t } from "../words.js";
import { Field, Form } from "./form.js";
import { Dialog } from "./layers.js";

/** @typedef {{ name: string, edges: string[], accounts: { id: string, name: string }[] }} Zone */

const ZONES = "/v2/cluster/zones";

/** @param {{ chosen: string[] }} properties */
export const OfficeFields = ({ chosen }) => html`
  <fieldset class="choices">
    <legend>${t`Offices with phones at this branch`}</legend>
    ${accounts.map(
      ({ id, name }) => html`
      <${Field} key=${id} name=${id} type="checkbox" label=${name}
        initial=${chosen.includes(id)} />`,
    )}
  </fieldset>`;

/** The IDs of the checked offices. @param {Record<string, unknown>} values */
export const officesIn = (values) => accounts.map(({ id }) => id).filter((id) => values[id]);

/** @param {Zone["accounts"]} served */
export function serving(served) {
  const names = list(served.map(({ name }) => name));
  return names ? t`Serves ${names}` : t`Serves no office: no phone can register`;
}

/** Shows nothing for a zone without edges. @param {{ name: string }} properties */
export function BranchOffices({ name }) {
  const [isOpen, setOpen] = useState(false);
  /** @type {Zone[] | undefined} */
  const zones = useData(ZONES, 15);
  const zone = zones?.find((one) => one.name === name);
  if (!zone?.edges.length) return undefined;
  const [chosen, close] = [zone.accounts.map(({ id }) => id), () => setOpen(false)];
  const save = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) => {
    const remove = chosen.filter((id) => changes[id] === false);
    await ask("POST", `${ZONES}/${encodeURIComponent(name)}`, { add: officesIn(changes), remove });
    close();
  };
  const closing = html`<button type="button" onClick=${close}>${t`Close`}</button>`;
  const dialog = html`
    <${Dialog} label=${t`Zone ${name}`} close=${close} keepsInput>
      <h2>${t`Zone ${name}`}</h2>
      <${Form} submit=${save} button=${t`Save`} beside=${closing}>
        <${OfficeFields} chosen=${chosen} />
      </${Form}>
    </${Dialog}>`;
  return html`
    <button onClick=${() => setOpen(true)}>${serving(zone.accounts)}</button>${isOpen && dialog}`;
}
