// A law firm in Chicago is built with the console alone, and each requirement is called.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { choose, fill, phoneOn, press, sees, tick, visit } from "./browser.mjs";
import { csv, officeTest } from "./installer.mjs";
import { eventually } from "./lab.mjs";

const [PARTNER, SECRETARY, ATTORNEY, PARALEGAL] = ["101", "102", "103", "104"];
const [MAIN, BRIDGE] = ["+13125550100", "+13125550150"];
const didOf = (extension) => `+13125550${extension}`;

const FIRM = {
  name: "Hale and Roth",
  timezone: "America/Chicago",
  people: { 101: "Grace Hale", 102: "Sam Ortiz", 103: "Dana Roth", 104: "Pat Kim" },
  caller: "+17735550177",
  phrases: ["Welcome to"],
};

officeTest(FIRM, async (it) => {
  const { page, peers, dialog } = it;
  const lit = (phone, isLit = true) =>
    eventually(
      `MWI of ${phone} is ${isLit}`,
      async () => (await peers("has_mwi", phone)) === isLit,
    );
  async function callerPresses(digit) {
    const call = await it.callIn(MAIN);
    await it.hears(call, "Welcome to");
    await peers("press", call, digit);
    return call;
  }
  async function setRule(extension, rule, values, choices = {}) {
    await visit(page, "People", FIRM.people[extension]);
    await press(page, "Edit the rules");
    await tick(page, rule);
    await choose(page, choices);
    await it.submit(values, "Save the rules");
    await sees(page, /^Calls go /);
  }

  await it.step("DIDs, the menu and its mailbox", async () => {
    await it.typeGreeting("Welcome", "Welcome to Hale and Roth.");
    await it.add("Dial by name", "Add", { Name: "Attorneys" });
    await tick(page, "Dana Roth");
    await it.save();
    await it.add("Voicemail", "Add a mailbox", { Name: "Intake", "Mailbox number": "300" }, () =>
      tick(page, "Sam Ortiz", "Pat Kim"),
    );
    await it.addNumber("Main", `100, ${MAIN}`);
    await it.addStep("menu", { Greeting: "Welcome" });
    await it.addOption("1", "dial by name", { Directory: "Attorneys" });
    await it.addOption("2", "send to voicemail", { Mailbox: "Intake" });
    await it.saveNumber();
    await visit(page, "Numbers");
    await press(page, "Add a DID block");
    await fill(dialog, { "First DID ends in": "101", "Last DID ends in": "109" });
    await it.submit({ "Base number": "(312) 555-0" }, "Map the block");
    await press(dialog, "Close");
    await visit(page, "Settings");
    await choose(page, { Reception: "Sam Ortiz (102)" });
    await it.save({ "Main number": MAIN });
  });

  await it.meets("L2 a shared mailbox lights two phones, and both can listen", async () => {
    for (const phone of [SECRETARY, PARALEGAL]) {
      await it.leaveMessage(await callerPresses("2"));
      await lit(SECRETARY);
      await lit(PARALEGAL);
      await it.playsMessage(phone);
    }
    await lit(PARTNER, false);
    const caller = await callerPresses("2");
    await sleep(1500);
    await peers("press", caller, "0");
    await it.reaches(caller, SECRETARY);
  });

  await it.meets("L3 callers dial by name, but not the unlisted partner", async () => {
    const caller = await callerPresses("1");
    for (const name of ["4253#", "7684#"])
      await sleep(4000).then(() => peers("press", caller, name));
    await it.reaches(caller, ATTORNEY);
    assert.equal(await peers("has_got_call", PARTNER), false);
  });

  await it.meets("L1 only the secretary gets through, until a key says otherwise", async () => {
    const through = { "Who still gets through": "That colleague (secretary)" };
    await setRule(PARTNER, "Forward all calls", { "Forward all calls to": SECRETARY }, through);
    const key = await it.addKey(PARTNER, 2, "Call forwarding");
    await key.shows(true);
    const client = await it.callIn(didOf(PARTNER));
    const desk = await it.reaches(client, SECRETARY);
    assert.equal(await peers("has_got_call", PARTNER), false);
    await peers("transfer", desk, PARTNER);
    await it.reaches(client, PARTNER);
    await it.hangUp();
    await it.reaches(await it.dial(ATTORNEY, PARTNER), SECRETARY);
    await it.hangUp();
    await key.press();
    await key.shows(false);
    await it.reaches(await it.callIn(didOf(PARTNER)), PARTNER);
  });

  await it.meets("L6 imported contacts are on desk phones, and name callers", async () => {
    await visit(page, "Contacts");
    await press(page, "Import contacts");
    await it.import(
      csv("Title,First Name,Last Name,Mobile Phone", "Ms.,Ruth,Vance,(773) 555-0177"),
    );
    await sees(page, "Contacts added: 1");
    const { file } = await it.addKey(SECRETARY, 2, "Grace Hale");
    const book = new URL(/phonebook\.data\.1\.url = (\S+)/.exec(file)[1]).pathname;
    assert.match(await it.provisioned(book), /Ruth Vance/);
    const leg = await it.reaches(await it.callIn(didOf(SECRETARY)), SECRETARY);
    assert.match(await peers("caller_of", leg), /Ruth Vance/);
  });

  await it.meets("L4 the desk rings, then the mobile, which has to press 1", async () => {
    await visit(page, "Voicemail", "Dana Roth");
    await choose(page, { "Transcribe messages": "Yes" });
    await it.save();
    const rule = { "When unanswered, forward to": "(773) 555-0142", "After (seconds)": "10" };
    await setRule(ATTORNEY, "Forward when unanswered", rule);
    for (const confirms of [true, false]) {
      await peers("let_ring", ATTORNEY);
      const [start, client] = [Date.now(), await it.callIn(didOf(ATTORNEY))];
      await peers("gets_call", ATTORNEY);
      const mobile = await peers("gets_call", "carrier");
      assert.ok(Date.now() - start > 9000);
      assert.equal(await peers("number_of", mobile), "+17735550142");
      await sleep(2000);
      if (!confirms) return it.leaveMessage(client);
      await peers("press", mobile, "1");
      await peers("talk", client, mobile);
      await it.hangUp();
    }
  });

  await it.meets("L5 that message is emailed with audio and text", () =>
    it.email("103@office.example", "Ruth Vance", "audio/", "Please call me back."),
  );

  await it.meets("L8 parking on a BLF key rings back; directed and group pickup", async () => {
    const key = await it.addKey(SECRETARY, 3, "Parking slot 1");
    const client = await it.callIn(didOf(SECRETARY));
    await peers("transfer", await it.reaches(client, SECRETARY), key.value);
    await key.shows(true);
    await peers("transfer", await it.reaches(client, SECRETARY, 70), key.value);
    await sleep(3000);
    await peers("talk", client, await it.dial(PARALEGAL, key.value));
    await key.shows(false);
    await it.add("Ring groups", "Add a ring group", { Name: "Desk" }, () =>
      tick(page, "Sam Ortiz"),
    );
    await it.addNumber("Pickup", "*8");
    await it.addStep("group pickup", { "Ring group": "Desk" });
    await it.saveNumber();
    for (const code of [`**${SECRETARY}`, "*8"]) {
      await it.hangUp();
      await peers("let_ring", SECRETARY);
      const caller = await it.callIn(didOf(SECRETARY));
      await peers("gets_call", SECRETARY);
      await sleep(1000);
      await peers("talk", caller, await it.dial(PARALEGAL, code));
    }
  });

  await it.meets("L9 an attorney's calls are exported", async () => {
    await it.reaches(await it.dial(ATTORNEY, "13125550188"), "carrier");
    await it.reaches(await it.dial(PARALEGAL, "13125550199"), "carrier");
    await it.hangUp();
    await visit(page, "Calls");
    await fill(page, { "Name or number": "Dana Roth" });
    await eventually("the export has her call alone", async () => {
      const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Export CSV")]);
      const text = await readFile(await file.path(), "utf8");
      return text.includes("3125550188") && !text.includes("3125550199");
    });
  });

  await it.meets("L10 a conference with a DID, intercom, paging and renumbering", async () => {
    await it.add("Conferences", "Add a conference", { Name: "Clients", PIN: "471108" });
    await it.addNumber("Bridge", `500, ${BRIDGE}`);
    await it.addStep("conference", { Conference: "Clients" });
    await it.saveNumber();
    const calls = [await it.callIn(BRIDGE), await it.dial(PARTNER, "500")];
    await sleep(2000);
    for (const call of calls) await peers("press", call, "471108#");
    await peers("talk", ...calls);
    await it.hangUp();
    const intercom = await it.reaches(await it.dial(PARTNER, `*0${SECRETARY}`), SECRETARY);
    assert.match(await peers("header", intercom, "Call-Info"), /answer-after=0/);
    await it.hangUp();
    await it.addNumber("Page", "600");
    await it.addStep("paging");
    await press(page, "Add to Members");
    await choose(page, { Type: "Person", Member: "Pat Kim" });
    await it.saveNumber();
    await it.dial(PARTNER, "600");
    await peers("hears", await peers("gets_call", PARALEGAL), PARTNER);
    await it.hangUp();

    await visit(page, "People", "Sam Ortiz");
    await it.save({ Extension: "120" });
    await it.dialCode(PARTNER, "*75");
    await it.reaches(await it.callIn(didOf(PARTNER)), SECRETARY);
    await it.hangUp();
    await it.reaches(await it.dial(SECRETARY, PARTNER), PARTNER);
  });

  await it.meets("L7 an attorney leaves, and nobody inherits her voicemail", async () => {
    await lit(ATTORNEY);
    await visit(page, "People", "Dana Roth");
    await press(page, "Send an invitation");
    const own = await it.welcome(ATTORNEY);
    await press(page, "Remove the person");
    await sees(dialog, "Attorneys");
    await choose(dialog, { Successor: "Pat Kim (104)" });
    await sees(dialog, /Pat Kim .*takes over/);
    await press(dialog, "Remove");
    await sees(page, "Dana Roth was removed.");
    await it.reaches(await it.callIn(didOf(ATTORNEY)), PARALEGAL);
    await it.hangUp();
    // By her extension: the paging number's row has her name too.
    await visit(page, "Numbers", PARALEGAL);
    const numbers = page.getByLabel("Extension and outside numbers");
    const before = await numbers.inputValue();
    await numbers.fill(`${before}, ${ATTORNEY}`);
    await it.saveNumber();
    await it.reaches(await it.dial(PARTNER, ATTORNEY), PARALEGAL);
    assert.equal(await peers("status", await it.dial(ATTORNEY, PARTNER)), 403);
    await own.reload();
    await sees(own, "Forgot your password?");
    await it.hangUp();

    await numbers.fill(before);
    await it.saveNumber();
    await visit(page, "People");
    await press(page, "Add a person");
    await it.submit({ "First name": "Lee", "Last name": "Novak", Extension: ATTORNEY }, "Add");
    const phone = { ...(await phoneOn(page)), tone: ATTORNEY };
    await peers("register", phone);
    await it.reaches(await it.dial(PARTNER, ATTORNEY), phone.username);
    await assert.rejects(it.playsMessage(phone.username), /does not hear customer/);
  });
});
