// The form of opening hours.
import { ask, Refusal } from "../api.js";
import { pathOf, save } from "../documents.js";
import { DAY_S, WEEKDAYS, dayName, periodsText, readPeriods, rulesOf, weekOf } from "../hours.js";
import { Field, Form } from "../parts/form.js";
import { below } from "../session.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

const WORKDAYS = 5;
const USUAL = WEEKDAYS.map((_, day) => (day < WORKDAYS ? [[9 * 3600, 17 * 3600]] : []));

/**
 * New rules replace the old ones in one change of their set, so no call meets half a week.
 * @param {Times | undefined} times @param {string} name @param {Week} week
 */
async function saveWeek(times, name, week) {
  const rules = rulesOf(week);
  if (times?.collection === "temporal_rules") {
    if (rules.length === 1) return save("temporal_rules", times.id, { name, ...rules[0] });
    throw new Error(t`Another application created this rule, and it has room for one period
        only. Add new opening hours for more.`);
  }
  const create = (/** @type {object} */ rule) =>
    ask("PUT", below("temporal_rules"), { name, ...rule });
  const ids = (await Promise.all(rules.map(create))).map(({ id }) => id);
  const set = await save("temporal_rules_sets", times?.id, { name, temporal_rules: ids });
  // Another program may use a rule that has a name of its own.
  const old = (times?.members ?? []).filter((rule) => rule.name === times.name);
  // The node refuses to delete a rule that something else uses.
  await Promise.allSettled(old.map(({ id }) => ask("DELETE", pathOf("temporal_rules", id))));
  return set;
}

/** The rules that are named after their set keep following it. @param {Times} times */
async function rename(times, /** @type {string} */ name) {
  const renamed = await save(times.collection, times.id, { name });
  const own = times.members.filter((rule) => rule.name === times.name && rule.id !== times.id);
  await Promise.all(own.map((rule) => save("temporal_rules", rule.id, { name })));
  return renamed;
}

/** @param {{ periods: number[][] }} properties */
function Bar({ periods }) {
  const percent = (/** @type {number} */ seconds) => `${(100 * seconds) / DAY_S}%`;
  const part = (/** @type {number[]} */ [from, until]) => {
    const width = percent((until > from ? until : DAY_S) - from);
    return html`<i style=${{ left: percent(from), width }} />`;
  };
  return html`<div class="day-bar" aria-hidden="true">${periods.map(part)}</div>`;
}

/** @param {FormProperties & { document?: Times }} properties */
export function WeekForm({ document: times, saved, beside }) {
  const [texts, setTexts] = useState((times ? weekOf(times.members) : USUAL).map(periodsText));
  const fields = (/** @type {{ name: string }} */ { name }) => ({ name, texts });
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ changes) => {
    const name = changes.name ?? times?.name ?? values.name;
    if (times && !changes.texts) return saved(changes.name ? await rename(times, name) : times);
    const week = texts.map(readPeriods);
    const wrong = WEEKDAYS.filter((_, day) => !week[day]);
    const why = [
      t`Write it like 9:00-12:30, 13:30-17:00.`,
      t`Use 13:00 for 1 PM, and 01:00 for 1 AM.`,
    ].join(" ");
    if (wrong.length) throw new Refusal(why, 400, Object.fromEntries(wrong.map((at) => [at, why])));
    saved(await saveWeek(times, name, week));
  };
  const copy = () => setTexts(texts.map((text, day) => (day < WORKDAYS ? texts[0] : text)));
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!times}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${times?.name ?? t`Open`} required
        first=${!times} />
      <p class="hint">${t`For a lunch break, write two periods: 9:00-12:30, 13:30-17:00.`}</p>
      <div class="week">
        ${WEEKDAYS.map(
          (name, day) => html`
          <${Field} name=${name} label=${dayName(day, "long")} value=${texts[day]}
            placeholder=${t`closed`} autocomplete="off"
            onInput=${(event) => setTexts(texts.with(day, event.target.value))} />
          <${Bar} periods=${readPeriods(texts[day]) ?? []} />`,
        )}
      </div>
      <div class="buttons">
        <button type="button" onClick=${copy}>${t`Copy Monday to all workdays`}</button>
      </div>
    </${Form}>`;
}
