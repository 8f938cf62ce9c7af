// Dialogs that add a machine or a switch to the cluster, and that remove a switch.
import { ask } from "../api.js";
import { accounts } from "../session.js";
import { html, useState } from "../ui.js";
import { t, told } from "../words.js";
import { OfficeFields, officesIn, serving } from "./branch.js";
import { Copy } from "./copy.js";
import { Field, Form } from "./form.js";
import { Confirm, Dialog } from "./layers.js";

/** @typedef {{ up: string, node: string, forward_to: string | null }} JoinCommands */

const SWITCHES = "/v2/cluster/switches";

/** @param {{ close: () => void }} properties */
export function AddMachine({ close }) {
  const [ways, setWays] = useState(/** @type {JoinCommands[]} */ ([]));
  const [[zone, setZone], [served, setServed]] = [useState(""), useState("")];
  const typed = (/** @type {{ target: HTMLInputElement }} */ event) =>
    setZone(event.target.value.trim());
  const create = async (/** @type {Record<string, string>} */ values) => {
    const branch = { role: "edge", zone, accounts: officesIn(values) };
    const token = await ask("POST", "/v2/cluster/tokens", zone ? branch : {});
    setServed(zone && serving(token.accounts));
    setWays(token.commands);
  };
  const closing = html`<button type="button" onClick=${close}>${t`Close`}</button>`;
  return html`
    <${Dialog} label=${t`Add a machine`} close=${close} keepsInput>
      <h2>${t`Add a machine`}</h2>
      <${Form} submit=${create} button=${t`Show the command`} done="" beside=${closing}>
        <${Field} name="zone" label=${t`Branch zone`} autocapitalize="none" onInput=${typed}
          hint=${t`For a branch office. Leave it empty to add a full member for failover.`} />
        ${zone && html`<${OfficeFields} chosen=${accounts.length === 1 ? [accounts[0].id] : []} />`}
      </${Form}>
      <div class="fields" role="status">
        ${served && html`<b>${served}</b>`}${ways.map(commands)}
      </div>
    </${Dialog}>`;
}

/** @param {JoinCommands} way */
function commands({ up, node, forward_to }) {
  const [, address, port] = forward_to?.match(/(.*):(\d+)$/) ?? [];
  const how = forward_to
    ? t`If it connects over the internet, forward or open UDP port ${port} to ${address}, and run:`
    : t`Run this on the new machine. It works once, within an hour.`;
  return html`
    <p>${how}</p><${Copy} text=${up} />
    <p class="hint">${t`For a node without a switch:`}</p><${Copy} text=${node} />`;
}

/** @param {{ close: () => void }} properties */
export function AddSwitch({ close }) {
  const [warnings, setWarnings] = useState(/** @type {string[]} */ ([]));
  const add = async (/** @type {Record<string, string>} */ values) => {
    const added = await ask("POST", SWITCHES, { ...values, zone: values.zone || null }, 60);
    if (added.warnings.length) setWarnings(added.warnings);
    else close();
  };
  const closing = html`<button type="button" onClick=${close}>${t`Close`}</button>`;
  return html`
    <${Dialog} label=${t`Add your own FreeSWITCH`} close=${close} keepsInput>
      <h2>${t`Add your own FreeSWITCH`}</h2>
      <${Form} submit=${add} button=${t`Add`} beside=${closing}>
        <${Field} name="name" label=${t`Name`} autocapitalize="none" required />
        <${Field} name="address" label=${t`Event Socket`} autocapitalize="none" required
          hint=${t`HOST or HOST:PORT, as all full members reach it.`} />
        <${Field} name="password" label=${t`Password`} type="password" required
          autocomplete="new-password" />
        <${Field} name="zone" label=${t`Zone`} hint=${t`Leave it empty for this node’s zone.`} />
      </${Form}>
      <div role="status">
        ${warnings.map((/** @type {string} */ warning) => html`<p>${told(warning)}</p>`)}
      </div>
    </${Dialog}>`;
}

/** @param {{ name: string }} properties */
export function RemoveSwitch({ name }) {
  const [isAsking, setAsking] = useState(false);
  const remove = () => ask("DELETE", `${SWITCHES}/${name}`);
  const question = html`
    <${Confirm} title=${t`Remove ${name}?`} button=${t`Remove`} action=${remove}
      close=${() => setAsking(false)}>
      <p>${t`Phones without another switch can no longer call, not even emergency numbers.`}</p>
    </${Confirm}>`;
  return html`
    <button class="quiet" onClick=${() => setAsking(true)}>${t`Remove switch`}</button>
    ${isAsking && question}`;
}
