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
  const run = (name, ...values) =>
    page.evaluate(
      async ([name, values]) => {
        const told = [];
        const result = (await import("/console/hours.js"))[name](...values, (it) => told.push(it));
        return JSON.stringify(told.length ? [...result, ...told] : result);
      },
      [name, values],
    );
  for (const [text, hours] of [
    ["9-12, 13.30–17", "9,12,13.5,17"],
    ["9am to 5pm", "9,17"],
    ["8 bis 12 Uhr; 1400-1800", "8,12,14,18"],
    ["22:00-6:00", "22,6"],
    ["", ""],
    ["01:00-5:00, 6-14", "1,5,6,14"],
    ["1am-5am, 9-5pm", "1,5,9,17"],
    ["17:00-08:00", "17,8"],
    ...["9-12, 1-5", "1:00-5:00", "12-5", "7-9pm", "9-12, 7-9"].map((it) => [it, undefined]),
    ...["9-5", "9", "9-25", "9:70-12", "open"].map((wrong) => [wrong, undefined]),
  ]) {
    const periods = JSON.parse((await run("readPeriods", text)) ?? "null");
    const read = periods?.flat().map((seconds) => seconds / 3600);
    assert.equal(read?.join(), hours, text);
  }
  const day = "DTSTART;VALUE=DATE:20310303";
  const afternoon = { from: "2031-12-24", start: "13:00", end: "18:00" };
  for (const [lines, ...expected] of [
    [`${day} DTEND;VALUE=DATE:20310305`, { from: "2031-03-03", until: "2031-03-04" }],
    [`${day} DURATION:P1W`, { from: "2031-03-03", until: "2031-03-09" }],
    [`${day} RRULE:FREQ=YEARLY`, { from: "2031-03-03", yearly: true }],
    [`${day} RDATE;VALUE=DATE:20310401`, { from: "2031-03-03" }, { from: "2031-04-01" }],
    [`${day} BEGIN:VALARM DURATION:P9D END:VALARM`, { from: "2031-03-03" }],
    ["DTSTART:20311224T120000Z DTEND:20311224T170000Z", afternoon],
    ["DTSTART;TZID=America/New_York:20311224T070000 DURATION:PT5H", afternoon],
    [
      'DTSTART;TZID="Mars":20311224T130000 DURATION:PT5H',
      afternoon,
      "Times in Mars count as the office's time.",
    ],
    [
      "DTSTART:20311224T130000 DURATION:PT5H RRULE:FREQ=DAILY;UNTIL=20311230T115959Z " +
        "EXDATE:20311226T130000",
      { ...afternoon, rrule: "FREQ=DAILY;UNTIL=20311229", except: ["2031-12-26"] },
    ],
    [
      `${day} UID:1 RRULE:FREQ=WEEKLY END:VEVENT BEGIN:VEVENT UID:1 SUMMARY:A\\,b ` +
        "RECURRENCE-ID;VALUE=DATE:20310310 DTSTART;VALUE=DATE:20310311",
      { from: "2031-03-03", rrule: "FREQ=WEEKLY", except: ["2031-03-10"] },
      { from: "2031-03-11" },
    ],
    [
      `${day} RRULE:FREQ=WEEKLY;UNTIL=20310316T150000Z`,
      { from: "2031-03-03", rrule: "FREQ=WEEKLY;UNTIL=20310317" },
    ],
    [
      `${day} UID:1 RRULE:FREQ=WEEKLY END:VEVENT BEGIN:VEVENT UID:1 SUMMARY:A\\,b ` +
        "RECURRENCE-ID;RANGE=THISANDFUTURE:20310310 DTSTART;VALUE=DATE:20310311",
      { from: "2031-03-11" },
      "A,b is left out: it repeats in a way that closures cannot.",
    ],
    [`${day} STATUS:CANCELLED`, "A,b is left out: it is canceled."],
    ["DTSTART:20311224T130000", "A,b is left out: it has no end."],
    ["UID:1", "A,b is left out: its dates cannot be read."],
  ]) {
    const own = lines.replaceAll(" ", "\r\n");
    const event = `BEGIN:VEVENT\r\nSUMMARY:A\\,\r\n b\r\n${own}\r\nEND:VEVENT`;
    const whole = (one) => (one.from ? { name: "A,b", yearly: false, ...one } : one);
    const read = JSON.parse(await run("readCalendar", event, "Europe/Berlin"));
    assert.deepEqual(read, expected.map(whole), lines);
  }
});
