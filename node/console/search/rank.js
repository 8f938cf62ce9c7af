// Orders entries by how well they match what was typed, word by word.
import { plain, wordsIn } from "../parts/listing.js";

/** What a word is worth in an entry's name, in another term for it, and in its hint. */
const [NAME, TERM, HINT] = [4, 3.5, 2];

/** Words without their endings. @param {string} text */
const stems = (text) =>
  (plain(text.replaceAll("ß", "ss")).match(/[\p{L}\d*#]+/gu) ?? []).map((word) =>
    word.replace(/(?<=\p{L}{3})(ings?|ungen|ung|ed|en|es|e|(?<!s)s)$/u, ""),
  );

/** @param {string} text @param {number} worth */
function phraseOf(text, worth) {
  const words = stems(text);
  return { text, worth, words, joined: stems(text.replace(/[\s-]/g, "")).join("") };
}

/** @typedef {ReturnType<typeof phraseOf>} Phrase */

/** @type {WeakMap<Findable, Phrase[]>} */
const known = new WeakMap();

/** @param {Findable} entry */
function phrasesOf(entry) {
  const { name, terms = [], hint } = entry;
  const all = known.get(entry) ?? [
    phraseOf(name, NAME),
    ...terms.map((term) => phraseOf(term, TERM)),
    phraseOf(hint, HINT),
  ];
  known.set(entry, all);
  return all;
}

/** From 0 to 1. German compounds and phone numbers also match inside. */
function fit(/** @type {string} */ word, /** @type {Phrase} */ { words, joined }) {
  if (words.includes(word) || joined === word) return 1;
  // The word may be typed up to the middle of its ending.
  const begins = (/** @type {string} */ own) =>
    own.startsWith(word) ||
    (word.startsWith(own) && /^(in?|un?|unge?)$/.test(word.slice(own.length)));
  if (words.some(begins)) return 0.75;
  if ((word.length > 3 || /^\d+$/.test(word)) && joined.includes(word)) return 0.6;
  return words.some((own) => own.length > Math.max(4, word.length / 2) && word.includes(own))
    ? 0.4
    : 0;
}

/**
 * The best first, each with the term that it was found by. An entry needs half of the words.
 * @template {Findable} T @param {T[]} all @param {string} typed
 * @returns {{ entry: T, term?: string }[]}
 */
export function rank(all, typed) {
  const words = stems(wordsIn(typed).join(" "));
  if (!words.length) return all.map((entry) => ({ entry }));
  const fits = all.map((entry) =>
    words.map((word) => Math.max(...phrasesOf(entry).map((one) => one.worth * fit(word, one)))),
  );
  // A rare word says more than "call" does, and a long one more than "my".
  const weights = words.map(
    (word, at) => (word.length > 2 ? 1 : 0.3) / Math.log(4 + fits.filter((own) => own[at]).length),
  );
  const sum = (/** @type {number[]} */ some) => some.reduce((total, one) => total + one, 0);
  const found = all.flatMap((entry, place) => {
    if (fits[place].filter(Boolean).length < words.length / 2) return [];
    const share = (/** @type {Phrase} */ one) =>
      (one.worth * sum(words.map((word) => fit(word, one)))) /
      Math.max(words.length, one.words.length);
    const [best] = phrasesOf(entry).toSorted((one, other) => share(other) - share(one));
    const matched = sum(fits[place].map((one, at) => one && (one + NAME) * weights[at]));
    const score = matched / sum(weights) + share(best) / 3 + (entry.weight ?? 0);
    return { entry, score, term: best.worth === TERM ? best.text : undefined };
  });
  return found.sort((one, other) => other.score - one.score);
}
