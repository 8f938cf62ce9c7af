// The fields of any object that has a schema.
import { recordingFor, recordingOf } from "../forms/recording.js";
import { Problems } from "../parts/form.js";
import { Icon } from "../parts/icon.js";
import { html, useContext, useMemo, useState } from "../ui.js";
import { t, translated } from "../words.js";
import { choicesOf, prose } from "./all.js";
import { Input } from "./inputs.js";
import { MODULE, helpOf, settingsOf } from "./read.js";

/**
 * `path` is the name of the schema, and then the keys that lead to the value.
 * @typedef {{ schema: Schema, value: any, change: (value: any) => void, path: string[],
 *   label: string, isRequired?: boolean }} Setting
 */

let lastId = 0;

/** @param {unknown} value */
const typeOf = (value) => (Array.isArray(value) ? "array" : typeof value);

/** @param {Schema} schema */
const isGroup = ({ type }) => type === "object" || type === "array";

/** Of several types, that of the value, or else the first. @param {Schema} schema */
function resolved({ anyOf = [], ...schema }, /** @type {unknown} */ value) {
  return { ...schema, ...(anyOf.find(({ type }) => type === typeOf(value)) ?? anyOf[0]) };
}

/** Undefined if no entry has a value. @param {any[][]} entries */
function objectOf(entries) {
  const kept = entries.filter(([, value]) => value !== undefined);
  return kept.length ? Object.fromEntries(kept) : undefined;
}

/** The kind of a reference can be another field of `value`. @returns {Reference | undefined} */
function target(
  /** @type {Reference | undefined} */ link,
  /** @type {Schema} */ schema,
  /** @type {Doc | undefined} */ value,
) {
  const name = link?.type_from;
  return name ? { types: [value?.[name] ?? schema.properties?.[name].default] } : link;
}

/** @param {Omit<Setting, "label">} setting @returns {View} */
export function Fields({ schema, value, change, path }) {
  const all = settingsOf(schema);
  /** @param {string} name @param {unknown} next */
  const set = (name, next) => {
    // The ID of a person is not that of a phone.
    const stale = all.filter(([, field]) => field["x-refers-to"]?.type_from === name);
    const { type, minLength } = schema.properties?.[name] ?? {};
    // Such as a last name, which must be there but can be empty.
    if (schema.required?.includes(name) && type === "string" && !minLength) next ??= "";
    const entries = Object.entries({ ...value, [name]: next });
    change(objectOf(entries.filter(([own]) => stale.every(([other]) => other !== own))));
  };
  // A document has many sections, which come last. A step inherits nothing, so its flags are off.
  const sorted = path[0].startsWith(MODULE)
    ? all.map(
        ([name, one]) =>
          /** @type {const} */ ([name, one.type === "boolean" ? { default: false, ...one } : one]),
      )
    : all.toSorted(([, one], [, other]) => +isGroup(one) - +isGroup(other));
  return html`
    <div class="settings">
      ${sorted.map(
        ([name, field]) => html`
        <${Setting} key=${name} value=${value?.[name]} path=${[...path, name]}
          schema=${{ ...field, "x-refers-to": target(field["x-refers-to"], schema, value) }}
          label=${translated(field.title)} isRequired=${schema.required?.includes(name)}
          change=${(/** @type {unknown} */ next) => set(name, next)} />`,
      )}
    </div>`;
}

/** @param {Setting & { isEntry?: boolean }} given @returns {View} */
function Setting({ isEntry, ...given }) {
  const { path, label, isRequired } = given;
  const [schema, name] = [resolved(given.schema, given.value), path.slice(1).join(".")];
  const [id, problems] = [useMemo(() => `setting-${++lastId}`, []), useContext(Problems)];
  const [problem, help] = [problems[name], prose(helpOf(schema))];
  const note =
    (problem || help) &&
    html`<small id="${id}-note" class=${problem ? "wrong" : ""}>${problem || help}</small>`;
  if (!isGroup(schema)) {
    const described = { "aria-describedby": note ? `${id}-note` : undefined };
    const attributes = { id, name, "aria-invalid": Boolean(problem), ...described };
    return html`
      <div class=${isEntry ? "field" : "field setting"} data-setting=${path.join(":")}>
        <label for=${id} class=${isEntry ? "unseen" : ""}>${label}</label>
        <${Input} ...${{ ...given, schema, attributes }} />${note}
      </div>`;
  }
  const value = typeOf(given.value) === schema.type ? (given.value ?? undefined) : undefined;
  const Several = schema.items?.enum ? Words : schema.items ? Items : Entries;
  const Parts = name === "call_recording" ? Recording : Fields;
  const fields = html`
    <fieldset name=${name} aria-label=${label}>
      ${note}<${settingsOf(schema).length ? Parts : Several} ...${{ ...given, schema, value }} />
    </fieldset>`;
  if (isEntry) return fields;
  const isWrong = Object.keys(problems).some((one) => `${one}.`.startsWith(`${name}.`));
  return html`
    <${Group} label=${label} path=${path} opens=${isRequired || isWrong}
      isSet=${Object.keys(value ?? {}).length > 0}>${fields}</${Group}>`;
}

/**
 * Draws its content once it has been opened, because pickers read whole collections.
 * @param {{ label: string, path: string[], opens?: boolean, isSet?: boolean, kind?: string,
 *   children: View }} properties
 */
export function Group({ label, path, opens, isSet, kind = "group", children }) {
  const [hasOpened, setOpened] = useState(false);
  const isDrawn = Boolean(opens || hasOpened);
  return html`
    <details class=${kind} data-setting=${path.join(":")} open=${isDrawn}
      onToggle=${() => setOpened(true)}>
      <summary><span>${label}</span>${isSet && html`<small>${t`Configured`}</small>`}</summary>
      ${isDrawn && children}
    </details>`;
}

