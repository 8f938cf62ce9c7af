// The office test: the main number with its hours, greetings, group and queue, and a conference.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { audit, choose, fill, press, sees, tick, visit } from "./browser.mjs";

export const MAIN_NUMBER = "+493023125100";

/** The frequencies that tests/rig/media.py calls "announcement" and "music". */
const [ANNOUNCEMENT, MUSIC] = [1900, 2950];

/** A WAV file with three seconds of a tone. */
function tone(hertz) {
  const rate = 16_000;
  const wave = (_, at) => 8000 * Math.sin((2 * Math.PI * hertz * at) / rate);
  const samples = Int16Array.from({ length: 3 * rate }, wave);
  const format = Uint32Array.of(16, 0x10001, rate, 2 * rate, 0x100002);
  const size = (bytes) => Uint32Array.of(samples.byteLength + bytes);
  const parts = ["RIFF", size(36), "WAVEfmt ", format, "data", size(0), samples];
  const buffer = Buffer.concat(parts.map((part) => Buffer.from(part.buffer ?? part)));
  return { name: "tone.wav", mimeType: "audio/wav", buffer };
}

const waits = (queue) =>
  `waits in the queue ${queue} (if no agent is logged in, the call goes to the next step)`;

const stepCalled = (page, text) => page.locator("button.step", { hasText: text }).first();

/** Adds a step at the end of a new callflow. */
async function addStep(page, kind) {
  await page.locator("button.end").last().click();
  await page.keyboard.type(kind);
  await page.keyboard.press("Enter");
}

async function saveNumber(page) {
  await page.locator(".editor > header").getByRole("button", { name: "Save", exact: true }).click();
  await page.getByRole("button", { name: "Saved" }).waitFor();
}

