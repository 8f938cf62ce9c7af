// Every text has a translation in every language.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { ofNode, ofPages } from "./texts.mjs";

const FOLDER = new URL("../../node/console/words/", import.meta.url);
const read = (file) => JSON.parse(readFileSync(new URL(file, FOLDER), "utf8"));
const holes = (text) => [...new Set(text.match(/\{\d+\}/g))].sort();

const CODES = read("../../layers/api/src/messages.json");

test("every sentence of the node that the pages show has one code", () => {
  const coded = new Set(Object.values(CODES));
  assert.ok(ofNode().has("Node {0} does not answer"));
  assert.deepEqual(
    [...ofNode()].filter((text) => !coded.has(text)),
    [],
  );
  assert.equal(coded.size, Object.keys(CODES).length);
});

for (const file of readdirSync(FOLDER).filter((name) => name !== "en.json")) {
  const { words, messages } = read(file);

  test(`${file} translates every text of the pages, and no other`, () => {
    assert.ok(ofPages().has("Call {0} from it"));
    assert.deepEqual(Object.keys(words).sort(), [...ofPages()].sort());
  });

  test(`${file} translates every code of the node, and no other`, () => {
    assert.deepEqual(Object.keys(messages).sort(), Object.keys(CODES).sort());
  });

  test(`the translations in ${file} keep all values`, () => {
    const sentences = Object.entries(messages).map(([code, own]) => [CODES[code], own]);
    for (const [english, own] of [...Object.entries(words), ...sentences]) {
      assert.deepEqual(holes(own.other ?? own), holes(english), english);
    }
  });
}

test("English has plural forms only for texts that exist", () => {
  assert.deepEqual(
    Object.keys(read("en.json").words).filter((text) => !ofPages().has(text)),
    [],
  );
});
