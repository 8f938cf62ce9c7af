// The dialog that maps a block of DIDs to extensions.
import { ask } from "../api.js";
import { ExtensionField } from "../parts/extension-field.js";
import { Field, Form } from "../parts/form.js";
import { Dialog } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { formatNumber } from "../phone-numbers.js";
import { below } from "../session.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** @typedef {{ number: string, extension: string, name: string, state: string }} MappedDid */

/** @param {{ close: () => void }} properties */
export function DidBlock({ close }) {
  const [dids, setDids] = useState(undefined);
  const submit = async (/** @type {Record<string, string>} */ { shows, ...block }) => {
    const body = { ...block, shows_main_number: shows === "main" };
    const mapped = await ask("PUT", below("did_blocks"), body, 300);
    setDids(mapped);
  };
  const digits = { inputmode: "numeric", pattern: "\\d{1,6}" };
  const shown = Object.entries({ did: t`Each person’s DID`, main: t`The main number` });
  const cancel = html`<button type="button" onClick=${close}>${t`Cancel`}</button>`;
  const form = html`
    <${Form} submit=${submit} button=${t`Map the block`} beside=${cancel}>
      <${Field} name="prefix" type="tel" label=${t`Base number`} required first
        hint=${t`For 089 123456-10 to -29, enter 089 123456 here, then 10 and 29.`} />
      <div class="pair">
        <${Field} name="first" label=${t`First DID ends in`} ...${digits} required />
        <${Field} name="last" label=${t`Last DID ends in`} ...${digits} required />
      </div>
      <${Field} name="first_extension" label=${t`Extension of the first DID`} ...${digits}
        placeholder=${t`The same digits`} />
      <div class="pair">
        <${Field} name="main" label=${t`Main number ends in`} ...${digits} />
        <${ExtensionField} name="main_extension" label=${t`Main number reaches`}
          none=${t`Choose…`} />
      </div>
      <${Field} name="shows" label=${t`Outgoing calls show`} options=${shown} />
    </${Form}>`;
  return html`
    <${Dialog} label=${t`Add a DID block`} kind="confirm" close=${close}>
      <h2>${t`Add a DID block`}</h2>
      ${dids ? html`<${Mapped} dids=${dids} close=${close} />` : form}
    </${Dialog}>`;
}

/** @param {{ dids: MappedDid[], close: () => void }} properties */
function Mapped({ dids, close }) {
  const vacant = dids.filter(({ state }) => state === "vacant").length;
  const rows = dids
    .filter(({ state }) => state !== "vacant")
    .map(({ number, extension, name, state }) => [
      formatNumber(number),
      extension,
      state === "mapped" ? name : t`${name}, once your provider assigns the number`,
    ]);
  return html`
    <${Table} label=${t`Numbers`} headings=${[t`Number`, t`Extension`, t`Name`]} rows=${rows} />
    ${
      vacant > 0 &&
      html`<p>${t`DIDs without an extension: ${vacant}. Map the block again after adding
        people.`}</p>`
    }
    <div class="buttons"><button class="main" onClick=${close}>${t`Close`}</button></div>`;
}