export async function buildNumbers({ step, page, node, open }) {
  const answer = (text) => page.locator(".question strong", { hasText: text }).waitFor();

  await step("the example gives the office a main number", async () => {
    await visit(page, "Numbers");
    await press(page, "Start from an example");
    await fill(page, { "Outside number": "+49 (0)30 23125 100" });
    await press(page, "Add");
    await sees(page, "Time condition");
    const numbers = await page.getByLabel("Extension and outside numbers").inputValue();
    assert.equal(numbers, `100, ${MAIN_NUMBER}`);
    await audit(page);
  });

  await step("a sentence says what happens to a call", async () => {
    const closed = "The caller hears “Closed” → leaves a message for Main number.";
    const open = "The caller hears the menu and presses nothing → it rings Sales.";
    await choose(page, { Day: "on Sunday" });
    await answer(closed);
    await choose(page, { Day: "on a date" });
    for (const [day, Time, sentence] of [
      ["2031-04-10", "10:00", open],
      ["2031-04-10", "13:00", closed],
      ["2031-04-10", "16:59", open],
      // Good Friday
      ["2031-04-11", "16:59", closed],
      ["2031-04-15", "09:00", open],
    ]) {
      await fill(page, { Date: day, Time });
      await answer(sentence);
    }
    await choose(page, { Key: "and presses 2", Answer: "and nobody answers" });
    await answer(`presses 2 → ${waits("Support")} → leaves a message for Main number.`);
  });

  await step("the menu gets a key for a recorded call, and a wrong click is undone", async () => {
    await stepCalled(page, "Menu (IVR)").click();
    await press(page, "3");
    await press(page, "Save");
    await sees(page, "A step is not complete.");
    await stepCalled(page, "Ring nobody").click();
    await tick(page, "Ute Lind");
    await audit(page);
    await press(page, "Remove this step");
    await press(page, "Undo");
    await page.getByRole("group", { name: "Presses 3" }).getByLabel("Add a step here").click();
    await page.keyboard.type("record the call\n");
    await page.getByLabel("Tell the caller").uncheck();
    await saveNumber(page);
    await choose(page, { Key: "and presses 3", Answer: "and somebody answers" });
    await answer("presses 3 → the recording begins → it rings Ute Lind.");
  });

  await step("a conference gets a number, and a colleague's change is not lost", async () => {
    await visit(page, "Numbers");
    await press(page, "Add a number");
    await fill(page, { Name: "Meeting", "Extension and outside numbers": "102" });
    await addStep(page, "conference");
    await press(page, "Add a conference");
    await fill(page.getByRole("dialog"), { Name: "Team", PIN: "4711" });
    await press(page.getByRole("dialog"), "Save");
    await sees(page, "Join the conference Team");
    await press(page, "Save");
    await sees(page, "Already in use: 102");
    await fill(page, { "Extension and outside numbers": "500" });
    await saveNumber(page);
    const other = await open({ storageState: await page.context().storageState() });
    await other.goto(page.url());
    await fill(page, { Name: "Mine" });
    await fill(other, { Name: "Team meeting" });
    await saveNumber(other);
    await other.close();
    await press(page, "Save");
    await sees(page, "Somebody else has changed this number meanwhile.");
    await press(page, "Show the other version");
    await page.getByRole("heading", { name: "Team meeting" }).waitFor();
    await visit(page, "Conferences", "Team");
    await sees(page, "500");
    await audit(page);
  });

  await step("greetings come from files and the microphone", async () => {
    const upload = (file) => page.getByLabel("From a file").setInputFiles(file);
    const isSaved = () => page.locator("audio[src*='/raw']").waitFor();
    await visit(page, "Greetings", "Welcome");
    await upload({ name: "a.wav", mimeType: "audio/wav", buffer: Buffer.from("no sound") });
    await press(page, "Save");
    await sees(page, "it is not a WAV");
    await upload(tone(ANNOUNCEMENT));
    await press(page, "Save");
    await isSaved();
    await audit(page);
    await press(page, "Add a greeting");
    await fill(page, { Name: "Music" });
    await upload(tone(MUSIC));
    await press(page, "Save");
    await isSaved();
    await visit(page, "Greetings", "Closed");
    await press(page, "Record with the microphone");
    await page.getByRole("button", { name: "Stop the recording" }).waitFor();
    await sleep(1500);
    await press(page, "Stop the recording");
    await sees(page, "Listen to it, and then save it.");
    await press(page, "Save");
    await isSaved();
    await visit(page, "Settings");
    await choose(page, { "Music on hold": "Music" });
    await press(page, "Save");
    await sees(page, "Saved");
  });

  await step("the group and the queue get their people", async () => {
    await visit(page, "Ring groups", "Sales");
    await page.getByRole("checkbox", { name: "Jan Weber" }).uncheck();
    await press(page, "Save");
    await page.locator(".rows a", { hasText: "Sales", hasNotText: "Jan Weber" }).waitFor();
    await audit(page);
    await visit(page, "Queues", "Support");
    await tick(page, "Jan Weber", "Jörg Müller");
    await press(page, "Save");
    await sees(page, "2 agents");
    await audit(page);
  });

  await step("the office is open around the clock, except on days of its own", async () => {
    await visit(page, "Hours", "Holidays");
    await choose(page, { "Public holidays of": "Germany: Bayern" });
    await sees(page, "Corpus Christi");
    const event = "SUMMARY:Outing\nDTSTART;VALUE=DATE:20310415\nDTEND;VALUE=DATE:20310417";
    const buffer = Buffer.from(`BEGIN:VCALENDAR\nBEGIN:VEVENT\n${event}\nEND:VEVENT\n`);
    const file = { name: "a.ics", mimeType: "text/calendar", buffer };
    await page.getByLabel("Add the events of a calendar file").setInputFiles(file);
    await page.getByRole("group", { name: "Outing" }).waitFor();
    await audit(page);
    // The test must pass on any day.
    await choose(page, { "Public holidays of": "No country" });
    await press(page, "Save");
    await sees(page, /^One closure of your own/);
    await visit(page, "Hours", "Mon–Fri 9:00–12:30, 13:30–17:00");
    await fill(page, { Monday: "9-5" });
    await press(page, "Save");
    await sees(page, "Write it like 9:00-12:30");
    await fill(page, { Monday: "0-24", Saturday: "0-24", Sunday: "0-24" });
    await press(page, "Copy Monday to all workdays");
    await press(page, "Save");
    await sees(page, "Mon–Sun 0:00–24:00");
    await audit(page);
    await visit(page, "Hours", "Night service");
    await audit(page);
    await visit(page, "Numbers", "Main number");
    await choose(page, { Day: "on a date" });
    await fill(page, { Date: "2031-04-16" });
    await answer("hears “Closed”");
    await fill(page, { Date: "2031-04-17" });
    await answer("it rings Sales");
    await visit(page, "Numbers");
    await audit(page);
  });

  await step("a number is built from nothing, with all that its steps need", async () => {
    const dialog = page.getByRole("dialog");
    async function create(button, values, ...ticked) {
      await press(page, button);
      await fill(dialog, values);
      await tick(dialog, ...ticked);
      await press(dialog, "Save");
      await dialog.waitFor({ state: "detached" });
    }
    await press(page, "Add a number");
    await fill(page, { Name: "Laboratory", "Extension and outside numbers": "300" });
    await addStep(page, "ring people");
    await create("Add a ring group", { Name: "Technicians" }, "Lea Koch", "Max Berg");
    await addStep(page, "wait in a queue");
    await create("Add a queue", { Name: "Results" }, "Ida Lang");
    await choose(page, { Answer: "and nobody answers" });
    await answer("waits in the queue Results (if no agent is logged in, the call ends)");
    await addStep(page, "send to voicemail");
    await create("Add a mailbox", { Name: "Lab", "Mailbox number": "300" });
    await press(page, "Close");
    await stepCalled(page, "Wait in the queue").dragTo(page.locator("[data-joint='']"));
    await answer(`${waits("Results")} → it rings Technicians → the caller leaves`);
    await stepCalled(page, "Wait in the queue").press("a");
    await page.keyboard.type("time condition\n");
    await create("Opening hours", { Name: "Break", Monday: "10-10:15" });
    await create("Holidays", { Name: "Lab holidays" });
    await create("Night service", { Name: "Lab closed", "Dial this to switch it on": "*82" });
    await saveNumber(page);
    await audit(page);
  });

  await step("the command line finds no fault in what the console has made", async () => {
    const [{ id }] = await node.ask("GET", "/v2/accounts");
    const all = await node.ask("GET", `/v2/accounts/${id}/callflows?full_docs=true&paginate=false`);
    for (const name of ["Main number", "Team meeting", "Laboratory"]) {
      const file = join(node.folder, "callflow.json");
      writeFileSync(file, JSON.stringify(all.find((one) => one.name === name)));
      assert.deepEqual(node.run("flow", "check", file, "--account", id).problems, []);
    }
  });
}
