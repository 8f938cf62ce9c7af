// The numbers of a text message or a fax.
import { useDocuments } from "../documents.js";
import { formatNumber } from "../phone-numbers.js";
import { account, below } from "../session.js";
import { useData } from "../store.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Field } from "./form.js";

/** A number without what people type to make it readable. @param {string} text */
export const dialled = (text) => text.replace(/\(0\)|[^+\d]/g, "");

/** The names of both fields. @param {{ from: string, to: string }} names */
export function SenderAndReceiver({ from, to }) {
  const owned = Object.keys(useData(below("phone_numbers?paginate=false"))?.numbers ?? {});
  const routed = useDocuments("callflows")?.flatMap((callflow) => callflow.numbers ?? []) ?? [];
  const numbers = [...new Set([...owned, ...routed.filter((number) => number.startsWith("+"))])];
  const usual = numbers.find((one) => one === account.caller_id?.external?.number);
  return html`
    <div class="pair">
      <${Field} key=${numbers.join()} name=${from} label=${t`From`} initial=${usual} required
        options=${numbers.map((number) => [number, formatNumber(number)])}
        hint=${!numbers.length && t`The office needs a phone number for this.`} />
      <${Field} name=${to} type="tel" label=${t`To`} required />
    </div>`;
}
