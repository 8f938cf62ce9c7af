// How the switch reaches a trunk: presets, transport, proxy and authentication.
import { Field } from "../parts/form.js";
import { below } from "../session.js";
import { useData } from "../store.js";
import { html } from "../ui.js";
import { t, told } from "../words.js";

/** @param {{ chosen?: Doc, choose: (preset?: Doc) => void }} properties */
export function PresetField({ chosen, choose }) {
  /** @type {Doc[]} */
  const presets = useData(below("resources/presets")) ?? [];
  const options = [["", t`None`], ...presets.map(({ id, name }) => [id, name])];
  const hint = chosen && `${told(chosen.note)} ${t`Not tested against the live service.`}`;
  const changed = (/** @type {{ target: HTMLSelectElement }} */ { target }) =>
    choose(presets.find(({ id }) => id === target.value));
  return html`<div class="fields">
    <${Field} name="preset" label=${t`Preset`} options=${options} hint=${hint}
      onChange=${changed} />
  </div>`;
}

/** @param {{ carrier: Doc, gateway: Doc, needs: string[] }} properties */
export function SignalingFields({ carrier, gateway, needs }) {
  const transports = ["udp", "tcp", "tls"].map((word) => [word, word.toUpperCase()]);
  const headers = [
    ["asserted", "P-Asserted-Identity"],
    ["preferred", "P-Preferred-Identity"],
    ["remote_party", "Remote-Party-ID"],
    ["none", t`None`],
  ];
  const text = (/** @type {string} */ name, /** @type {string} */ label, hint = "") =>
    html`<${Field} name=${name} label=${label} hint=${hint} initial=${gateway[name]}
      required=${needs.includes(name)} autocomplete="off" />`;
  return html`
    <details open=${needs.some((name) => name !== "server")}>
      <summary>${t`Connection`}</summary>
      <div class="fields">
        <div class="pair">
          <${Field} name="transport" label=${t`Transport`} options=${transports}
            initial=${gateway.transport ?? "udp"} />
          ${text("outbound_proxy", t`Outbound proxy`)}
        </div>
        <${Field} name="srtp" type="checkbox" label=${t`Require SRTP`}
          initial=${Boolean(gateway.srtp)} />
        <div class="pair">
          ${text("auth_username", t`Authentication name`, t`If it is not the username.`)}
          <${Field} name="expire_seconds" type="number" min="30" placeholder="120"
            label=${t`Registration expiry in seconds`} initial=${gateway.expire_seconds} />
        </div>
        <${Field} name="register" type="checkbox" label=${t`Register with the username`}
          hint=${t`Otherwise the password is only for calls.`}
          initial=${gateway.register !== false} />
        <${Field} name="login_in_contact" type="checkbox"
          label=${t`Put the username in the Contact header`}
          initial=${Boolean(gateway.login_in_contact)} />
        <${Field} name="identity_header" label=${t`Header for the caller ID`} options=${headers}
          initial=${carrier.identity_header ?? "asserted"} />
        <${Field} name="filter_headers" type="checkbox" label=${t`Pass on only allowed SIP headers`}
          initial=${carrier.filter_headers ?? !carrier.id} />
        <${Field} name="allowed_headers" label=${t`Allowed headers`} autocomplete="off"
          hint=${t`Besides Identity, Diversion and privacy. Separate them with commas.`}
          initial=${carrier.allowed_headers?.join(", ")} />
      </div>
    </details>`;
}

/** The trunk's header filter from the form. @param {Doc} values @param {boolean} isNew */
export const headersIn = (values, isNew) => ({
  // The node turns it on for a new trunk, unless an older member would ignore it.
  filter_headers: isNew && values.filter_headers ? undefined : values.filter_headers,
  allowed_headers: values.allowed_headers.match(/[^\s,]+/g),
});

/** The gateway's fields from the form. Defaults are left out. @param {Doc} values */
export const signalingIn = (values) => ({
  transport: values.transport === "udp" ? undefined : values.transport,
  srtp: values.srtp || undefined,
  outbound_proxy: values.outbound_proxy.trim() || undefined,
  auth_username: values.auth_username.trim() || undefined,
  expire_seconds: Number(values.expire_seconds) || undefined,
  login_in_contact: values.login_in_contact || undefined,
  register: values.register && undefined,
});
