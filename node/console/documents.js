// The documents of the account, whole.
import { ask } from "./api.js";
import { below } from "./session.js";
import { oncePerAnswer, useData } from "./store.js";
import { useEffect, useState } from "./ui.js";
import { compare } from "./words.js";

/** @param {Doc} one @param {Doc} other */
export const byName = (one, other) => compare(one.name ?? "", other.name ?? "");

/** What people call a document. @param {Doc} document @returns {string} */
export const titleOf = ({ name, first_name, last_name = "", title, prefix, numbers, id }) =>
  first_name ? `${first_name} ${last_name}` : `${name || title || prefix || numbers?.[0] || id}`;

// Kazoo lists phone numbers as the keys of an object.
const sorted = oncePerAnswer((/** @type {Doc} */ all) =>
  all.numbers ? Object.keys(all.numbers).map((id) => ({ id })) : all.toSorted(byName),
);

/** Sorted by name. @param {string} collection @returns {Doc[] | undefined} */
export function useDocuments(collection) {
  const all = useData(below(`${collection}?paginate=false&full_docs=true`), 60);
  // Kazoo lists only the IDs of these.
  return collection === "connectivity" ? useEach(collection, all) : sorted(all);
}

/** @param {string} collection @param {string[]} [ids] @returns {Doc[] | undefined} */
function useEach(collection, ids) {
  const [known, setKnown] = useState({});
  useEffect(() => {
    const read = async (/** @type {string} */ id) => [id, await ask("GET", pathOf(collection, id))];
    // The next list tries again.
    Promise.all(ids?.map(read) ?? []).then(
      (all) => setKnown(Object.fromEntries(all)),
      () => {},
    );
  }, [ids]);
  return ids?.map((id) => known[id] ?? { id, name: "…" }).toSorted(byName);
}

/** @param {string} collection @param {string} id */
export const pathOf = (collection, id) => below(`${collection}/${encodeURIComponent(id)}`);

/**
 * Changes some fields of a document, or creates one if there is no ID.
 * @param {string} collection @param {string | undefined} id @param {object} fields
 * @returns {Promise<Doc>}
 */
export const save = (collection, id, fields, method = "PATCH") =>
  id ? ask(method, pathOf(collection, id), fields) : ask("PUT", below(collection), fields);

/**
 * Deletes a document even if it is in use, so people must have been asked.
 * @param {string} collection @param {string} id
 */
export const remove = (collection, id) => ask("DELETE", `${pathOf(collection, id)}?strict=false`);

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
