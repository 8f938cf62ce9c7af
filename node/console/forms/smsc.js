// The fields of a carrier's SMSC.
import { Field } from "../parts/form.js";
import { html } from "../ui.js";
import { t } from "../words.js";

const ALPHABETS = [
  ["gsm", "GSM"],
  ["latin1", "Latin-1"],
];

/** A host and its port, as people write them. @param {string} text */
export function hostAndPort(text) {
  // The end of an IPv6 address is not a port.
  if (/^[\da-f]*(:[\da-f.]*){2,}$/i.test(text.trim())) return { server: text.trim() };
  const [, server, port] = /^(?:sips?:)?\[?(.*?)\]?(?::(\d+))?$/.exec(text.trim());
  return { server, port };
}

/** The carrier's `smpp`, if it has one. @param {Record<string, any>} values */
export function smscIn(values) {
  const { server, port = null } = hostAndPort(values["smpp.server"]);
  const [system_id, tls] = [values["smpp.system_id"], values["smpp.tls"]];
  const password = values["smpp.password"] || undefined;
  const default_alphabet = values["smpp.default_alphabet"];
  const parts_per_second = +values["smpp.parts_per_second"] || null;
  const smpp = { server, port, system_id, password, tls, default_alphabet, parts_per_second };
  return server ? smpp : undefined;
}

/** @param {{ smpp?: Doc }} properties */
export const SmscFields = ({ smpp }) => html`
  <details open=${Boolean(smpp)}>
    <summary>${t`SMS`}</summary>
    <div class="fields">
      <${Field} name="smpp.server" label=${t`SMPP host`}
        initial=${[smpp?.server, smpp?.port].filter(Boolean).join(":")} />
      <div class="pair">
        <${Field} name="smpp.system_id" label=${t`System ID`} initial=${smpp?.system_id}
          autocomplete="off" />
        <${Field} name="smpp.password" type="password" label=${t`SMPP password`}
          autocomplete="new-password" hint=${smpp?.password && t`Leave it empty to keep it.`} />
      </div>
      <div class="pair">
        <${Field} name="smpp.default_alphabet" label=${t`Default alphabet`} options=${ALPHABETS}
          initial=${smpp?.default_alphabet ?? "gsm"} />
        <${Field} name="smpp.parts_per_second" type="number" min="1" label=${t`Parts per second`}
          initial=${smpp?.parts_per_second} hint=${t`Leave it empty if you do not know.`} />
      </div>
      <${Field} name="smpp.tls" type="checkbox" label=${t`Encrypt with TLS`} initial=${smpp?.tls} />
    </div>
  </details>`;
