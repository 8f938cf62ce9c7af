// All phones, why one is not connected, and those that the office does not know yet.
import { ask } from "../api.js";
import { pathOf, save, useDocuments } from "../documents.js";
import { connectionOf } from "../findings.js";
import { usePhoneStates } from "../lists.js";
import { Collection, bulkDeletion } from "../parts/collection.js";
import { Copy } from "../parts/copy.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { BrandLines } from "../parts/phone-config.js";
import { PhoneServers, PhonesWithoutBackup } from "../parts/phone-servers.js";
import { account, below, session } from "../session.js";
import { isSoftphone } from "../softphone.js";
import { useData } from "../store.js";
import { clock, day } from "../times.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { PhoneDetails, macText } from "./phone.js";

/** How long a refused login is listed, in milliseconds. Phones try again within minutes. */
const REFUSED_MS = 3_600_000;

const actions = () => [
  { name: t`Enable`, run: (id) => ask("PATCH", pathOf("devices", id), { enabled: true }) },
  { name: t`Disable`, run: (id) => ask("PATCH", pathOf("devices", id), { enabled: false }) },
  bulkDeletion("devices"),
];

/** @param {{ id?: string }} properties */
export function Phones({ id }) {
  const states = usePhoneStates(5);
  const rowOf = (/** @type {Doc} */ phone) => ({
    about: [phone.sip?.username, macText(phone.mac_address)].filter(Boolean).join(" · "),
    state:
      states &&
      (states.has(phone.id) || !isSoftphone(phone.id)) &&
      connectionOf(states.get(phone.id)),
    tone: states?.get(phone.id)?.registered ? "good" : "warn",
  });
  return html`
    <${Collection} path="/phones" id=${id} title=${t`Phones`} paged="devices" rowOf=${rowOf}
      about=${t`To add a phone, open its person.`}
      empty=${t`Each person gets an extension and a phone.`}
      actions=${actions()} Details=${PhoneDetails}
      below=${html`<${DeskPhones} /><${BrandLines} /><${PhoneServers} />`}>
      <${NewPhones} states=${states} /><${RefusedLogins} />
      <${PhonesWithoutBackup} />
    </${Collection}>`;
}

/** @param {{ states?: Map<string, PhoneState> }} properties */
function NewPhones({ states }) {
  const all = useData(below("devices/new"), 5) ?? [];
  const waiting = all.filter(({ device_id }) => !states?.get(device_id)?.registered);
  return waiting.length > 0 && html`<${WaitingPhones} waiting=${waiting} />`;
}

/** @param {{ waiting: any[] }} properties */
function WaitingPhones({ waiting }) {
  const phones = useDocuments("devices");
  const { run, refusal } = useAction();
  if (!phones) return undefined;
  const label = (/** @type {Doc} */ { name, sip, mac_address }) => {
    const phone = `${name} (${sip?.username})`;
    return mac_address ? t`${phone}, instead of the present desk phone` : phone;
  };
  const options = () => [["", t`Choose…`], ...phones.map((phone) => [phone.id, label(phone)])];
  const again = t`A phone asks for its settings again. Was it reset?`;
  const card = ({ mac_address: mac, user_agent, address, device_id }) => {
    const forget = () => ask("DELETE", below(`devices/new/${mac}`));
    const accept = async (/** @type {Record<string, string>} */ values) => {
      if (device_id && device_id !== values[mac])
        await save("devices", device_id, { mac_address: null });
      const provision = { secret: null, since_ms: null };
      await save("devices", values[mac], { mac_address: mac, provision });
      await forget();
    };
    const ignore = html`<button type="button" onClick=${() => run(forget)}>${t`Ignore`}</button>`;
    return html`
      <section class="card" key=${mac} aria-label=${macText(mac)}>
        <header>
          <h2>${device_id ? again : t`A new phone waits`}</h2>
        </header>
        <${Form} submit=${accept} button=${t`Accept`} beside=${ignore}>
          <p>${[user_agent, macText(mac), address].filter(Boolean).join(" · ")}</p>
          <${Field} name=${mac} label=${t`Whose phone is it?`} options=${options()} required
            initial=${device_id} hint=${t`Restart it afterwards, and it sets itself up.`} />
        </${Form}>
      </section>`;
  };
  return html`${waiting.map(card)}<${Refused} refusal=${refusal} />`;
}

function RefusedLogins() {
  const all = useData(below("devices/refused"), 5) ?? [];
  const logins = all.filter(({ at_ms }) => at_ms > Date.now() - REFUSED_MS);
  const why = ({ username, realm, is_realm_known, address }) =>
    is_realm_known
      ? t`A phone at ${address} uses the username ${username}, which no phone here has.`
      : t`A phone at ${address} logs in as ${username} with the domain ${realm}. This office has the
        domain ${account.realm}.`;
  const row = (/** @type {any} */ login) =>
    html`<li>${why(login)} <small>${day(login.at_ms)}, ${clock(login.at_ms)}</small></li>`;
  return (
    logins.length > 0 &&
    html`
    <section class="card">
      <header><h2>${t`Refused logins`}</h2></header>
      <ul class="bullets">${logins.map(row)}</ul>
    </section>`
  );
}

/** The address from which desk phones fetch their settings. */
function DeskPhones() {
  const [address, setAddress] = useState();
  const submit = async (/** @type {Doc} */ { url }, /** @type {Doc} */ { registrar }) => {
    const bytes = [...crypto.getRandomValues(new Uint8Array(16))];
    const secret = bytes.map((byte) => byte.toString(16).padStart(2, "0")).join("");
    const provision = { url, registrar: registrar === "" ? null : registrar, secret };
    await ask("PATCH", `/v2/accounts/${account.id}`, { provision });
    setAddress(`${url.replace(/\/+$/, "")}/provision/${account.id}/${secret}/`);
  };
  const { url, registrar } = account.provision ?? {};
  return html`
    <details class="card">
      <summary>${t`Desk phone provisioning`}</summary>
      <${Form} submit=${submit} button=${url ? t`Replace the address` : t`Create the address`}>
        <p>${t`Phones from Yealink, Snom, Grandstream and Polycom fetch their login,
        keys, clock, language and phone book from one address. New phones then wait on this page.`}
          </p>
        <div class="pair">
          <${Field} name="url" type="url" pattern="https://.+"
            label=${t`HTTPS address of the nodes`}
            initial=${url ?? session.https_url ?? ""} required
            hint=${!session.https_url && t`An operator sets it up on the HTTPS page.`} />
          <${Field} name="registrar" label=${t`Address of the switch`} initial=${registrar}
            hint=${t`Leave it empty to use the primary and backup switch.`}
            pattern=${"[\\w.:\\[\\]\\-]+"} />
        </div>
        <div role="status">${
          address &&
          html`
          <p>${t`Enter this in your DHCP server as option 66, or on each phone as its provisioning
            server. It is shown only this once.`}</p>
          <${Copy} text=${address} />`
        }</div>
      </${Form}>
    </details>`;
}
