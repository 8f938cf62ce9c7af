// The form of night service: a time rule that people switch on and off.
import { ask, Refusal } from "../api.js";
import { save, useDocuments } from "../documents.js";
import { useApplying } from "../hours.js";
import { usePeople } from "../lists.js";
import { PeopleFields } from "../parts/choices.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { below } from "../session.js";
import { clock, day, fromGregorian } from "../times.js";
import { html, useRef, useState } from "../ui.js";
import { t } from "../words.js";

/** The star codes that a new one gets, unless they are taken. */
const CODES = { enable: "*80", disable: "*81", toggle: "" };

/** Such as 06:00. @param {number} [seconds] After midnight. */
const timeText = (seconds) =>
  seconds === undefined ? "" : new Date(seconds * 1000).toISOString().slice(11, 16);

/** The callflows that switch a rule. @param {Doc[]} callflows @param {string} id */
export const switchesOf = (callflows, id) =>
  callflows.filter(({ flow }) => flow?.data?.action && flow.data.rules?.includes(id));

/** @param {Doc} rule */
export function nightState({ enabled_until }) {
  const [date, time] = [day, clock].map((text) => text(fromGregorian(enabled_until ?? 0)));
  return enabled_until ? t`On until ${date}, ${time}` : t`On`;
}

/** @param {FormProperties} properties */
export function NightForm({ document: rule, saved, beside }) {
  const [callflows, now, id] = [useDocuments("callflows"), useApplying(), useRef(rule?.id)];
  const [people, [isLimited, setLimited]] = [usePeople(), useState(Boolean(rule?.allowed_users))];
  if (!callflows || !now || !people) return html`<${Waiting} />`;
  const switchOf = (/** @type {string} */ action) =>
    switchesOf(callflows, id.current).find(({ flow }) => flow.data.action === action);
  const saveCode = async (/** @type {string} */ action, code = "", name = "") => {
    if (!code || switchOf(action)?.numbers[0] === code) return;
    const flow = { module: "temporal_route", data: { action, rules: [id.current] } };
    const featurecode = { name: `temporal_route[${action}]`, number: code };
    const callflow = { numbers: [code], featurecode, ...(!switchOf(action) && { name, flow }) };
    await save("callflows", switchOf(action)?.id, callflow).catch(({ message, status }) => {
      throw new Refusal(message, status, { [action]: message });
    });
  };
  const fields = (/** @type {Doc} */ { name, enabled, until, ...rest }) => ({
    name,
    cycle: "date",
    state: { enabled, until },
    reset_time: rest.reset_time ? Date.parse(`1970-01-01T${rest.reset_time}Z`) / 1000 : null,
    allowed_users: isLimited ? people.map((one) => one.id).filter((one) => rest[one]) : null,
  });
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ { state, ...changes }) => {
    const { name, enabled, until, ...rest } = values;
    if (state) {
      const end =
        enabled && until ? (await ask("GET", below(`hours?at=${until}`))).timestamp : null;
      Object.assign(changes, { enabled, enabled_until: end });
    }
    const written = await save("temporal_rules", id.current, changes);
    id.current = written.id;
    for (const action of Object.keys(CODES)) await saveCode(action, rest[action].trim(), name);
    saved(written);
  };
  const code = (/** @type {string} */ action, /** @type {string} */ label) => {
    const isFree = !rule && callflows.every(({ numbers }) => !numbers?.includes(CODES[action]));
    const present = switchOf(action)?.numbers[0];
    return html`<${Field} name=${action} label=${label} pattern=${"[*#\\d]+"}
      required=${Boolean(present)} initial=${present ?? (isFree ? CODES[action] : "")} />`;
  };
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!rule}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${rule?.name ?? t`Night service`} required
        first=${!rule} />
      <${Field} name="enabled" type="checkbox" label=${t`Switched on`}
        initial=${now.applying.includes(rule?.id)} />
      <${Field} name="until" type="datetime-local" min=${now.at} label=${t`Switch off by itself at`}
        hint=${t`Only this once.`} />
      <${Field} name="reset_time" type="time" label=${t`Otherwise, switch off every day at`}
        initial=${timeText(rule?.reset_time)} hint=${t`Leave it empty to switch it off by hand.`} />
      <div class="pair">
        ${code("enable", t`Dial this to switch it on`)}
        ${code("disable", t`Dial this to switch it off`)}
      </div>
      ${code("toggle", t`Dial this to toggle it`)}
      <p class="hint">${t`With these codes, it can also be a BLF key on the Phones page.`}</p>
      <${Field} name="is_limited" type="checkbox" label=${t`Only some people may switch it`}
        initial=${isLimited} onChange=${() => setLimited(!isLimited)} />
      ${
        isLimited &&
        html`<${PeopleFields} legend=${t`Who may switch it`} people=${people}
          chosen=${rule?.allowed_users ?? []} />`
      }
    </${Form}>`;
}
