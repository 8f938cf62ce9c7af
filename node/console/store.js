// What pages have read from the node. It stays on the screen while the node is silent.
import { afterWrites, exchange } from "./api.js";
import { announce, useChanges } from "./changes.js";
import { useEffect } from "./ui.js";

/** How many answers are kept that no page shows, so that going back needs no waiting. */
const UNUSED_MAX = 30;

/**
 * @typedef {object} Entry
 * @property {any} [answer]
 * @property {import("./api.js").Refusal} [refusal] Why the last attempt has failed.
 * @property {number} users
 * @property {Promise<void>} [loading] Resolves when the answer is current.
 * @property {boolean} [isStale] Whether it has changed again while it was loading.
 */

/** By path, the oldest first. @type {Map<string, Entry>} */
const entries = new Map();

/** @param {string} path @param {Entry} entry */
function load(path, entry) {
  entry.isStale = true;
  return (entry.loading ??= catchUp(path, entry));
}

/** @param {string} path @param {Entry} entry */
async function catchUp(path, entry) {
  while (entry.isStale) {
    entry.isStale = false;
    try {
      [entry.answer, entry.refusal] = [await exchange("GET", path), undefined];
    } catch (refusal) {
      entry.refusal = refusal;
      if (refusal.status === 404) entry.answer = undefined;
    }
    announce();
  }
  entry.loading = undefined;
}

/** Reads again what pages show, as far as its path fits. */
export async function refresh(pattern = /./) {
  const shown = [...entries].filter(([path, { users }]) => users && pattern.test(path));
  await Promise.all(shown.map(([path, entry]) => load(path, entry)));
}

afterWrites(() => refresh());

/**
 * The answer to a GET request. Without a path, there is none.
 * @param {string | false | undefined} path @param {number} [everySeconds]
 * @returns {Partial<Entry> & { data?: any }}
 */
export function useAnswer(path, everySeconds) {
  useChanges();
  const shown = path ? entries.get(path) : undefined;
  useEffect(() => {
    if (!path) return undefined;
    const unused = [...entries].filter(([, { users }]) => !users);
    unused.slice(0, -UNUSED_MAX).forEach(([old]) => entries.delete(old));
    // What has just been drawn may be among those.
    const entry = entries.get(path) ?? shown ?? { users: 0 };
    entries.set(path, entry);
    if (entry.users++ === 0) load(path, entry);
    const poll = () => document.hidden || entry.loading || load(path, entry);
    const timer = everySeconds && setInterval(poll, everySeconds * 1000);
    return () => {
      entry.users--;
      clearInterval(timer);
    };
  }, [path, everySeconds]);
  return { ...shown, data: shown?.answer?.data };
}

/** Its `data`; undefined until that has come. @param {Parameters<typeof useAnswer>} wanted */
export const useData = (...wanted) => useAnswer(...wanted).data;

/**
 * A function that runs once for each answer, so that a long list is not sorted for each redraw.
 * @template T @param {(data: any) => T} make @returns {(data: any) => T | undefined}
 */
export function oncePerAnswer(make) {
  const made = new WeakMap();
  return (data) => {
    if (data && !made.has(data)) made.set(data, make(data));
    return made.get(data);
  };
}
