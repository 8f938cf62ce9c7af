// The labels of hand-made pages. They are read from the scripts, which the browser already has, so
// no list of them is kept or downloaded.

/** A component on more pages than this, such as a list's filter, is nothing to search for. */
const PAGES_MAX = 3;

/** A short text without values that is no sentence. */
const LABEL = /(label=\$\{)?\bt\x60([A-Z][^\x60$]{1,80}[^\x60$.?:…])\x60/g;

/** A text, and 0 for a field of the page itself or else more. @typedef {[string, number]} Label */
/** @typedef {{ labels: Label[], imports: string[][] }} Script */

/** @type {Map<string, Promise<Script>>} */
const scripts = new Map();

/** `imports` has the name and URL of each imported component. @param {string} url */
async function parse(url) {
  const code = await (await fetch(url, { cache: "force-cache" })).text();
  const imports = [...code.matchAll(/\bimport\s*\{([^}]*)\}\s*from\s*"(.*?)"/g)].flatMap(
    ([, names, file]) =>
      (names.match(/\b[A-Z]\w+/g) ?? []).map((it) => [it, `${new URL(file, url)}`]),
  );
  /** @type {Label[]} */
  const labels = [...code.matchAll(LABEL)].map(([, isField, text]) => [
    text.replace(/\s+/g, " "),
    isField ? 0 : 2,
  ]);
  return { imports, labels };
}

/** @param {string} url */
function read(url) {
  const script = scripts.get(url) ?? parse(url);
  scripts.set(url, script);
  script.catch(() => scripts.delete(url));
  return script;
}

/** The scripts that a page's own leads to, with their depth. */
async function reachedFrom(/** @type {string} */ start, /** @type {string[]} */ barred) {
  const depths = new Map([[start, 0]]);
  for (const [url, depth] of depths) {
    for (const [, next] of (await read(url)).imports)
      if (!depths.has(next) && !barred.includes(next)) depths.set(next, depth + 1);
  }
  return depths;
}

/** The English labels, by the name of each page's component. */
export async function readLabels() {
  const pages = (await read(import.meta.resolve("../navigation.js"))).imports;
  // The frame belongs to no page, though the wallboard uses a part of it.
  const barred = [import.meta.resolve("../parts/frame.js"), ...pages.map(([, url]) => url)];
  const reached = await Promise.all(pages.map(([, url]) => reachedFrom(url, barred)));
  /** @type {Record<string, Label[]>} */
  const found = {};
  for (const [place, [page]] of pages.entries()) {
    for (const [url, depth] of reached[place]) {
      if (reached.filter((one) => one.has(url)).length > PAGES_MAX) continue;
      for (const [text, own] of (await read(url)).labels)
        (found[page] ??= []).push([text, own + depth]);
    }
  }
  return found;
}
