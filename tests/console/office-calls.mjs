// The office test: calls through every part, judged by what each party hears. Needs a real switch.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { audit, choose, fill, press, sees, tick, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";
import { MAIN_NUMBER } from "./office-numbers.mjs";

export async function callEveryPart({ step: part, page, real: { peers }, node }) {
  const step = (name, run) => part(name, () => run().then(() => peers("forget")));

  /** A customer hears the menu of the main number, and presses a key. */
  async function customerPresses(key) {
    const customer = await peers("call", "carrier", MAIN_NUMBER);
    await peers("hears", customer, "announcement");
    await peers("press", customer, key);
    return customer;
  }

  await step("key 1 rings the group, and hold plays the office's music", async () => {
    for (const phone of ["101", "102"]) await peers("let_ring", phone);
    const customer = await customerPresses("1");
    const eva = await peers("gets_call", "103");
    await peers("talk", customer, eva);
    assert.deepEqual(
      [await peers("has_got_call", "102"), await peers("has_got_call", "104")],
      [true, false],
    );
    await peers("hold", eva);
    await peers("hears", customer, "music");
  });

  await step("key 2 leads to the queue, which its wallboard shows", async () => {
    await visit(page, "Queues", "Support");
    await press(page, "Log in Jan Weber");
    await page.getByRole("button", { name: "Log out Jan Weber" }).waitFor();
    await press(page, "Wallboard");
    const first = await customerPresses("2");
    await peers("talk", first, await peers("gets_call", "104"));
    await sees(page, "on the phone");
    const second = await customerPresses("2");
    await peers("hears", second, "music");
    await page.getByRole("list", { name: "Waiting callers" }).getByText("0170 1111111").waitFor();
    await audit(page);
    await peers("forget");
    await sees(page, /^1answered today/);
    await sees(page, /^1abandoned today/);
    await page.goBack();
    await press(page, "Pause Jan Weber");
    await sees(page, "paused");
    await press(page, "Resume Jan Weber");
  });

  await step("the queue's report has both calls, also as a spreadsheet", async () => {
    await visit(page, "Queue reports");
    await sees(page, /^2offered/);
    await page.getByRole("region", { name: "Agent" }).getByText("Jan Weber").waitFor();
    await page.getByRole("img", { name: "Calls by hour" }).waitFor();
    await audit(page);
    const saved = page.waitForEvent("download");
    await press(page, "CSV: Queue");
    assert.match(await readFile(await (await saved).path(), "utf8"), /\nSupport.2.1.1.0./);
  });

  await step("a search offers a person's own calls", async () => {
    await visit(page, "Calls");
    await page.getByRole("searchbox", { name: "Name or number" }).fill("Jan");
    const totals = page.waitForResponse(/calls\/totals\?user=/);
    await press(page, "Only Jan Weber");
    const { calls, answered } = (await (await totals).json()).data;
    assert.deepEqual([calls, answered], [1, 1]);
    await audit(page);
    await visit(page, "Queue reports");
  });

  await step("key 3 is recorded", async () => {
    const customer = await customerPresses("3");
    await peers("talk", customer, await peers("gets_call", "101"));
    await peers("hears", customer, "101", 3);
    await peers("forget");
    await visit(page, "Calls");
    await press(page, "Recordings");
    assert.ok((await playedSeconds(page)) > 2);
  });

  await step("two people meet in the conference", async () => {
    const calls = [await peers("call", "101", "500"), await peers("call", "102", "500")];
    await sleep(2000);
    for (const call of calls) await peers("press", call, "4711#");
    await peers("talk", ...calls);
  });

  await step("Eva records the greeting for the night by phone", async () => {
    await visit(page, "Greetings", "Closed");
    await choose(page, { "The phone that rings": "Eva Roth" });
    await press(page, "Record by phone");
    const eva = await peers("gets_call", "103");
    await peers("hears", eva, "beep", 0.2);
    await sleep(3000);
    await peers("press", eva, "#");
    await sleep(1500);
    await peers("press", eva, "1");
    await sees(page, "Listen to it, and then save it.");
    await press(page, "Save");
    await page.locator("audio[src*='/raw']").waitFor();
  });

  await step("during night service, a customer hears it and leaves a message", async () => {
    await peers("ends", await peers("call", "101", "*80"));
    await visit(page, "Hours");
    await page.getByRole("button", { name: "Switch off: Night service" }).waitFor();
    const customer = await peers("call", "carrier", MAIN_NUMBER);
    await peers("hears", customer, "103", 2);
    await peers("hears", customer, "beep", 0.2);
    await sleep(4000);
    await peers("forget");
    await press(page, "Switch off: Night service");
    await visit(page, "Voicemail");
    assert.ok((await playedSeconds(page)) > 2);
    await audit(page);
    await customerPresses("1");
  });

  await step("the carrier's page makes a test call", async () => {
    await visit(page, "SIP trunks", "Stadtnetz");
    await fill(page, { "A number outside, such as your mobile phone": "0170 2222222" });
    await choose(page, { "The phone that rings": "Ute Lind" });
    await press(page, "Call it");
    await peers("talk", await peers("gets_call", "101"), await peers("gets_call", "carrier"));
  });

  await step("a phone that must encrypt makes and gets no plain call", async () => {
    await visit(page, "Phones", "Jan Weber");
    await tick(page, "Refuse calls without encryption");
    await press(page, "Save");
    await sees(page, "Saved");
    await eventually("the switch has the change", async () => {
      const status = await peers("status", await peers("call", "104", "101"));
      await peers("forget");
      return status === 488;
    });
    // The mailbox answers instead.
    await peers("hears", await peers("call", "101", "104"), "beep", 0.2);
  });

  await step("Phones explains a wrong domain and an unknown username", async () => {
    const [{ realm }] = await node.ask("GET", "/v2/accounts");
    await peers("refuse", { username: "106", realm: "127.0.0.1" });
    await peers("refuse", { username: "tim", realm });
    await visit(page, "Phones");
    await sees(page, "logs in as 106 with the domain 127.0.0.1");
    await sees(page, "uses the username tim, which no phone here has");
  });
}

/** The length of the first sound on the page, as the browser plays it. */
const playedSeconds = (page) =>
  page
    .locator("audio")
    .first()
    .evaluate((audio) => audio.play().then(() => audio.duration));
