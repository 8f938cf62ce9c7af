// The settings and status of a switch that `fipple up` runs.
import { ask } from "../api.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { useAnswer } from "../store.js";
import { html } from "../ui.js";
import { t, told } from "../words.js";

const PATH = "/v2/managed_switches";

/** A setting's name, label and hint, and its options if it is a choice.
 * @typedef {[string, string, string?, [string, string][]?]} Setting */

/** @returns {[string, Setting[]][]} */
const sections = () => [
  [
    t`Addresses`,
    [
      ["address", t`Local IPv4 address`, t`“auto” keeps the address that phones use.`],
      ["extra_addresses", t`Extra addresses for phones`, t`Up to four, such as on a voice VLAN.`],
      ["trunk_address", t`Local address for trunks`, t`An IPv4 address or “auto”.`],
      ["trunk_public_address", t`Public address for trunks`, t`An address, “auto” or “none”.`],
      ["ipv6_address", t`Local IPv6 address`, t`An address, “auto” or “none”.`],
      ["public_address", t`Public address`, t`An address, a DNS name, “auto” for STUN, or “none”.`],
      ["stun_server", t`STUN server`],
      ["phone_address", t`Address in phone setup`, t`“auto”, “local”, “public” or a host name.`],
      ["local_networks", t`Local networks`, t`They reach the switch without NAT.`],
      ["carrier_networks", t`Carrier networks`, t`They send calls without authentication.`],
      ["proxies", t`SIP proxies`],
    ],
  ],
  [
    t`SIP and media`,
    [
      ["sip_port", t`Port for phones`],
      ["trunk_port", t`Port for trunks`],
      ["trunk_tls_port", t`TLS port for trunks`],
      [
        "trunk_tls_check",
        t`Certificates of carriers`,
        t`Wildcard certificates pass the name check.`,
        [
          ["name", t`Check the issuer and the exact name`],
          ["issuer", t`Check only the issuer`],
        ],
      ],
      [
        "prack",
        t`PRACK on trunks`,
        t`Enable it only if a carrier requires 100rel.`,
        [
          ["true", t`Enabled`],
          ["false", t`Disabled`],
        ],
      ],
      [
        "tls",
        t`TLS and browser phones`,
        t`They use the certificate on the HTTPS page.`,
        [
          ["true", t`Enabled`],
          ["false", t`Disabled`],
        ],
      ],
      ["tls_port", t`TLS port`],
      ["rtp_start_port", t`First RTP port`],
      ["rtp_end_port", t`Last RTP port`],
      ["codecs", t`Codecs`, t`In order of preference: OPUS, G722, PCMU, PCMA, GSM.`],
      ["max_sessions", t`Concurrent call legs`],
    ],
  ],
  [
    t`Emergency calls`,
    [
      ["emergency_gateway", t`Emergency gateway`, t`A trunk’s name. An office can have its own.`],
      ["second_emergency_gateway", t`Backup gateway`],
      ["emergency_numbers", t`Additional emergency numbers`],
      [
        "emergency_test_number",
        t`Test number`,
        t`Ask the carrier for it. In the US, it is often 933.`,
      ],
    ],
  ],
  [
    t`Maintenance`,
    [
      ["restart_hour", t`Hour for SIP restarts`, t`0 to 23. Leave it empty for any idle moment.`],
      [
        "call_recovery",
        t`Call recovery`,
        t`Restores answered calls after FreeSWITCH has crashed. A pair always does.`,
        [
          ["true", t`Enabled`],
          ["false", t`Disabled`],
        ],
      ],
      [
        "sip_capture",
        t`SIP capture`,
        t`Automatic is on, unless this FreeSWITCH would then fail the calls of some proxies.`,
        [
          ["auto", t`Automatic`],
          ["on", t`Enabled`],
          ["off", t`Disabled`],
        ],
      ],
      ["log_level", t`Log level`, "warning, notice, info, debug"],
    ],
  ],
];

/** @param {{ id?: string }} properties */
export function SwitchSettings({ id }) {
  /** @type {{ data?: ManagedSwitch[], refusal?: Error }} */
  const { data: all, refusal } = useAnswer(PATH, 2);
  if (!all) return html`<${Waiting} refusal=${refusal} />`;
  const shown = all.find(({ name }) => name === id) ?? all.find((it) => it.is_local) ?? all[0];
  const others = all.filter((one) => one !== shown);
  const about = shown
    ? t`Changes to local addresses, ports and TLS wait until no call is up. An empty field restores
        the default.`
    : t`No switch was started with “fipple up”. Other switches are set up in their own files.`;
  return html`
    <div class="page narrow">
      <header class="head">
        <div><h1>${shown ? t`Switch ${shown.name}` : t`Switch`}</h1><p>${about}</p></div>
      </header>
      <div class="buttons">
        ${others.map(({ name }) => html`<a class="link" href="/switch/${name}">${name}</a>`)}
      </div>
      <div role="status">${shown && html`<${Status} ...${shown} />`}</div>
      ${shown && html`<${Settings} key=${shown.name} ...${shown} />`}
    </div>`;
}

/** @param {ManagedSwitch} properties */
function Status({ is_applying, status }) {
  const silence = t`Its node does not respond. Changes apply when it is back.`;
  if (!status) return html`<p class="card tone-bad connection"><span class="dot" />${silence}</p>`;
  const { version, public_address, profiles, problems } = status;
  const isDown = !version || problems.some((problem) => problem.is_critical);
  const tone = isDown ? "bad" : problems.length || is_applying ? "warn" : "good";
  const state = version ? t`FreeSWITCH ${version} is running` : t`No status from FreeSWITCH`;
  const names = { phones: t`Phones`, phones_ipv6: t`Phones`, trunks: t`Trunks` };
  const lines = profiles.map(({ profile, address, sip_port, tls_port, wss_port }) => {
    if (profile === "visitors") return `${t`Call buttons`}: ${address} · WSS ${wss_port}`;
    const ports = [`SIP ${sip_port}`, tls_port && `TLS ${tls_port}`, wss_port && `WSS ${wss_port}`];
    return `${names[profile]}: ${[address, ...ports].filter(Boolean).join(" · ")}`;
  });
  if (public_address) lines.push(`${t`Public address`}: ${public_address}`);
  return html`
    <div class="card tone-${tone}">
      <p class="connection"><span class="dot" />${is_applying ? t`Applying settings…` : state}</p>
      ${lines.map((line) => html`<p class="hint">${line}</p>`)}
      ${problems.map(
        ({ title, effect, remedy }) =>
          html`<p><strong>${told(title)}.</strong> ${told(effect)} ${told(remedy)}</p>`,
      )}
    </div>`;
}

/** @param {ManagedSwitch} properties */
function Settings({ name, settings }) {
  const texts = Object.entries(settings).map(([key, value]) => [key, [value].flat().join(", ")]);
  const stored = Object.fromEntries(texts);
  const save = (/** @type {Doc} */ _, /** @type {Doc} */ changes) =>
    ask("PATCH", `${PATH}/${name}`, changes);
  const field = (/** @type {Setting} */ [key, label, hint, options]) => html`
    <${Field} name=${key} label=${label} hint=${hint} options=${options}
      initial=${stored[key]} autocapitalize="none" />`;
  return html`
    <div class="card">
      <${Form} submit=${save} button=${t`Save`}>
        ${sections().map(
          ([title, fields]) => html`<h2>${title}</h2><div class="pair">${fields.map(field)}</div>`,
        )}
      </${Form}>
    </div>`;
}
