// Eight less common features are built without JSON. On a real switch, calls then use them.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { audit, browserTest, choose, fill, press, sees, tick, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";
import { smallOffice } from "./small-office.mjs";

browserTest("less common features", async ({ lab, open, step, context }) => {
  const real = await lab.takeRealSwitch();
  const { page, ask, people } = await smallOffice({ lab, open });
  const [ute, eva, jan] = people;
  const says = (text) => page.locator(".question strong", { hasText: text }).waitFor();
  async function addStep(kind, where = page) {
    await where.locator("button.end").last().click();
    await page.locator("dialog input").fill(kind);
    await page.keyboard.press("Enter");
  }
  async function addNumber(Name, number, kind) {
    await visit(page, "Numbers");
    await press(page, "Add a number");
    await fill(page, { Name, "Extension and outside numbers": number });
    await addStep(kind);
  }
  async function saveNumber() {
    await press(page, "Save");
    await page.getByRole("button", { name: "Saved" }).waitFor();
    return ask("GET", `callflows/${page.url().split("/").at(-1)}`);
  }
  async function add(title, Name) {
    await visit(page, title);
    await press(page, "Add");
    await fill(page, { Name });
    await press(page, "Save");
  }
  async function unfold(...labels) {
    let group = page.locator("main");
    for (const label of labels) {
      const summary = group.locator("summary").getByText(label, { exact: true }).first();
      await summary.click();
      group = summary.locator("../..");
    }
    return group;
  }
  const save = () => press(page, "Save").then(() => sees(page, /^Saved$/));

  await step("dial by name", async () => {
    await add("Dial by name", "Staff");
    await tick(page, "Eva Roth");
    await press(page, "Save");
    await sees(page, "Saved");
    await audit(page);
    await addNumber("Names", "411", "dial by name");
    await choose(page, { Directory: "Staff" });
    await says("The caller dials by name in Staff.");
    const { flow } = await saveNumber();
    assert.ok((await ask("GET", `users/${eva.id}`)).directories[flow.data.id]);
  });

  await step("group pickup", async () => {
    await addNumber("Pickup", "*8", "group pickup");
    await choose(page, { "Ring group": "Sales" });
    await says("The caller picks up a call for Sales.");
    await choose(page, { "Group pickup": "Nothing is picked up" });
    await says("(Nothing is picked up) → the call ends.");
    await saveNumber();
  });

  await step("paging", async () => {
    await addNumber("Page", "600", "paging");
    await press(page, "Add to Members");
    await choose(page, { Type: "Person", Member: "Eva Roth" });
    await says("The caller pages Eva Roth.");
    await audit(page);
    const { flow } = await saveNumber();
    assert.deepEqual(flow.data.endpoints, [{ endpoint_type: "user", id: eva.id }]);
  });

  await step("routing by caller", async () => {
    await add("Caller lists", "VIPs");
    await press(page, "Add a caller");
    await fill(page.getByRole("dialog"), { Number: "103", Name: "Jan" });
    await press(page.getByRole("dialog"), "Save");
    await page.getByRole("button", { name: "Remove 103" }).waitFor();
    await addNumber("Boss", "601", "vip");
    await choose(page, { "Caller list": "VIPs" });
    for (const [name, who] of Object.entries({ "On the list": "Ute", "Not on the list": "Eva" })) {
      await addStep("ring a person", page.getByRole("group", { name, exact: true }));
      await tick(page, who);
      await choose(page, { "Route by caller": name });
      await says(`The caller is looked up in VIPs (${name}) → it rings ${who}`);
    }
    assert.equal((await saveNumber()).flow.children.match.data.id, ute.id);
  });

  await step("a block of DIDs", async () => {
    await addNumber("Block", "+49 89 12345 XXX", "extension at the end");
    await says("The call continues with the last digits of the dialed number.");
    assert.deepEqual((await saveNumber()).patterns, ["^\\+498912345(\\d{3})$"]);
    await visit(page, "Numbers");
    await sees(page, "+498912345XXX");
  });

  await step("follow-me with confirmation", async () => {
    const gateways = [{ server: "127.0.0.1", port: 9, ping: false }];
    const trunk = await ask("PUT", "resources", { name: "Telco", gateways });
    await visit(page, "People", "Jan Weber");
    const group = await unfold("Advanced", "Call forwarding");
    await fill(group, { "Forward them to": "+491702222222" });
    await choose(group, {
      Enabled: "Yes",
      "Ring only the forwarding number": "No",
      "Press 1 to accept": "Yes",
    });
    await save();
    await audit(page);
    const expected = {
      enabled: true,
      number: "+491702222222",
      substitute: false,
      require_keypress: true,
    };
    assert.deepEqual((await ask("GET", `users/${jan.id}`)).call_forward, expected);
    await ask("DELETE", `resources/${trunk.id}`);
  });

  await step("a recording policy, which the hand-made form does not undo", async () => {
    await visit(page, "Settings");
    const exceptions = ["Call recording", "Exceptions", "Inbound calls", "Outside calls"];
    await choose(await unfold("Advanced", ...exceptions), { Enabled: "Yes" });
    await fill(page, { "Missed calls before agent logout": "4" });
    await save();
    assert.equal(await page.getByLabel("Missed callers before an agent").inputValue(), "4");
    await audit(page);
    assert.deepEqual((await ask("GET", "")).call_recording, {
      inbound: { offnet: { enabled: true } },
    });
  });

  await step("*2, and the list of star codes", async () => {
    await visit(page, "Star codes");
    await press(page, "Add the standard codes");
    await sees(page, "*72…Call forwarding: Turn onThe caller turns call forwarding on");
    await unfold("In-call feature codes", "Digits after *");
    await press(page, "Add to Digits after *");
    await fill(page, { "Digits after * 1": "2" });
    await choose(page, { Feature: "Record the call" });
    await save();
    await audit(page);
    assert.deepEqual((await ask("GET", "")).metaflows.numbers, { 2: { module: "record_call" } });
  });

  if (!real) return context.test("calls through the office", { skip: "needs a real switch" });
  const { peers } = real;
  const call = (name, run) => step(name, () => run().then(() => peers("forget")));
  const reaches = async (caller, phone) => peers("talk", caller, await peers("gets_call", phone));
  await lab.connectPhones(people.map(({ phone }) => phone));
  await call("a VIP reaches Ute", async () => reaches(await peers("call", "103", "601"), "101"));
  await call("others reach Eva", async () => reaches(await peers("call", "101", "601"), "102"));
  await call("a DID of the block reaches its extension", async () =>
    reaches(await peers("call", "101", "+498912345102"), "102"),
  );
  await call("a page is heard", async () => {
    await peers("call", "101", "600");
    await peers("hears", await peers("gets_call", "102"), "101");
  });
  await call("ROT reaches Eva Roth", async () => {
    const caller = await peers("call", "101", "411");
    await sleep(2000);
    await peers("press", caller, "768#");
    await reaches(caller, "102");
  });
  await call("*2 records", async () => {
    const caller = await peers("call", "101", "102");
    await reaches(caller, "102");
    await peers("press", caller, "*2");
    await sleep(5000);
    await peers("forget");
    await eventually("it is stored", async () => (await ask("GET", "recordings")).length);
  });
  await call("*8 picks up", async () => {
    await peers("let_ring", "102");
    const caller = await peers("call", "101", "102");
    await eventually("it rings", () => peers("has_got_call", "102"));
    await peers("talk", caller, await peers("call", "103", "*8"));
  });
});