/** One choice, with all rules behind it. @param {Setting} setting @returns {View} */
function Recording(setting) {
  const { value, change, path } = setting;
  const { choice, options } = recordingOf(value);
  const id = useMemo(() => `setting-${++lastId}`, []);
  const chosen = (/** @type {Changed} */ { target }) => change(recordingFor(target.value, value));
  return html`
    <div class="settings">
      <div class="field setting">
        <label for=${id}>${t`Calls to record`}</label>
        <select id=${id} value=${choice} onChange=${chosen}>
          ${options.map(([own, text]) => html`<option value=${own}>${text}</option>`)}
        </select>
      </div>
      <${Group} label=${t`Exceptions`} path=${path}><${Fields} ...${setting} /></${Group}>
    </div>`;
}

/** Some of a few words, such as weekdays. Choosing none differs from the default. */
function Words(/** @type {Setting} */ { schema, value, change }) {
  /** @type {string[]} */
  const chosen = value ?? [];
  const known = choicesOf(schema);
  const foreign = chosen.filter((one) => known.every(([own]) => own !== one));
  const button = (/** @type {string[]} */ [own, text = own]) => {
    const next = chosen.includes(own) ? chosen.filter((one) => one !== own) : [...chosen, own];
    return html`<button type="button" aria-pressed=${chosen.includes(own)}
      onClick=${() => change(next)}>${text}</button>`;
  };
  return html`
    <div class="buttons chips">
      <button type="button" aria-pressed=${!value} onClick=${() => change(value ? undefined : [])}>
        ${t`Default`}
      </button>
      ${[...known, ...foreign.map((one) => [one])].map(button)}
    </div>`;
}

/** The schema of what a list or map holds. @param {Schema} schema @returns {Schema} */
const entryOf = ({ items, additionalProperties, ...outer }) => ({
  "x-refers-to": outer["x-refers-to"],
  "x-unit": outer["x-unit"],
  ...(items ?? additionalProperties ?? { type: "object" }),
});

/** What a new entry starts as. @param {Schema} schema */
function blank(schema) {
  const { type } = resolved(schema, undefined);
  return type === "object" ? {} : type === "array" ? [] : "";
}

/** @param {{ label: string, remove: () => void, raise?: unknown, children: View }} properties */
const Entry = ({ label, remove, raise, children }) => html`
  <div class="entry">
    <div>${children}</div>
    <span>
      <button type="button" class="quiet" aria-label=${t`Remove ${label}`} onClick=${remove}>
        <${Icon} name="close" size="14" />
      </button>
      <button type="button" class="quiet" aria-label=${t`Move ${label} up`} hidden=${!raise}
        onClick=${raise}><${Icon} name="up" size="14" /></button>
    </span>
  </div>`;

/** @param {{ label: string, add: () => void }} properties */
const Adding = ({ label, add }) => html`
  <button type="button" class="adding" aria-label=${t`Add to ${label}`} onClick=${add}>
    <${Icon} name="plus" size="14" />${t`Add`}
  </button>`;

/** A list. @param {Setting} setting */
function Items({ schema, value = [], change, path, label }) {
  const own = entryOf(schema);
  const item = (/** @type {unknown} */ one, /** @type {number} */ place) => html`
    <${Entry} label="${label} ${place + 1}" remove=${() => change(value.toSpliced(place, 1))}
      raise=${place > 0 && (() => change(value.toSpliced(place - 1, 2, one, value[place - 1])))}>
      <${Setting} schema=${own} value=${one} path=${[...path, place]} isEntry isRequired
        label="${label} ${place + 1}"
        change=${(next = blank(own)) => change(value.with(place, next))} />
    </${Entry}>`;
  return html`
    ${value.map(item)}<${Adding} label=${label} add=${() => change([...value, blank(own)])} />`;
}

/** A map, or without `additionalProperties` a set of keys. @param {Setting} setting */
function Entries({ schema, value, change, path, label, isRequired }) {
  const [own, [edited, setEdited]] = [entryOf(schema), useState(undefined)];
  // An object would reorder its keys, and merge two of them, while they are typed.
  const stored = (/** @type {any[][]} */ all) => objectOf(all) ?? (isRequired ? {} : undefined);
  const isCurrent = edited && JSON.stringify(stored(edited)) === JSON.stringify(value);
  /** @type {any[][]} */
  const rows = isCurrent ? edited : Object.entries(value ?? {});
  const set = (/** @type {any[][]} */ next) => {
    setEdited(next);
    change(stored(next));
  };
  const row = (/** @type {any[]} */ [key, one], /** @type {number} */ place) => {
    const name = `${label} ${place + 1}`;
    const link = target(schema["x-keys-refer-to"], own, one);
    const isTwice = rows.slice(0, place).some(([other]) => key && other === key);
    return html`
      <${Entry} label=${name} remove=${() => set(rows.toSpliced(place, 1))}>
        <${Input} schema=${{ "x-choices": schema["x-choices"], "x-refers-to": link }} value=${key}
          attributes=${{ id: [...path, place].join("-"), "aria-label": name, required: true }}
          change=${(next = "") => set(rows.with(place, [next, one]))} isRequired />
        ${isTwice && html`<small class="wrong">${t`This replaces the same entry above.`}</small>`}
        ${
          schema.additionalProperties &&
          html`<${Setting} schema=${own} value=${one} path=${[...path, key]} isEntry isRequired
            label=${t`Value of ${name}`}
            change=${(next = blank(own)) => set(rows.with(place, [key, next]))} />`
        }
      </${Entry}>`;
  };
  return html`
    ${rows.map(row)}<${Adding} label=${label} add=${() => set([...rows, ["", blank(own)]])} />`;
}
