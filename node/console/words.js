// Words in the reader's language.
//
// English sentences are the keys: t`Ring ${who}` looks up "Ring {0}" in words/LANGUAGE.json. An
// entry can have plural forms, which the first number chooses: { "one": "…", "other": "…" }.
// `messages` there translates the node's sentences, by the codes in the node's messages.json.

/** The languages, by their own names. To add one, add its file to words/. */
export const LANGUAGES = { en: "English", de: "Deutsch" };

const wanted = [localStorage.getItem("language"), ...navigator.languages];
export const language =
  wanted.map((one) => one?.slice(0, 2)).find((one) => one in LANGUAGES) ?? "en";
/** The reader's own region decides how times and lists look. */
export const locale = navigator.languages.find((one) => one.startsWith(language)) ?? language;

const { words, messages } = await (await fetch(`/console/words/${language}.json`)).json();
const plural = new Intl.PluralRules(language);

/** The node replaces each key with this hash, in compact.rs. @param {string} text */
export function keyOf(text) {
  let sum = 0x811c9dc5;
  for (const one of JSON.stringify(text)) sum = Math.imul(sum ^ one.codePointAt(0), 0x01000193);
  return (sum >>> 0).toString(36).padStart(6, "0").slice(-6);
}

/** Translates a text without values, such as a label of the schema. @returns {string} */
export const translated = (text = "") => words[keyOf(text)] ?? text;

/** @param {string} text @param {unknown[]} values */
const filled = (text, values) => text.replace(/\{(\d+)\}/g, (_, place) => `${values[place]}`);

/** @param {TemplateStringsArray} parts @param {unknown[]} values @returns {string} */
export function t(parts, ...values) {
  const key = parts.reduce((text, part, place) => `${text}{${place - 1}}${part}`);
  const entry = words[keyOf(key.replace(/\s+/g, " "))] ?? key.replace(/\s+/g, " ");
  if (typeof entry === "string") return filled(entry, values);
  const count = values.find((value) => typeof value === "number") ?? 0;
  return filled(entry[plural.select(count)] ?? entry.other, values);
}

/** How many of the node's sentences are remembered: those of several full responses. */
const SENTENCES_MAX = 10_000;

/** By their English texts, the oldest first. @type {Map<string, NodeMessage>} */
const sentences = new Map();

/** Takes the `messages` of a response. @param {Record<string, NodeMessage>} [all] */
export function learn(all = {}) {
  for (const [text, message] of Object.entries(all)) {
    sentences.delete(text);
    sentences.set(text, message);
    if (sentences.size > SENTENCES_MAX) sentences.delete(sentences.keys().next().value);
  }
}

/** @type {typeof import("./jargon.js").withoutJargon | undefined} */
let reword;

/** Sets what replaces the sentences that are not for the reader. @param {typeof reword} rule */
export const rewordWith = (rule) => void (reword = rule);

/** Translates a sentence of the node, and its arguments. @param {string} text @returns {string} */
export function told(text) {
  if (text.includes("\n")) return text.split("\n").map(told).join("\n");
  const message = sentences.get(text);
  const own = message && messages[keyOf(message.code)];
  const { arguments: values = [], literals = [] } = message ?? {};
  const shown = values.map((value, place) => (literals.includes(place) ? value : told(value)));
  const reworded = reword?.(text, message);
  if (reworded) return reworded(shown[0]);
  if (own) return filled(own, shown);
  return values.reduce((all, value, place) => all.replace(value, () => shown[place]), text);
}

/** @param {string} text */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** Whether its translation begins with a literal. @param {string} text @returns {boolean} */
function beginsWithValue(text) {
  const message = sentences.get(text);
  const hole = message && /^\{(\d+)\}/.exec(messages[keyOf(message.code)] ?? "");
  if (!hole) return false;
  const place = Number(hole[1]);
  return message.literals?.includes(place) || beginsWithValue(message.arguments[place]);
}

/** Like `told`, with a capital. What people have typed stays as it is. @param {string} text */
export const stated = (text) => (beginsWithValue(text) ? told(text) : capital(told(text)));

/** Compares names as a phone book does. */
export const { compare } = new Intl.Collator(locale, { numeric: true });

const lists = new Intl.ListFormat(locale, { type: "conjunction" });
/** @param {string[]} names */
export const list = (names) => lists.format(names);
