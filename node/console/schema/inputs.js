// The control for one value: a picker, a choice, a number or a text.
import { titleOf } from "../documents.js";
import { LanguageNote, languages } from "../parts/speech.js";
import { account, accounts, below, session } from "../session.js";
import { useData } from "../store.js";
import { createContext, html, useContext, useState } from "../ui.js";
import { compare, t } from "../words.js";
import { choicesOf, collectionOf } from "./all.js";
import { unitOf } from "./units.js";

/** What "A tone" starts with: half a second at 440 Hz. */
const TONE = "tone_stream://%(500,0,440)";

/** Choosing it turns a picker of greetings into a field for the rest. */
export const urlOption = () => ["https://", t`Audio from a URL`];

/** The path of the account, user or device that the form around edits, if it edits one. */
export const Party = createContext(undefined);

/**
 * `change` gets undefined for no value. `attributes` go to the element.
 * @typedef {{ schema: Schema, value: any, change: (value: any) => void, isRequired?: boolean,
 *   attributes: Doc }} Input
 */

/** @param {Input} input @returns {View} */
export function Input(input) {
  const [{ schema, value, attributes }, party] = [input, useContext(Party)];
  if (party && attributes.name === "language")
    return html`<${Language} ...${input} path=${party} />`;
  const types = schema["x-refers-to"]?.types;
  if (types && !`${value}`.includes(":")) return html`<${Picker} key=${`${types}`} ...${input} />`;
  if (["integer", "number"].includes(schema.type ?? "")) return html`<${Amount} ...${input} />`;
  const options = optionsOf(schema);
  return options
    ? html`<${Choice} ...${input} options=${options} />`
    : html`<${Text} ...${input} />`;
}

/** @param {Schema} schema */
function optionsOf(schema) {
  if (schema.type === "boolean") return [true, false].map((is) => [is, is ? t`Yes` : t`No`]);
  if (schema["x-form"] === "timezone")
    return Intl.supportedValuesOf("timeZone").map((zone) => [zone, zone.replaceAll("_", " ")]);
  return (schema.enum || schema["x-choices"]?.[0].title) && choicesOf(schema);
}

/** @param {Input & { options: any[][], unknown?: string }} input */
function Choice({ schema, value, change, isRequired, attributes, options, unknown }) {
  const find = (/** @type {unknown} */ one) => options.find(([own]) => `${own}` === `${one}`);
  const usual = find(schema.default)?.[1];
  const none = usual ? t`Default (${usual})` : isRequired ? t`Choose…` : t`Default`;
  // What another client has stored stays.
  const foreign = value && !find(value) ? [[value, unknown ?? value]] : [];
  return html`
    <select ...${attributes} value=${`${value ?? ""}`} class=${(value ?? "") === "" ? "unset" : ""}
      onChange=${(/** @type {Changed} */ { target }) => change(find(target.value)?.[0])}>
      <option value="">${unknown && !isRequired ? t`None` : none}</option>
      ${[...foreign, ...options].map(([own, text]) => html`<option value=${own}>${text}</option>`)}
    </select>`;
}

/** @param {Input & { path: string }} input */
function Language(input) {
  const [isTyped, setTyped] = useState(false);
  const change = (/** @type {string} */ code) =>
    code === "?" ? setTyped(true) : input.change(code);
  const options = [...languages(input.value), ["?", t`Another code…`]];
  return html`
    <${isTyped ? Text : Choice} ...${{ ...input, change, options }} />
    <${LanguageNote} path=${input.path} language=${input.value} />`;
}

/** The accounts whose rate decks this one can be given, as far as the reader sees them. */
function lineage() {
  const tree = accounts.find(({ id }) => id === account?.id)?.tree ?? [];
  return [...tree.slice(Math.max(0, tree.indexOf(session?.account_id ?? ""))), account?.id];
}

/** @param {Input} input */
function Picker(input) {
  const { types = [], inherited } = input.schema["x-refers-to"] ?? {};
  const paths = types
    .map(collectionOf)
    .flatMap((name) =>
      inherited ? lineage().map((id) => `/v2/accounts/${id}/${name}`) : below(name),
    );
  /** @type {(Doc[] | undefined)[]} */
  const lists = paths.map((path) => useData(`${path}?paginate=false`));
  /** @type {Record<string, string | undefined>} */
  const kinds = types.length > 1 ? { device: t`Phone`, group: t`Ring group` } : {};
  const options = lists.flatMap((all = [], place) =>
    all
      .filter((one) => !one.featurecode || one.id === input.value)
      .map((one) => [one.id, [titleOf(one), kinds[types[place]]].filter(Boolean).join(" · ")])
      .toSorted(([, one], [, other]) => compare(one, other)),
  );
  if (/\btone\b/.test(input.schema.description ?? "")) options.push([TONE, t`A tone`]);
  if (/HTTP URL/.test(input.schema.description ?? "")) options.push(urlOption());
  const missing = inherited ? t`Your provider` : t`This was deleted.`;
  return html`
    <${Choice} ...${input} options=${options} unknown=${lists.every(Boolean) ? missing : "…"} />`;
}

/** @param {Input} input */
function Amount({ schema, value, change, attributes }) {
  const { type, name, show, read } = unitOf(schema["x-unit"]);
  const shown = (/** @type {any} */ one) => (isNaN(parseFloat(one)) ? "" : `${show(+one)}`);
  const range = type === "number" && { min: shown(schema.minimum), max: shown(schema.maximum) };
  const typed = (/** @type {Changed} */ { target }) =>
    change(target.value ? read(target.value) : undefined);
  // Not on input: 2.05 would lose its zero while the 5 is deleted.
  return html`
    <span class="amount">
      <input ...${{ ...attributes, ...range }} type=${type} step=${range && "any"}
        value=${shown(value)} placeholder=${shown(schema.default)} onChange=${typed} />${name}
    </span>`;
}

/** @param {Input} input */
function Text({ schema, value, change, attributes }) {
  /** @type {Doc[] | undefined} */
  const callflows = useData(
    ["any", "extension"].includes(schema["x-refers-to"]?.number ?? "") &&
      session?.role !== "user" &&
      below("callflows?paginate=false"),
  );
  const extensions = callflows?.flatMap(({ numbers = [], name }) =>
    numbers.flatMap((/** @type {string} */ one) => (/^\d+$/.test(one) ? [[one, name]] : [])),
  );
  const [offered, list] = [extensions ?? choicesOf(schema), `${attributes.id}-list`];
  const form = ["date", "time"].find((one) => one === schema["x-form"]);
  const shared = {
    ...attributes,
    value: value ?? "",
    placeholder: schema.default,
    // Without its colon, a URL or tone turns back into a picker, so not while it is typed.
    [schema["x-refers-to"]?.types ? "onChange" : "onInput"]: (/** @type {Changed} */ { target }) =>
      change(target.value || undefined),
  };
  if (schema.title === "Text") return html`<textarea rows="3" ...${shared} />`;
  return html`
    <input type=${schema["x-secret"] ? "password" : (form ?? "text")} ...${shared}
      autocomplete=${schema["x-secret"] ? "new-password" : "off"}
      list=${offered.length > 0 && list} />
    <datalist id=${list}>
      ${offered.map(([own, text]) => html`<option value=${own}>${text}</option>`)}
    </datalist>`;
}
