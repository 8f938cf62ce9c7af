// The private addresses that the office's webhooks and programs may have.
import { ask } from "../api.js";
import { entriesIn } from "../documents.js";
import { below, isOperator } from "../session.js";
import { useData } from "../store.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Field, Form } from "./form.js";

export function AllowedAddresses() {
  const path = below("allowed_addresses");
  const addresses = useData(isOperator() && path)?.addresses;
  if (!addresses) return undefined;
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) =>
    "addresses" in changes && ask("POST", path, { addresses: entriesIn(changes.addresses) });
  return html`
    <details class="card">
      <summary>${t`Allow addresses that are not public`}</summary>
      <${Form} submit=${submit} button=${t`Allow`}>
        <${Field} name="addresses" label=${t`Addresses with their ports`}
          initial=${addresses.join(", ")} placeholder="192.168.1.5:9300"
          hint=${t`For webhooks and voice applications. Separate them with commas.`} />
      </${Form}>
    </details>`;
}
