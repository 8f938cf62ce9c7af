// A desk phone's admin password, and an admin's own lines for its configuration.
import { ask } from "../api.js";
import { pathOf } from "../documents.js";
import { account } from "../session.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Copy } from "./copy.js";
import { Field, Form, Refused, useAction } from "./form.js";

const BRANDS = { yealink: "Yealink", snom: "Snom", grandstream: "Grandstream", polycom: "Polycom" };

/** @param {string} text */
const linesOf = (text) => (text.trim() ? text.trimEnd().split("\n") : null);

const linesHint = () =>
  t`One setting per line, as name = value, with the names from the vendor's manual. They override
    the generated settings.`;

/** @param {{ name: string, label: string, hint?: string, lines?: string[] }} properties */
const Lines = ({ name, label, hint, lines = [] }) =>
  html`<${Field} name=${name} label=${label} hint=${hint} initial=${lines.join("\n")} rows="3"
    autocapitalize="off" />`;

/** What `PhoneConfig` adds to a device's `provision`. @param {Record<string, string>} values */
export const configOf = ({ "provision.lines": lines, "provision.password": password }) => ({
  ...(lines !== undefined && { lines: linesOf(lines) }),
  ...(password && { password }),
});

/** Part of a phone's form. @param {{ phone: Doc }} properties */
export function PhoneConfig({ phone }) {
  const { run, reset, result, refusal } = useAction();
  const show = () => run(() => ask("GET", `${pathOf("devices", phone.id)}/admin_password`));
  const current = result
    ? html`<${Copy} text=${result.password} />`
    : html`<button type="button" onClick=${show}>${t`Show admin password`}</button>`;
  return html`
    <${Lines} name="provision.lines" label=${t`Custom settings`} hint=${linesHint()}
      lines=${phone.provision?.lines} />
    <${Field} name="provision.password" label=${t`New admin password`} autocomplete="off"
      hint=${t`For the phone's web page and menu. New phones get a random one.`}
      onInput=${reset} />
    ${phone.provision?.password && html`<div class="buttons">${current}</div>`}
    <${Refused} refusal=${refusal} />`;
}

/** The lines that all phones of a brand get. */
export function BrandLines() {
  const { id = "", provision: stored } = account ?? {};
  const nameOf = (/** @type {string} */ brand) => `provision.lines.${brand}`;
  const fields = (/** @type {Doc} */ values) =>
    Object.fromEntries(Object.keys(BRANDS).map((brand) => [brand, linesOf(values[nameOf(brand)])]));
  const submit = (/** @type {Doc} */ _, /** @type {Doc} */ lines) =>
    ask("PATCH", `/v2/accounts/${id}`, { provision: { lines } });
  const field = (/** @type {string[]} */ [brand, label]) =>
    html`<${Lines} name=${nameOf(brand)} label=${label} lines=${stored?.lines?.[brand]} />`;
  return html`
    <details class="card">
      <summary>${t`Settings by brand`}</summary>
      <${Form} submit=${submit} fields=${fields} 
      button=${t`Save`}>
        <p>${linesHint()}</p>
        ${Object.entries(BRANDS).map(field)}
      </${Form}>
    </details>`;
}
