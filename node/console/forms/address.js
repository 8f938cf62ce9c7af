// The dispatchable address of a site or a phone.
import { ask } from "../api.js";
import { pathOf, useDocuments } from "../documents.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { account } from "../session.js";
import { html, useEffect, useState } from "../ui.js";
import { t } from "../words.js";

const PARTS = ["street_address", "extended_address", "locality", "region", "postal_code"];

/** The choice of a phone that is at no site. Names of sites are trimmed. */
const OWN = " own";

/** @param {object} fields */
export const changeAccount = (fields) => ask("PATCH", `/v2/accounts/${account?.id}`, fields);

/** A patch that leaves nothing of the old address. @param {Record<string, string>} values */
const addressIn = (values) => ({
  ...Object.fromEntries(PARTS.map((name) => [name, values[name]?.trim() || null])),
  callback_number: values.callback_number?.replace(/\(0\)|[^+\d]/g, "") || null,
});

/** Whether a number leads to a menu, a group or the like, and not to one person. */
function useIsShared(/** @type {string} */ number) {
  const callflow = useDocuments("callflows")?.find(({ numbers }) => numbers?.includes(number));
  return Boolean(callflow) && !["user", "device"].includes(callflow?.flow?.module);
}

/** @param {{ address: Address, isComplete?: boolean }} properties */
function AddressFields({ address, isComplete = true }) {
  const field = (/** @type {string} */ name, /** @type {string} */ label, required = false) =>
    html`<${Field} name=${name} label=${label} initial=${address[name]} required=${required} />`;
  const [number, setNumber] = useState(address.callback_number ?? "");
  const isShared = useIsShared(number.replace(/\(0\)|[^+\d]/g, ""));
  const hint = isComplete
    ? t`Dispatchers see this number, and the address that your carrier has registered for it.`
    : t`Leave it empty to use the site’s number.`;
  return html`
    ${isComplete && field("street_address", t`Street and number`, true)}
    ${field("extended_address", t`Floor, suite or room`)}
    ${isComplete && field("locality", t`City`, true)}
    ${
      isComplete &&
      html`
      <div class="pair">
        ${field("region", t`State or region`)}${field("postal_code", t`Postal code`)}
      </div>`
    }
    <${Field} name="callback_number" type="tel" label=${t`Callback number`} hint=${hint}
      initial=${address.callback_number} required=${isComplete} placeholder="+1 312 555 0100"
      onInput=${(/** @type {Changed} */ { target }) => setNumber(target.value)} />
    ${
      isShared &&
      html`<p class="hint" role="status"><strong>${t`Customers call this number too. For an hour
        after an emergency call, it first rings the phone that made that call.`}</strong></p>`
    }`;
}

/**
 * `name` is empty for the main address, and missing for a new site.
 * @param {{ name?: string, cancel: View, close: () => void }} properties
 */
export function SiteForm({ name, cancel, close }) {
  const sites = account?.emergency_sites ?? {};
  const address = name === "" ? account?.emergency_location : sites[name ?? ""];
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ changes) => {
    const site = name ?? values.name.trim();
    if (name === undefined && (!site || Object.hasOwn(sites, site)))
      throw new Error(t`Choose a name that no other site has.`);
    await changeAccount(
      site ? { emergency_sites: { [site]: changes } } : { emergency_location: changes },
    );
    close();
  };
  return html`
    <${Form} submit=${submit} fields=${addressIn} isNew=${!address} button=${t`Save`}
      beside=${cancel}>
      ${
        name === undefined &&
        html`<${Field} name="name" label=${t`Name`} required maxlength="128"
          hint=${t`A site that is named after a zone applies to the phones in that zone.`} />`
      }
      <${AddressFields} address=${address ?? {}} />
    </${Form}>`;
}

/** @param {{ id: string, cancel: View, close: () => void }} properties */
export function PhoneLocationForm({ id, cancel, close }) {
  const [[loaded, setLoaded], [chosen, choose]] = [useState({}), useState(undefined)];
  // Not from the store, whose cached answer would fill in the previous address.
  useEffect(() => {
    ask("GET", pathOf("devices", id)).then(
      (device) => setLoaded({ location: device.emergency_location ?? {} }),
      (refusal) => setLoaded({ refusal }),
    );
  }, [id]);
  const { location, refusal } = loaded;
  if (!location) return html`<${Waiting} refusal=${refusal} />`;
  const stored = location.street_address ? OWN : (location.site ?? "");
  const site = chosen ?? stored;
  const names = Object.keys(account?.emergency_sites ?? {}).map((name) => [name, name]);
  const options = [["", t`Default`], ...names, [OWN, t`Its own address`]];
  const fields = (/** @type {Doc} */ values) => ({
    ...addressIn(values),
    site: (values.site !== OWN && values.site) || null,
  });
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ changes) => {
    const emergency_location = site === stored ? changes : fields(values);
    await ask("PATCH", pathOf("devices", id), { emergency_location });
    close();
  };
  const changed = (/** @type {{ target: HTMLSelectElement }} */ { target }) => choose(target.value);
  return html`
    <${Form} submit=${submit} fields=${fields} button=${t`Save`} beside=${cancel}>
      <${Field} name="site" label=${t`Site`} options=${options} initial=${site}
        onChange=${changed} />
      <${AddressFields} key=${`at ${site}`} address=${site === stored ? location : {}}
        isComplete=${site === OWN} />
    </${Form}>`;
}
