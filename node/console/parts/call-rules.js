// A person's call rules: in words, and as a form for admins and for the person.
import { entriesIn, save } from "../documents.js";
import { formatNumber } from "../phone-numbers.js";
import { html, useState } from "../ui.js";
import { list, t } from "../words.js";
import { Field, Form } from "./form.js";

/** Where a document has each rule. @type {Record<string, string>} */
const PATHS = {
  always: "call_forward",
  busy: "call_forward.busy",
  no_answer: "call_forward.no_answer",
  unreachable: "call_failover",
};

/** @param {Doc} party @param {string} when @returns {Doc} */
const ruleOf = (party, when) => PATHS[when].split(".").reduce((at, name) => at[name] ?? {}, party);

/** @param {Doc} rule */
const isOn = (rule) => Boolean(rule.enabled && rule.number);

/** @param {Doc} rule @returns {string[]} */
const exceptionsOf = ({ exceptions }) => (Array.isArray(exceptions) ? exceptions : []);

/** Such as "to 102 when busy". @param {string} when @param {Doc} rule */
export function phraseOf(when, { number, after_seconds: seconds, failover, substitute }) {
  const to = formatNumber(number);
  if (when === "busy") return t`to ${to} when busy`;
  if (when === "no_answer")
    return seconds ? t`to ${to} after ${seconds} s` : t`to ${to} when unanswered`;
  if (when === "unreachable" || failover) return t`to ${to} when unreachable`;
  return substitute === false ? t`to ${to} as well` : t`straight to ${to}`;
}

/** Adds who still gets through. @param {string} text @param {Doc} rule */
export function withExceptions(text, rule) {
  const numbers = exceptionsOf(rule).map(formatNumber);
  const all = rule.outside_calls_only ? [t`colleagues`, ...numbers] : numbers;
  return all.length ? t`${text}, except for calls from ${list(all)}` : text;
}

/** The rules for missed calls. @param {Doc[]} levels Whose settings apply, the nearest first. */
export const missedRulesOf = (levels) =>
  ["busy", "no_answer", "unreachable"].flatMap((when) => {
    const rule = levels.map((one) => ruleOf(one, when)).find(isOn);
    return rule ? phraseOf(when, rule) : [];
  });

/** A phrase for each rule that a call can meet. @param {Doc} user @returns {string[]} */
function rulesOf(user) {
  const [always, others] = [ruleOf(user, "always"), missedRulesOf([user])];
  if (!isOn(always)) return others;
  const { outside_calls_only, failover, substitute } = always;
  const mayRing =
    outside_calls_only || exceptionsOf(always).length || failover || substitute === false;
  return [withExceptions(phraseOf("always", always), always), ...(mayRing ? others : [])];
}

/** @param {Doc} user */
export function summaryOf(user) {
  const rules = rulesOf(user);
  return rules.length ? t`Calls go ${rules.join("; ")}.` : t`Calls are not forwarded.`;
}

/** What the form of a rule shows. @param {Doc} rule @returns {Doc} */
function valuesOf(rule) {
  const [{ number = "", outside_calls_only }, all] = [rule, exceptionsOf(rule)];
  const through = outside_calls_only ? "colleagues" : all.includes(number) ? "target" : "";
  return {
    enabled: Boolean(rule.enabled),
    number,
    require_keypress: rule.require_keypress !== false,
    after_seconds: `${rule.after_seconds ?? ""}`,
    direct_calls_only: Boolean(rule.direct_calls_only),
    phones: rule.failover ? "first" : rule.substitute === false ? "too" : "",
    through,
    exceptions: all.filter((one) => through !== "target" || one !== number).join(", "),
  };
}

/** The reverse. @param {Doc} values @returns {Doc} */
function fieldsOf({ number, after_seconds, phones, through, exceptions, ...flags }) {
  return {
    ...flags,
    number: number.trim(),
    after_seconds: Number(after_seconds) || null,
    substitute: phones !== "too",
    failover: phones === "first",
    outside_calls_only: through === "colleagues",
    exceptions: entriesIn(through === "target" ? `${number},${exceptions}` : exceptions),
  };
}

