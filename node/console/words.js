// Words in the reader's language.
//
// English sentences are the keys: t`Ring ${who}` looks up "Ring {0}" in words/LANGUAGE.json. An
// entry can have plural forms, which the first number chooses: { "one": "…", "other": "…" }.
// `fromNode` there translates the sentences of notices, stories and errors.

/** The languages, by their own names. To add one, add its file to words/. */
export const LANGUAGES = { en: "English", de: "Deutsch" };

const wanted = [localStorage.getItem("language"), ...navigator.languages];
export const language =
  wanted.map((one) => one?.slice(0, 2)).find((one) => one in LANGUAGES) ?? "en";
/** The reader's own region decides how times and lists look. */
export const locale = navigator.languages.find((one) => one.startsWith(language)) ?? language;

const { words, fromNode } = await (await fetch(`/console/words/${language}.json`)).json();
const plural = new Intl.PluralRules(language);

/** @param {string} text @param {unknown[]} values */
const filled = (text, values) => text.replace(/\{(\d+)\}/g, (_, place) => `${values[place]}`);

/** @param {TemplateStringsArray} parts @param {unknown[]} values @returns {string} */
export function t(parts, ...values) {
  const key = parts.reduce((text, part, place) => `${text}{${place - 1}}${part}`);
  const entry = words[key.replace(/\s+/g, " ")] ?? key.replace(/\s+/g, " ");
  if (typeof entry === "string") return filled(entry, values);
  const count = values.find((value) => typeof value === "number") ?? 0;
  return filled(entry[plural.select(count)] ?? entry.other, values);
}

/** The longest come first: "{0} calls {1}" fits many sentences. */
const patterns = Object.entries(fromNode)
  .sort(([one], [other]) => other.length - one.length)
  .map(([english, own]) => {
    const escaped = english.replace(/[.*+?^$()|[\]\\]|\{(?!\d+\})/g, "\\$&");
    return { pattern: new RegExp(`^${escaped.replace(/\{\d+\}/g, "(.+?)")}\\.?$`, "i"), own };
  });

/**
 * Translates a sentence that the node has written in English, and the parts in it.
 * @param {string} text @returns {string}
 */
export function told(text) {
  if (text.includes("\n")) return text.split("\n").map(told).join("\n");
  for (const { pattern, own } of patterns) {
    const parts = pattern.exec(text)?.slice(1);
    if (parts) return filled(own, parts.map(told));
  }
  return text;
}

/** @param {string} text */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

const lists = new Intl.ListFormat(locale, { type: "conjunction" });
/** @param {string[]} names */
export const list = (names) => lists.format(names);
