// The primary and backup server of the office's phones, and their DNS records.
import { ask } from "../api.js";
import { account, below } from "../session.js";
import { useData } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Field, Form } from "./form.js";
import { Table } from "./table.js";

/** @returns {AccountSwitches | undefined} */
const useSwitches = (domain = "") =>
  useData(below(domain ? `switches?domain=${encodeURIComponent(domain)}` : "switches"));

/** @param {object} provision */
const save = (provision) => ask("PATCH", `/v2/accounts/${account?.id}`, { provision });

/** Where a person's phones are, if there is a choice. @param {{ person?: Person }} properties */
export function PhoneZoneField({ person }) {
  const switches = useSwitches();
  if (!switches || switches.zones.length < 2) return undefined;
  const options = switches.zones.map(({ zone }, place) => [place ? zone : "", zone]);
  const zone = person ? (person.zone ?? "") : switches.default_zone;
  return html`
    <${Field} name="zone" label=${t`Zone`} options=${options}
      initial=${options.some(([value]) => value === zone) ? zone : ""}
      hint=${t`Phones are set up for this zone’s switches.`} />`;
}

export function PhonesWithoutBackup() {
  const zones = useSwitches()?.zones.filter((zone) => zone.outdated_phones.length) ?? [];
  const advice = (/** @type {ZoneServers} */ zone) => html`
    <p>${t`Enter the outbound proxy ${zone.primary?.address}, the backup proxy
      ${zone.backup?.address} and a registration expiry of ${zone.expiry_seconds} seconds on:
      ${zone.outdated_phones.join(", ")}`}</p>`;
  return (
    zones.length > 0 &&
    html`
    <section class="card">
      <header><h2>${t`Some phones were set up before a server joined or moved`}</h2></header>
      <${Form} submit=${() => save({ phones_updated_ms: Date.now() })} button=${t`Mark as updated`}>
        ${zones.map(advice)}
      </${Form}>
    </section>`
  );
}

export function PhoneServers() {
  const [domain, setDomain] = useState("");
  const [zones, preview] = [useSwitches()?.zones, useSwitches(domain)?.zones];
  if (!zones?.length) return undefined;
  const shown = (/** @type {ZoneServers["primary"]} */ server) =>
    server?.switch ? `${server.address} (${server.switch})` : server?.address;
  const rows = zones.map(({ zone, primary, backup }) => [
    zone,
    shown(primary) ?? t`Unknown`,
    shown(backup) ?? "–",
  ]);
  const fields = (/** @type {Doc} */ { srv_domain, is_published }) => ({
    srv_domain: is_published ? srv_domain : null,
  });
  const submit = async (/** @type {Doc} */ { srv_domain }, /** @type {Doc} */ changes) => {
    await save(changes);
    setDomain(srv_domain);
  };
  return html`
    <details class="card">
      <summary>${t`Servers and DNS records`}</summary>
      <${Table} label=${t`Servers and DNS records`} rows=${rows}
        headings=${[t`Zone`, t`Primary server`, t`Backup server`]} />
      <${Form} submit=${submit} fields=${fields} 
      button=${t`Apply`}>
        <p>${t`Linphone and phones with TLS need these records to find the backup.`}</p>
        <pre>${preview?.flatMap((zone) => zone.dns_records).join("\n")}</pre>
        <${Field} name="srv_domain" label=${t`SRV domain`} initial=${zones[0].domain} required
          pattern=${"[a-zA-Z\\d\\-]+(\\.[a-zA-Z\\d\\-]+)*"}
          hint=${t`For TLS, use the certificate’s name.`} />
        <${Field} name="is_published" type="checkbox" label=${t`These records are published`}
          initial=${Boolean(account?.provision?.srv_domain)} />
      </${Form}>
    </details>`;
}
