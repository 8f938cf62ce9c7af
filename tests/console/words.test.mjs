// Every text has a translation in every language.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { ofNode, ofPages } from "./texts.mjs";

const FOLDER = new URL("../../node/console/words/", import.meta.url);
const read = (file) => JSON.parse(readFileSync(new URL(file, FOLDER), "utf8"));
const holes = (text) => [...new Set(text.match(/\{\d+\}/g))].sort();

for (const file of readdirSync(FOLDER).filter((name) => name !== "en.json")) {
  const { words, fromNode } = read(file);

  test(`${file} translates every text of the pages, and no other`, () => {
    assert.ok(ofPages().has("Call {0} from it"));
    assert.deepEqual(Object.keys(words).sort(), [...ofPages()].sort());
  });

  test(`${file} translates every sentence of the node that the pages show`, () => {
    assert.ok(ofNode().has("Node {0} does not answer"));
    assert.deepEqual(
      [...ofNode()].filter((text) => !(text in fromNode)),
      [],
    );
  });

  test(`the translations in ${file} keep all values`, () => {
    for (const [english, own] of Object.entries({ ...words, ...fromNode })) {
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
