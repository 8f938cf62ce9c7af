// The node compacts the scripts without parsing them. A parser must see no difference.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { parsers } from "prettier/plugins/babel";
import { Lab } from "./lab.mjs";

const FOLDER = new URL("../../node/console/", import.meta.url);
const LAYOUT = new Set(["start", "end", "range", "loc", "extra", "comments", "tokens"]);

function meaning(key, value) {
  if (LAYOUT.has(key) || key.startsWith("__")) return undefined;
  if (typeof value === "bigint") return `${value}n`;
  // Prettier keeps the parentheses of a JSDoc cast.
  if (value?.type === "ParenthesizedExpression") return meaning(key, value.expression);
  return value?.type === "TemplateElement" ? value.value.raw.replace(/\n +/g, "\n") : value;
}

const syntaxTree = (text) => JSON.stringify(parsers.babel.parse(text, {}), meaning, 1);

test("each served script has the syntax tree of its source", async (context) => {
  const lab = new Lab();
  context.after(() => lab.stop(true));
  await lab.start(["alpha"]);
  const files = readdirSync(FOLDER, { recursive: true }).filter((name) => name.endsWith(".js"));
  assert.ok(files.includes("app.js"));
  for (const file of files) {
    const served = await (await fetch(`${lab.nodes[0].url}/console/${file}`)).text();
    const source = readFileSync(new URL(file, FOLDER), "utf8");
    assert.ok(syntaxTree(served) === syntaxTree(source), file);
  }
});
