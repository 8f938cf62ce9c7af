// An employee's page and the browser phone, with real calls, on screens of each size.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { speakingBrowsers, talks } from "./audio.mjs";
import { audit, browserTest, coversNothing, logIn, press, sees } from "./browser.mjs";
import { eventually } from "./lab.mjs";

const [DID, SALES] = ["+4930555100", "+4930555300"];

/** What a browser leaves of 1366 by 768. */
const LAPTOP = { width: 1366, height: 660 };
const SCREENS = [{ width: 390, height: 740 }, { width: 1920, height: 1080 }, LAPTOP];

browserTest("an employee's day", async ({ lab, open, step, context }) => {
  const real = await lab.takeRealSwitch();
  if (!real) return context.skip("needs a real switch");
  const { peers } = real;
  await lab.start(["alpha"]);
  const [node] = lab.nodes;
  const place = ["--realm", `me-${process.pid}.example`, "--timezone", "Europe/Berlin"];
  const { id } = node.run("account", "create", "Office", ...place);
  const ask = (method, rest, data) => node.ask(method, `/v2/accounts/${id}/${rest}`, data);
  const ute = node.run("person", "add", "Office", "Ute Lind", "--login", "ute");
  for (let number = 10; number < 25; number++)
    await ask("PUT", "people", { first_name: "Ann", last_name: `Smith ${number}`, phone: false });
  const [own] = await ask("GET", `callflows?filter_owner_id=${ute.id}`);
  const { flow } = await ask("GET", `callflows/${own.id}`);
  const data = { variable: "line", value: "main" };
  await ask("PUT", "callflows", {
    numbers: [DID],
    flow: { module: "set_variable", data, children: { _: flow } },
  });
  const login = ["--username", "telco", "--password", "carrier secret"];
  node.run("carrier", "add", "Office", "telco", "--server", real.carrier, ...login);

  const page = await speakingBrowsers(lab, open)();
  const [status, calls, voicemail, colleagues] = [
    "Status",
    "Recent calls",
    "Voicemail",
    "Colleagues",
  ].map((name) => page.getByRole("region", { name }));
  const go = (path) =>
    page.evaluate(async (to) => {
      (await import("/console/address.js")).go(to);
      await new Promise(requestAnimationFrame);
    }, path);
  async function leaveMessage(...numbers) {
    await peers("call", "carrier", ...numbers);
    await eventually("it records", () => peers("has_channel", ",record,"));
    await sleep(3000);
    await peers("forget");
  }
  async function checkLayout() {
    for (const size of SCREENS) {
      await page.setViewportSize(size);
      for (const path of ["/calls", "/colleagues", "/contacts", "/me/settings", "/me"]) {
        await go(path);
        await coversNothing(page);
      }
    }
    await sees(colleagues, "Ann Smith 24");
    const end = (await page.locator(".softphone").boundingBox()).y;
    for (const part of [status, calls, voicemail, colleagues]) {
      const { y, height } = await part.boundingBox();
      assert.ok(y >= 0 && y + height <= end, `${part} needs no scrolling on a laptop`);
    }
    await audit(page);
  }

  await step("the status follows her phone, and do not disturb", async () => {
    await logIn(page, node.url, "ute", ute.password);
    await sees(status, "Offline");
    await press(page, "Use this browser as my phone");
    await sees(status, "Available");
    await checkLayout();
    await page.getByRole("switch", { name: "Do not disturb" }).press("Space");
    await sees(status, "Your phones do not ring.");
  });

  await step("a caller leaves a message, which she plays", async () => {
    await leaveMessage(DID);
    await sees(voicemail, "1 new");
    await sees(voicemail, "0170 1111111");
    await calls.getByRole("button", { name: /Missed\s*1/ }).waitFor();
    await press(voicemail, "Play");
    await voicemail.getByText("1 new").waitFor({ state: "detached" });
    await page.getByRole("switch", { checked: true }).press("Space");
    await sees(status, "Available");
  });

  await step("the phone covers nothing as it rings, and she answers by keyboard", async () => {
    const call = await peers("call", "carrier", DID, "+442079460123");
    await sees(page, "+44 20 7946 0123 is calling");
    for (const size of SCREENS) await page.setViewportSize(size).then(() => coversNothing(page));
    await page.keyboard.press("Alt+p");
    await page.keyboard.press("Enter");
    await talks(peers, page, call, "customer");
    await checkLayout();
    await press(page, "Keypad");
    await press(page, "Directory");
    await audit(page);
    await press(page, "Directory");
    await peers("forget");
  });

  await step("she calls back, which settles the missed call", async () => {
    await press(calls, "Call 0170 1111111");
    await talks(peers, page, await peers("gets_call", "carrier"), "mobile");
    await peers("forget");
    await sees(calls, "Outgoing");
    await press(calls, "Missed");
    await sees(calls, "No missed calls.");
    await press(calls, "All");
  });

  await step("her timeline names no module, though an admin's does", async () => {
    await calls.getByRole("link", { name: "Incoming" }).click();
    await sees(page, "+44 20 7946 0123 calls 030 555100");
    await sees(page, "The phone rings for");
    const story = await ask("GET", `calls/${page.url().split("/").at(-1)}/story`);
    assert.ok(story.moments.some(({ text }) => text.includes("set_variable")));
    assert.doesNotMatch(await page.locator(".panel").innerText(), /set_variable|administrator/);
    await audit(page);
  });

  await step("she plays a message in a shared mailbox, as its member", async () => {
    const box = await ask("PUT", "vmboxes", { name: "Sales", mailbox: "300", members: [ute.id] });
    const shared = { module: "voicemail", data: { id: box.id } };
    await ask("PUT", "callflows", { numbers: [SALES], flow: shared });
    await go("/me");
    await leaveMessage(SALES, "+491702222222");
    await sees(voicemail, "1 new");
    await press(voicemail.getByRole("listitem").filter({ hasText: "Sales" }), "Play");
    await voicemail.getByText("1 new").waitFor({ state: "detached" });
  });

  await step("a call that she takes on her mobile reads as forwarded", async () => {
    const rule = { enabled: true, number: "+491703333333", require_keypress: false };
    await ask("PATCH", `users/${ute.id}`, {
      call_forward: { no_answer: { ...rule, after_seconds: 5 } },
    });
    const call = await peers("call", "carrier", DID);
    await peers("talk", call, await peers("gets_call", "carrier"));
    await peers("forget");
    await sees(calls, /^Forwarded to 0170 3333333$/);
  });

  await step("her page leads to the star code sheet", async () => {
    await ask("PUT", "star_codes", {});
    await press(page.locator(".me"), "Star codes");
    await sees(page, "*98 + mailbox");
    await audit(page);
  });
});
