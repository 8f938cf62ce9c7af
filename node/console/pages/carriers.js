// Who connects the office with the public telephone network.
import { Refusal, ask } from "../api.js";
import { ensureCallflow, entriesIn, pathOf, save, useDocuments } from "../documents.js";
import { InboundFields, inboundIn } from "../forms/inbound.js";
import { isServer, isSource } from "../forms/servers.js";
import { PresetField, SignalingFields, headersIn, signalingIn } from "../forms/signaling.js";
import { SmscFields, hostAndPort, smscIn } from "../forms/smsc.js";
import { Collection, Deletion } from "../parts/collection.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { PhoneCall } from "../parts/phone-call.js";
import { RefusedCalls } from "../parts/refused-calls.js";
import { TrunkTest } from "../parts/trunk-test.js";
import { callingCode } from "../phone-numbers.js";
import { account, below, isOperator } from "../session.js";
import { useData } from "../store.js";
import { html, useRef, useState } from "../ui.js";
import { stated, t } from "../words.js";

/** The fields of a gateway with the format of a number. */
const FORMATS = ["invite_format", "caller_id_format"];

/** A number by its calling code, to show formats with. @type {Record<string, string[]>} */
const EXAMPLES = { 1: ["1", "312 555 0100"], 44: ["44", "20 7946 0100"], 49: ["49", "30 123456"] };

/** The numbers of a carrier that may be empty. */
const OPTIONAL = ["weight_cost", "margin_percent", "calls", "calls_per_second"];

/** @returns {Doc[] | undefined} */
const useGateways = () => useData(below("resources/status"), 3);

/** A document with the fields that only operators see. @param {string} id */
const storedPath = (id) => `/v2/databases/account.${account.id}/documents/${id}`;

/** @param {Doc} gateway @returns {[string, string]} A tone and a text. */
const stateOf = ({ state }) =>
  ({
    registered: ["good", t`Registered`],
    standby: ["", t`Standby`],
    up: ["good", t`Up`],
    unknown: ["warn", t`No response yet`],
    registering: ["warn", t`Registering`],
    resting: ["warn", t`Suspended`],
    missing: ["warn", t`Not on the switch yet`],
    disabled: ["", t`Disabled`],
    unusable: ["bad", t`A setting is wrong`],
  })[state] ?? ["bad", t`Down`];

/** @param {{ id?: string }} properties */
export function Carriers({ id }) {
  const gateways = useGateways() ?? [];
  const rowOf = (/** @type {Doc} */ carrier) => {
    const all = gateways.filter(({ resource_id }) => resource_id === carrier.id);
    const active = all.filter(({ state }) => state !== "standby");
    const states = (active.length > 0 ? active : all).map(stateOf);
    const [tone, state] = states.find(([own]) => own !== "good") ?? states[0] ?? [];
    return { about: carrier.gateways?.[0]?.server ?? carrier.smpp?.server, tone, state };
  };
  return html`
    <${Collection} path="/carriers" id=${id} title=${t`SIP trunks`} rowOf=${rowOf}
      documents=${useDocuments("resources")} adding=${{ new: t`Add a SIP trunk` }}
        Details=${Details}
      empty=${t`Without a SIP trunk, the phones can only call each other.`} />`;
}

