// The documents of the account, whole.
import { ask } from "./api.js";
import { below } from "./session.js";
import { oncePerAnswer, refresh, useData } from "./store.js";
import { compare } from "./words.js";

/** @param {Doc} one @param {Doc} other */
export const byName = (one, other) => compare(one.name ?? "", other.name ?? "");

const sorted = oncePerAnswer((/** @type {Doc[]} */ all) => all.toSorted(byName));

/** Sorted by name. @param {string} collection @returns {Doc[] | undefined} */
export const useDocuments = (collection) =>
  sorted(useData(below(`${collection}?paginate=false&full_docs=true`), 60));

/** @param {string} collection @param {string} id */
export const pathOf = (collection, id) => below(`${collection}/${encodeURIComponent(id)}`);

/** Reads a collection again, and what the node computes from it. @param {string} collection */
export const reread = (collection) => refresh(new RegExp(`/(${collection}|hours|people)`));

/**
 * Changes some fields of a document, or creates one if there is no ID.
 * @param {string} collection @param {string | undefined} id @param {object} fields
 * @returns {Promise<Doc>}
 */
export async function save(collection, id, fields) {
  const saved = await (id
    ? ask("PATCH", pathOf(collection, id), fields)
    : ask("PUT", below(collection), fields));
  await reread(collection);
  return saved;
}

/** @param {string} collection @param {string} id */
export async function remove(collection, id) {
  await ask("DELETE", pathOf(collection, id));
  await reread(collection);
}

/**
 * Gives a number a callflow of one step, unless it has one.
 * @param {string} number @param {string} name @param {Step} flow
 */
export async function ensureCallflow(number, name, flow) {
  const all = await ask("GET", below("callflows?paginate=false"));
  if (all.some((/** @type {Doc} */ one) => one.numbers?.includes(number))) return;
  const featurecode = number.startsWith("*") ? { name: flow.module, number } : undefined;
  await save("callflows", undefined, { name, numbers: [number], flow, featurecode });
}

/** What people have typed with commas between. @param {string} text */
export const entriesIn = (text) =>
  text
    .split(/[,;]/)
    .map((one) => one.trim())
    .filter(Boolean);
