// A support desk of 15 agents is built with the console alone, and each requirement is called.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { choose, fill, press, sees, tick, visit } from "./browser.mjs";
import { officeTest } from "./installer.mjs";
import { eventually } from "./lab.mjs";

const [AGENT, BACKUP, SUPERVISOR] = ["101", "102", "103"];
const [HOTLINE, VIP, LATER] = ["+13125550200", "+17735550101", "+17735550102"];

const OTHERS = "Abe Bea Cal Dee Eli Fay Gus Hal Ida Jon Kay Lou Max".split(" ");
const DESK = {
  name: "Helpdesk",
  timezone: "America/Chicago",
  people: {
    [AGENT]: "Ana Silva",
    [BACKUP]: "Ben Okafor",
    [SUPERVISOR]: "Sue Park",
    ...Object.fromEntries(OTHERS.map((name, place) => [201 + place, `${name} Turner`])),
  },
  caller: "+17735550177",
  phrases: ["Thanks for calling", "Try our website", "recorded"],
};

officeTest(DESK, async (it) => {
  const { page, peers } = it;
  const write = (name, text) => page.getByRole("textbox", { name, exact: true }).fill(text);
  const group = (name) => page.getByRole("group", { name, exact: true });
  async function waits(caller) {
    const call = await it.callIn(HOTLINE, caller);
    await peers("hears", call, "music");
    return call;
  }
  async function occupyAgent() {
    const call = await it.callIn(HOTLINE, "+17735550100");
    await it.reaches(call, AGENT);
    return call;
  }
  let [ana, sue] = [];
  async function isReady() {
    await ana.getByRole("button", { name: "Log out of queues" }).waitFor();
    await ana.getByRole("button", { name: "Resume" }).waitFor({ state: "hidden" });
    await it.waitUntilApplied();
  }

  await it.step("the queues and their number", async () => {
    await it.typeGreeting("Hello", "Thanks for calling.");
    await it.typeGreeting("Hint", "Try our website.");
    await it.uploadMusic("Jazz");
    await it.add("Queues", "Add a queue", { Name: "Personnel" });
    await it.add("Queues", "Add a queue", { Name: "Support" }, async () => {
      await tick(group("Agents"), "Ana Silva", ...OTHERS.map((name) => `${name} Turner`));
      await tick(page, "Ring more people after a delay", "Show the queue's name");
      await tick(group("Second tier"), "Ben Okafor");
      await choose(page, { Music: "Jazz", "Periodic message": "Hint", "Callback digit": "1" });
      await fill(page, { "Wrap-up time, in seconds": "4", "Announce every, in seconds": "10" });
      await fill(page, { "CRM URL": "https://crm.example/find?phone={number}" });
      await write("VIP callers", "(773) 555-0101");
      await write("Pause reasons", "Lunch\nTraining");
    });
    await it.add("Voicemail", "Add a mailbox", { Name: "Tickets", "Mailbox number": "300" }, () =>
      tick(page, "Sue Park"),
    );
    await it.addNumber("Hotline", `100, ${HOTLINE}`);
    await it.addStep("play", { Greeting: "Hello" });
    await it.addStep("wait in a queue", { Queue: "Support" });
    await it.addStep("send to voicemail", { Mailbox: "Tickets" });
    await it.saveNumber();
    await visit(page, "Settings");
    await it.save({ "Main number": HOTLINE });
    await visit(page, "People", "Sue Park");
    await choose(page, { Role: "Supervisor" });
    await it.save();
    await visit(page, "Supervisors", "Sue Park");
    await tick(page, "Support");
    await it.save();
  });

  await it.meets("S1 the imported agents get welcome emails in one go", async () => {
    await visit(page, "People");
    await press(page, "Bulk edit");
    await press(page, "Select all 16");
    await choose(page, { Change: "Send an invitation" });
    await press(page, "Apply to 16");
    await press(page, "Apply");
    await sees(page, "16 of 16 done");
    for (const extension of Object.keys(DESK.people)) await it.email(`${extension}@office.example`);
    ana = await it.welcome(AGENT);
    sue = await it.welcome(SUPERVISOR, { viewport: { width: 1920, height: 1080 } });
  });

  await it.meets("S10 voicemail if nobody is in; else greeting, music and message", async () => {
    await it.leaveMessage(await it.callIn(HOTLINE));
    await press(ana, "Log in");
    await isReady();
    await occupyAgent();
    const caller = await waits();
    await it.hears(caller, "Thanks for calling");
    await it.hears(caller, "Try our website");
    await peers("hang_up", caller);
  });

  await it.meets("S7 the report has those three calls, and the agent's one", async () => {
    await sleep(3000);
    await visit(sue, "Queue reports");
    const download = async (name) => {
      const [file] = await Promise.all([sue.waitForEvent("download"), press(sue, `CSV: ${name}`)]);
      return readFile(await file.path(), "utf8");
    };
    await eventually("the CDRs are in", async () => /\nSupport.3./.test(await download("Queue")));
    await sue.reload();
    await sees(sue, /^33\s?%service level/);
    assert.match(await download("Queue"), /\nSupport.3.1.1.1./);
    assert.match(await download("Agent"), /\nAna Silva.1./);
  });

  await it.meets("S8 the wallboard fits a TV, and a supervisor has only her queue", async () => {
    await visit(sue, "Queues");
    await sees(sue, "Support");
    assert.equal(await sue.getByText("Personnel").count(), 0);
    await visit(sue, "Queues", "Support");
    await press(sue, "Wallboard");
    await occupyAgent();
    await waits();
    for (const text of ["Ana Silva", "Ben Okafor", "Max Turner", "(773) 555-0177"]) {
      const { y, height } = await sue.getByText(text).first().boundingBox();
      assert.ok(y + height <= 1080, text);
    }
  });

  await it.meets("S2 agents log in and pause by key and browser, and wrap up", async () => {
    const key = await it.addKey(AGENT, 2, "Agent login");
    await key.shows(true);
    await key.press();
    await key.shows(false);
    await sees(ana, "Not taking queue calls");
    await key.press();
    await press(ana, "Pause: Lunch");
    await sees(sue, "Lunch");
    await it.dialCode(AGENT, "*222");
    await sees(sue, "Training");
    await press(ana, "Resume");
    await isReady();
    const [first, second] = [await occupyAgent(), await waits()];
    await peers("hang_up", first);
    await sleep(2500);
    assert.equal(await peers("has_got_call", AGENT), false);
    await it.reaches(second, AGENT);
  });

  await it.meets("S6 the agent sees the queue, and gets the caller's CRM link", async () => {
    const leg = await it.reaches(await it.callIn(HOTLINE), AGENT);
    assert.match(await peers("caller_of", leg), /Support/);
    await ana.locator("a[href='https://crm.example/find?phone=%2B17735550177']").waitFor();
  });

  await it.meets("S3 a caller who asks for a callback keeps their place", async () => {
    const [first, second, third] = [await occupyAgent(), await waits(), await waits(LATER)];
    await peers("press", second, "1");
    await peers("ends", second);
    await sees(sue, "Wants a callback");
    await peers("hang_up", first);
    const back = await it.reaches(await peers("gets_call", AGENT), "carrier");
    assert.equal(await peers("number_of", back), DESK.caller);
    await peers("hang_up", back);
    await it.reaches(third, AGENT);
  });

  await it.meets("S4 a supervisor listens, whispers and barges; an agent cannot", async () => {
    const caller = await it.callIn(HOTLINE);
    const agent = await it.reaches(caller, AGENT);
    let own;
    for (const [mode, ...expected] of [
      ["Listen in", false, false],
      ["Whisper", true, false],
      ["Barge in", true, true],
    ]) {
      await press(sue, "Join the call of Ana Silva");
      await press(sue, mode);
      own ??= await peers("gets_call", SUPERVISOR);
      await sleep(3000);
      assert.deepEqual(await peers("tones_heard", own), [AGENT, "customer"]);
      const heard = [await peers("tones_heard", agent), await peers("tones_heard", caller)];
      assert.deepEqual(
        heard.map((tones) => tones.includes(SUPERVISOR)),
        expected,
        mode,
      );
    }
    await press(ana, "Wallboard of Support");
    await sees(ana, "on the phone");
    assert.equal(await ana.getByRole("button", { name: "Join the call" }).count(), 0);
    await visit(page, "Supervisors");
    await page.getByRole("row", { name: /Sue Park.*Barge in.*Ana Silva/ }).waitFor();
  });

  await it.meets("S5 a VIP goes first, and the second tier rings after 20 s", async () => {
    await it.dialCode(BACKUP, "*20");
    const [first, start] = [await occupyAgent(), Date.now()];
    const [second, vip] = [await waits(), await waits(VIP)];
    await peers("hang_up", first);
    await it.reaches(vip, AGENT);
    await it.reaches(second, BACKUP, 30);
    assert.ok(Date.now() - start > 20_000);
  });

  await it.meets("S9 calls are recorded with a notice, except for a card number", async () => {
    await it.typeGreeting("Notice", "This call is recorded.");
    await it.unfold("Advanced");
    await it.save({ "Replaces the prompt": "call-recorded" });
    await visit(page, "Settings");
    await choose(page, { "Record calls": "Inbound outside calls" });
    await page.getByLabel("Tell callers that they are recorded").check();
    await it.save();
    await visit(page, "Star codes");
    await it.unfold("In-call feature codes", "Digits after *");
    await press(page, "Add to Digits after *");
    await choose(page, { Feature: "Record the call" });
    await it.save({ "Digits after * 1": "2" });
    await visit(page, "Retention");
    await it.submit({ "Call recordings": "90" });
    await press(it.dialog, "Save");
    await sees(page, "Days kept: 90");
    await it.waitUntilApplied();
    const caller = await it.callIn(HOTLINE, LATER);
    const agent = await it.reaches(caller, AGENT);
    await it.hears(caller, "recorded");
    await sleep(3000);
    await peers("press", agent, "*2");
    await sleep(20_000);
    await it.hangUp();
    await visit(page, "Calls");
    await press(page, "Recordings");
    await fill(page, { "Name or number": "5550102" });
    const play = (audio) => audio.play().then(() => audio.duration);
    const seconds = await eventually("it plays", () => page.locator("audio").evaluate(play));
    assert.ok(seconds > 2 && seconds < 20, `${seconds} s`);
  });
});