/** @param {FormProperties} properties */
function Details({ document: carrier, saved }) {
  const [all, number, [preset, setPreset]] = [useGateways(), useRef(), useState(undefined)];
  const stored = useData(isOperator() && carrier && storedPath(carrier.id));
  if (carrier && isOperator() && !(stored && all)) return html`<${Waiting} />`;
  const gateways = (all ?? []).filter(({ resource_id }) => resource_id === carrier?.id);
  const row = (/** @type {Doc} */ gateway) => html`
    <li class="phone tone-${stateOf(gateway)[0]}">
      <p class="connection">
        <span class="dot" /><strong>${stateOf(gateway)[1]}</strong>${gateway.switch}
      </p>
      ${gateway.why && html`<p>${stated(gateway.why)}</p>`}
    </li>`;
  const typed = async () => {
    if (!number.current.value.trim()) throw new Error(t`Enter a number.`);
    return number.current.value.replace(/\(0\)|[^+\d]/g, "");
  };
  return html`
    ${gateways.length > 0 && html`<ul class="rows">${gateways.map(row)}</ul>`}
    ${!carrier && html`<${PresetField} chosen=${preset} choose=${setPreset} />`}
    <${CarrierForm} key=${preset?.id} preset=${preset} carrier=${carrier} saved=${saved}
      addresses=${stored?.pvt_addresses ?? []}
      showsCaller=${gateways[0]?.shows_forwarded_caller}
      isPinned=${gateways.some((one) => one.is_for_emergencies)} />
    ${
      carrier &&
      html`
      <${RefusedCalls} id=${carrier.id} />
      <h3>${t`Test`}</h3>
      <${TrunkTest} id=${carrier.id} />
      <h3>${t`Test call`}</h3>
      <label class="field">
        ${t`A number outside, such as your mobile phone`}<input type="tel" ref=${number} />
      </label>
      <${PhoneCall} number=${typed} button=${t`Call it`}
        answered=${t`It dials. Calls shows the result.`} />`
    }`;
}

/** The first gateway's fields. Null stands for a default. @param {Doc} values */
function gatewayIn(values) {
  const { server, port } = hostAndPort(values.server);
  const username = values.username.trim() || null;
  const formats = FORMATS.map((name) => [name, values[name] || null]);
  const signaling = Object.entries(signalingIn(values)).map(([name, one]) => [name, one ?? null]);
  return {
    ...Object.fromEntries([...formats, ...signaling]),
    server: server || null,
    port: port ?? null,
    username,
    // An empty field keeps the stored one.
    ...(values.password && { password: values.password }),
    ping: values.ping,
  };
}

/**
 * `isPinned`: an operator has made it the account's emergency gateway.
 * @param {{ carrier?: Doc, preset?: Doc, addresses: string[], isPinned: boolean,
 *   showsCaller?: boolean, saved: (carrier: Doc) => void }} properties
 */
