// Finds the texts that need a translation: those of the pages, and those that the node sends them.
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { collectionAt, homeOf } from "../../node/console/homes.js";
import { MODULE, allSettings, helpOf } from "../../node/console/schema/read.js";

const NODE = fileURLToPath(new URL("../../node/", import.meta.url));

/** Numbers the holes of a text: "{0} calls {1}". */
function numbered(text, hole) {
  let count = 0;
  return text.replace(hole, () => `{${count++}}`);
}

export function ofPages() {
  const files = readdirSync(`${NODE}console`, { recursive: true }).filter((name) =>
    name.endsWith(".js"),
  );
  const code = files.map((name) => readFileSync(`${NODE}console/${name}`, "utf8"));
  const found = code
    .join("\n")
    .replace(/^\s*\/\/.*$/gm, "")
    .matchAll(/\bt`((?:\\`|[^`])*)`/g);
  const keyOf = (text) =>
    numbered(text, /\$\{[^}]*\}/g)
      .replaceAll("\\`", "`")
      .replace(/\s+/g, " ");
  return new Set([...found].map(([, text]) => keyOf(text)));
}

/** What the console shows of /v2/schemas/all. */
export function ofSchemas({ $defs }) {
  const shown = Object.entries($defs).filter(([, schema]) => schema["x-writer"] !== "node");
  const titles = (all = []) => all.map(({ title }) => title);
  const texts = shown.flatMap(([name, schema]) => [
    name.startsWith(MODULE) && [schema.title, schema["x-category"], titles(schema["x-branches"])],
    !collectionAt(homeOf(name)) && schema.description,
    allSettings(schema).map(({ setting: it }) => [it.title, helpOf(it), titles(it["x-choices"])]),
  ]);
  return new Set(texts.flat(Infinity).filter(Boolean));
}

/**
 * The string literals of each Rust file, outside tests. `templates` are those in `message!`.
 * @returns {{ file: string, hasNotices: boolean, texts: string[], templates: string[] }[]}
 */
export function ofNode() {
  const files = readdirSync(NODE, { recursive: true }).filter(
    (name) => name.endsWith(".rs") && !/tests(\/|\.rs)|^fuzz\//.test(name),
  );
  return files.map((file) => {
    const code = readFileSync(`${NODE}${file}`, "utf8")
      .split(/#\[cfg\((?:all\()?test\b.*\n.*mod \w+ \{/)[0]
      .replace(/^\s*\/\/.*$/gm, "")
      // Neither the log nor commands for the switch reach the console.
      .replace(/tracing::\w+!\([^;]*\);|\bask\(.*/g, "")
      .replace(/"(sofia|global_[gs]etvar|hash|hash_dump|lua|sched_api|uuid_kill) .*"/g, "")
      .replaceAll(`'"'`, "");
    const found = { file, hasNotices: code.includes(" Notice::new("), texts: [], templates: [] };
    for (const [, macro, text] of code.matchAll(/(\bmessage!\(\s*)?"((?:\\[^]|[^"\\])*)"/g)) {
      const plain = text.replace(/\\\n\s*/g, "").replaceAll('\\"', '"');
      if (macro) found.templates.push(plain);
      found.texts.push(numbered(plain, /\{[\w:.?]*\}/g));
    }
    return found;
  });
}