/**
 * Only what was edited, so that it undoes no star code that was dialed meanwhile.
 * @param {Doc} user @param {string} when @param {Doc} form @returns {Doc | undefined}
 */
function changeOf(user, when, form) {
  const shown = valuesOf(ruleOf(user, when));
  const typed = Object.keys(shown).map((it) => [it, form[`${PATHS[when]}.${it}`] ?? shown[it]]);
  const [before, after] = [shown, Object.fromEntries(typed)].map(fieldsOf);
  if (after.enabled && !after.number) throw new Error(t`Enter the number to forward to.`);
  const edited = Object.entries(after).filter(([name, value]) => `${value}` !== `${before[name]}`);
  return edited.length ? Object.fromEntries(edited) : undefined;
}

/** @param {{ user: Doc, done?: () => void }} properties */
export function CallRules({ user, done }) {
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) => {
    const [always, busy, no_answer, call_failover] = Object.keys(PATHS).map((when) =>
      changeOf(user, when, changes),
    );
    // Kazoo's lists take a forward without `enabled` for one that is on.
    const enabled = user.call_forward ? undefined : false;
    const call_forward = (always ?? busy ?? no_answer) && { enabled, ...always, busy, no_answer };
    await save("users", user.id, { call_forward, call_failover });
    done?.();
  };
  const rules = [
    ["always", t`Forward all calls`, t`Forward all calls to`],
    ["busy", t`Forward when busy`, t`When busy, forward to`],
    ["no_answer", t`Forward when unanswered`, t`When unanswered, forward to`],
    ["unreachable", t`Forward when unreachable`, t`When unreachable, forward to`],
  ];
  return html`
    <${Form} submit=${submit} button=${t`Save the rules`}>
      ${rules.map(
        ([when, label, target]) => html`
        <${Rule} when=${when} label=${label} target=${target}
          values=${valuesOf(ruleOf(user, when))} />`,
      )}
    </${Form}>`;
}

/** @param {{ when: string, label: string, target: string, values: Doc }} properties */
function Rule({ when, label, target, values }) {
  const [isOpen, setOpen] = useState(values.enabled);
  /** @type {(name: string, label: string, rest: object) => View} */
  const field = (name, text, rest) => html`
    <${Field} name="${PATHS[when]}.${name}" label=${text} initial=${values[name]} ...${rest} />`;
  const phones = [
    ["", t`Stay silent`],
    ["too", t`Ring too`],
    // Kazoo 4's way to forward when unreachable.
    ...(values.phones === "first" ? [["first", t`Ring instead, unless they are offline`]] : []),
  ];
  const through = [
    ["", t`No colleague`],
    ["target", t`That colleague (secretary)`],
    ["colleagues", t`All colleagues`],
  ];
  const onChange = (/** @type {Changed} */ event) => setOpen(event.target.checked);
  const box = { type: "checkbox" };
  const seconds = { type: "number", min: 1, placeholder: t`Default` };
  const exceptions = () => [
    field("through", t`Who still gets through`, {
      options: through,
      hint: t`They can also put callers through.`,
    }),
    field("exceptions", t`Other numbers that get through`, { hint: t`Separate them with commas.` }),
    field("direct_calls_only", t`Except calls to ring groups and queues`, box),
  ];
  const settings = () => html`
    ${field("number", target, { type: "tel", autocomplete: "off" })}
    ${when === "no_answer" && field("after_seconds", t`After (seconds)`, seconds)}
    ${when === "always" && [field("phones", t`Own phones`, { options: phones }), ...exceptions()]}
    ${field("require_keypress", t`On a phone outside, press 1 to take the call.`, box)}`;
  return html`
    <fieldset class="call-rule" aria-label=${label}>
      ${field("enabled", label, { ...box, onChange })} ${isOpen && settings()}
    </fieldset>`;
}