function CarrierForm({ carrier, preset, addresses, isPinned, showsCaller, saved }) {
  const [gateway = preset?.gateway ?? {}] = carrier?.gateways ?? [];
  const id = useRef(carrier?.id);
  const isFirst = useDocuments("resources")?.length === 0;
  const takesEmergencies = isPinned || Boolean(carrier?.emergency);
  const pin = (/** @type {string | null} */ name) =>
    ask("PATCH", storedPath(account.id), { pvt_emergency_gateway: name });
  const fields = (/** @type {Doc} */ values) => ({
    ...Object.fromEntries(OPTIONAL.map((name) => [name, values[name] || null])),
    caller_id_number: values.caller_id_number.replace(/\(0\)|[^+\d]/g, "") || null,
    identity_header: values.identity_header === "asserted" ? null : values.identity_header,
    ...inboundIn(values),
    ...headersIn(values, !carrier),
    name: values.name,
    enabled: values.enabled,
    // The node turns it on for a new trunk, unless an older member would ignore it.
    pass_caller_id: carrier || !values.pass_caller_id ? values.pass_caller_id : undefined,
    emergency: [true, "yes"].includes(values.emergencies),
    smpp: smscIn(values) ?? null,
    gateway: gatewayIn(values),
    addresses: values.addresses,
  });
  /** A list is written whole, so the changes go into the latest one. @param {Doc} changes */
  const gatewaysWith = async (changes) => {
    const latest = carrier && (await ask("GET", pathOf("resources", carrier.id)));
    const [first = preset?.gateway, ...others] = latest?.gateways ?? [];
    const merged = Object.entries({ ...first, ...changes });
    const own = Object.fromEntries(merged.filter(([, value]) => value !== null));
    if (!own.username) delete own.password;
    return own.server ? [own, ...others] : others;
  };
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ edited) => {
    const { gateway: ofGateway, addresses: sources, ...changes } = edited;
    const { server, username } = gatewayIn(values);
    if (!server && !smscIn(values))
      throw new Error(t`Enter a server for calls, or a host for SMS.`);
    for (const [name, text] of [
      ["server", values.server.trim().replace(/^sips?:/, "")],
      ["outbound_proxy", values.outbound_proxy.trim()],
    ]) {
      const why = t`“${text}” is not the name or the address of a server.`;
      // The proxy's field may be folded away.
      if (text && !isServer(text))
        throw new Refusal(why, 0, name === "server" ? { server: why } : {});
    }
    const source = entriesIn(values.addresses ?? "").find((entry) => !isSource(entry));
    if (source) {
      const why = t`“${source}” is not an IP address, a network or a hostname.`;
      throw new Refusal(why, 0, { addresses: why });
    }
    if (server && values.emergencies === "")
      throw new Error(t`Choose whether this trunk takes emergency calls.`);
    if (ofGateway) changes.gateways = await gatewaysWith(ofGateway);
    const written = await save("resources", id.current, changes);
    id.current = written.id;
    await ensureCallflow("no_match", "Outside", { module: "resources", data: {} });
    if (isOperator() && server && (ofGateway || sources !== undefined)) {
      const hops = [server, hostAndPort(values.outbound_proxy).server].filter(Boolean);
      const trusted = username && values.register ? [] : hops;
      const allowed = new Set([...entriesIn(values.addresses), ...trusted]);
      // A tenant may have chosen the names of an existing trunk.
      const names = carrier ? {} : { pvt_trusted_names: hops };
      await ask("PATCH", storedPath(written.id), { pvt_addresses: [...allowed], ...names });
    }
    if (isOperator() && isPinned && changes.emergency === false) await pin(null);
    if (isOperator() && server && changes.emergency && !takesEmergencies) {
      const states = await ask("GET", below("resources/status"));
      const name = states.find(({ resource_id }) => resource_id === written.id)?.gateway;
      if (!name) throw new Error(t`No switch is attached to take emergency calls.`);
      await pin(name);
    }
    saved(written);
  };
  const isLast = useDocuments("resources")?.length === 1;
  const about = [
    isLast ? t`Calls to and from outside need a SIP trunk, and this is the last one.` : "",
    takesEmergencies ? t`Emergency calls go through it.` : "",
  ].join(" ");
  const deletion = html`<${Deletion} collection="resources" document=${carrier} back="/carriers"
    about=${about}
    afterwards=${isPinned && isOperator() ? () => pin(null) : undefined} />`;
  const host = /^[^[]*:/.test(gateway.server) ? `[${gateway.server}]` : gateway.server;
  const present = host && [host, gateway.port].filter(Boolean).join(":");
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!carrier}
      button=${t`Save`} isMain beside=${deletion}>
      <${Field} name="name" label=${t`Name`} initial=${(carrier ?? preset)?.name} required
        first=${!carrier && !preset} />
      <${Field} name="server" label=${t`Server`} initial=${present}
        hint=${t`Your carrier may call it the registrar or the SIP domain.`} />
      <div class="pair">
        <${Field} name="username" label=${t`Username`} initial=${gateway.username}
          autocomplete="off"
          hint=${t`Leave it empty if the carrier knows your address.`} />
        <${Field} name="password" type="password" label=${t`Password`} autocomplete="new-password"
          hint=${gateway.password && t`Leave it empty to keep it.`} />
      </div>
      ${
        isOperator() &&
        html`
        <${Field} name="addresses" label=${t`Source IP addresses`}
          initial=${addresses.join(", ")}
          hint=${t`Needed without a username. Such as 198.51.100.0/24.`} />`
      }
      <${EmergencyField} key=${`${isFirst} ${isPinned}`} isFirst=${isFirst}
        initial=${takesEmergencies} disabled=${isPinned && !isOperator()} />
      <${Field} name="pass_caller_id" type="checkbox" hint=${forwardingHint(showsCaller)}
        label=${t`Pass on the caller’s number when a call is forwarded`}
        initial=${carrier ? Boolean(carrier.pass_caller_id) : true} />
      <${Field} name="ping" type="checkbox" label=${t`Monitor it with SIP OPTIONS`}
        initial=${gateway.ping !== false} />
      <${Field} name="enabled" type="checkbox" label=${t`Use this trunk`}
        initial=${carrier?.enabled !== false} />
      <${SignalingFields} carrier=${carrier ?? preset?.trunk ?? {}} gateway=${gateway}
        needs=${preset?.needs ?? []} />
      <${InboundFields} carrier=${carrier ?? {}} />
      <${OutboundFields} carrier=${carrier ?? {}} gateway=${gateway} />
      <${SmscFields} smpp=${carrier?.smpp} />
    </${Form}>`;
}

/** What a mobile sees with the saved settings, if there are any. @param {boolean} [showsCaller] */
function forwardingHint(showsCaller) {
  const risk = t`Some carriers refuse numbers that are not yours, so try it with a call.`;
  if (showsCaller === undefined) return risk;
  const now = showsCaller
    ? t`A mobile now sees the caller’s number.`
    : t`A mobile now sees your own number.`;
  return `${now} ${risk}`;
}

/** A number in each format that the office's country has. @returns {[string, string][]} */
function formatExamples() {
  const [code, national] = EXAMPLES[callingCode()] ?? EXAMPLES[44];
  const isNanp = code === "1";
  return [
    ["", `+${code} ${national}`],
    ["strip_plus", `${code} ${national}`],
    isNanp ? ["npan", national] : ["international", `00${code} ${national}`],
    isNanp ? ["1npan", t`1 ${national}, and 011 abroad`] : ["national", `0${national}`],
  ];
}

/**
 * With the first carrier, it is a question that needs an answer.
 * @param {{ isFirst: boolean, initial: boolean, disabled: boolean }} properties
 */
function EmergencyField({ isFirst, ...box }) {
  const hint = t`The carrier must provide emergency service for your address. A route that the
    operator has set is tried first.`;
  const options = [
    ["", t`Choose…`],
    ["yes", t`Send them through this trunk`],
    ["no", t`They take another route`],
  ];
  const field = isFirst
    ? { label: t`Emergency calls`, options }
    : { label: t`Send the emergency calls of this office through it`, type: "checkbox", ...box };
  return html`<${Field} name="emergencies" hint=${hint} ...${field} />`;
}

/** @param {{ carrier: Doc, gateway: Doc }} properties */
function OutboundFields({ carrier, gateway }) {
  const format = (/** @type {string} */ name, /** @type {string} */ label) => {
    const known = new Map(formatExamples());
    // What another program has chosen stays.
    const initial = gateway[name] ?? "";
    const options = known.has(initial) ? [...known] : [...known, [initial, initial]];
    return html`<${Field} name=${name} label=${label} options=${options} initial=${initial} />`;
  };
  const number = (/** @type {string} */ name, /** @type {string} */ label, hint = "") =>
    html`<${Field} name=${name} type="number" min="0" label=${label} hint=${hint}
      initial=${carrier[name]} />`;
  return html`
    <details>
      <summary>${t`Outbound calls`}</summary>
      <div class="fields">
        <div class="pair">
          ${format("invite_format", t`Format of called numbers`)}
          ${format("caller_id_format", t`Format of the caller ID`)}
        </div>
        <${Field} name="caller_id_number" type="tel" label=${t`Fixed caller ID`}
          initial=${carrier.caller_id_number} hint=${t`If the carrier accepts only one.`} />
        <div class="pair">
          ${number(
            "weight_cost",
            t`Priority`,
            t`Lower ones are tried first,
            and then cheaper ones.`,
          )}
          ${number("margin_percent", t`Minimum margin in percent`)}
        </div>
        <div class="pair">
          ${number("calls", t`Concurrent call limit`)}
          ${number("calls_per_second", t`Calls per second (CPS)`)}
        </div>
      </div>
    </details>`;
}
