// The form of night service: a time rule that people switch on and off.
import { ask, Refusal } from "../api.js";
import { save, useDocuments } from "../documents.js";
import { useApplying } from "../hours.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { below } from "../session.js";
import { clock, day, fromGregorian } from "../times.js";
import { html, useRef } from "../ui.js";
import { t } from "../words.js";

/** The star codes that a new one gets, unless they are taken. */
const CODES = { enable: "*80", disable: "*81" };

/** The callflows that switch a rule. @param {Doc[]} callflows @param {string} id */
export const switchesOf = (callflows, id) =>
  callflows.filter(({ flow }) => flow.data?.action && flow.data.rules?.includes(id));

/** @param {Doc} rule */
export function nightState({ enabled_until }) {
  const [date, time] = [day, clock].map((text) => text(fromGregorian(enabled_until ?? 0)));
  return enabled_until ? t`On until ${date}, ${time}` : t`On`;
}

/** @param {FormProperties} properties */
export function NightForm({ document: rule, saved, beside }) {
  const [callflows, now, id] = [useDocuments("callflows"), useApplying(), useRef(rule?.id)];
  if (!callflows || !now) return html`<${Waiting} />`;
  const switchOf = (/** @type {string} */ action) =>
    switchesOf(callflows, id.current).find(({ flow }) => flow.data.action === action);
  const saveCode = async (/** @type {string} */ action, code = "", name = "") => {
    if (!code || switchOf(action)?.numbers[0] === code) return;
    const flow = { module: "temporal_route", data: { action, rules: [id.current] } };
    const featurecode = { name: `temporal_route[${action}]`, number: code };
    const fields = { numbers: [code], featurecode, ...(!switchOf(action) && { name, flow }) };
    await save("callflows", switchOf(action)?.id, fields).catch(({ message, status }) => {
      throw new Refusal(message, status, { [action]: message });
    });
  };
  const submit = async (/** @type {Record<string, any>} */ { name, enabled, until, ...codes }) => {
    const end = enabled && until ? (await ask("GET", below(`hours?at=${until}`))).timestamp : null;
    const fields = { name, cycle: "date", enabled, enabled_until: end };
    const written = await save("temporal_rules", id.current, fields);
    id.current = written.id;
    for (const action of Object.keys(CODES)) await saveCode(action, codes[action].trim(), name);
    saved(written);
  };
  const code = (/** @type {string} */ action, /** @type {string} */ label) => {
    const isFree = !rule && callflows.every(({ numbers }) => !numbers?.includes(CODES[action]));
    const present = switchOf(action)?.numbers[0];
    return html`<${Field} name=${action} label=${label} pattern=${"[*#\\d]+"}
      required=${Boolean(present)} initial=${present ?? (isFree ? CODES[action] : "")} />`;
  };
  return html`
    <${Form} submit=${submit} button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${rule?.name ?? t`Night service`} required
        first=${!rule} />
      <${Field} name="enabled" type="checkbox" label=${t`Switched on`}
        initial=${now.applying.includes(rule?.id)} />
      <${Field} name="until" type="datetime-local" min=${now.at} label=${t`Switch off by itself at`}
        hint=${t`Leave it empty to switch it off by hand.`} />
      <div class="pair">
        ${code("enable", t`Dial this to switch it on`)}
        ${code("disable", t`Dial this to switch it off`)}
      </div>
    </${Form}>`;
}
