// What the pages compute: changes to a callflow, and hours and calendars as people write them.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { difference, insert, move, remove } from "../../node/console/flow/edit.js";
import { md5 } from "../../node/console/sip/md5.js";
import { browserTest } from "./browser.mjs";

const step = (module, children = {}) => ({ module, children });
const chain = (first, ...rest) => step(first, rest.length ? { _: chain(...rest) } : {});

test("a step is added, removed and moved without losing the others", () => {
  const flow = chain("a", "b", "c");
  assert.deepEqual(insert(flow, ["_"], step("x")), chain("a", "x", "b", "c"));
  assert.deepEqual(remove(flow, []), chain("b", "c"));
  assert.deepEqual(move(flow, ["_", "_"], []), chain("c", "a", "b"));
  assert.deepEqual(move(flow, [], ["_", "_"]), chain("b", "a", "c"));
  assert.deepEqual(move(flow, [], ["_", "_", "_"]), chain("b", "c", "a"));
  assert.deepEqual(flow, chain("a", "b", "c"));
});

test("a menu takes its keys along, and cannot move behind one of them", () => {
  const flow = step("a", { _: step("menu", { 1: step("b") }) });
  assert.deepEqual(move(flow, ["_"], []), step("menu", { 1: step("b"), _: step("a") }));
  assert.deepEqual(move(flow, ["_"], ["_", "1"]), flow);
});

test("the phone's MD5 is that of Node.js, at every length", () => {
  for (let length = 0; length < 200; length++) {
    const text = `ü${"a:7".repeat(length)}`.slice(0, length);
    assert.equal(md5(text), createHash("md5").update(text).digest("hex"));
  }
});

test("a difference names only what has changed", () => {
  const [before, after] = [
    { kept: [1], gone: 1, inner: { a: 1, b: 2 } },
    { kept: [1], inner: { a: 1, b: 3 } },
  ];
  assert.deepEqual(difference(before, after), { gone: null, inner: { b: 3 } });
});

browserTest("hours and calendars", async ({ lab, open }) => {
  await lab.start(["alpha"]);
  const page = await open();
  await page.goto(lab.nodes[0].url);
  const run = (name, text) =>
    page.evaluate(
      async ([name, text]) => JSON.stringify((await import("/console/hours.js"))[name](text)),
      [name, text],
    );
  for (const [text, hours] of [
    ["9-12, 13.30–17", "9,12,13.5,17"],
    ["9am to 5pm", "9,17"],
    ["8 bis 12 Uhr; 1400-1800", "8,12,14,18"],
    ["22:00-6:00", "22,6"],
    ["", ""],
    ...["9-5", "9", "9-25", "9:70-12", "open"].map((wrong) => [wrong, undefined]),
  ]) {
    const periods = JSON.parse((await run("readPeriods", text)) ?? "null");
    const read = periods?.flat().map((seconds) => seconds / 3600);
    assert.equal(read?.join(), hours, text);
  }
  const events = [
    "SUMMARY:Stock\\, \r\n taking\r\nDTSTART;VALUE=DATE:20270104\r\nDTEND;VALUE=DATE:20270106",
    "SUMMARY:Eve\r\nDTSTART;TZID=Europe/Berlin:20261224T090000\r\nRRULE:FREQ=YEARLY",
    "SUMMARY:No day",
  ];
  const calendar = events.map((one) => `BEGIN:VEVENT\r\n${one}\r\nEND:VEVENT\r\n`).join("");
  assert.deepEqual(JSON.parse(await run("readCalendar", calendar)), [
    { name: "Stock, taking", from: "2027-01-04", until: "2027-01-05", yearly: false },
    { name: "Eve", from: "2026-12-24", yearly: true },
  ]);
});
