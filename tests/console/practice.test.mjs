// A medical practice in Munich is built with the console alone, and each requirement is called.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { choose, fill, press, sees, tick, visit } from "./browser.mjs";
import { officeTest } from "./installer.mjs";

const [BASE, MAIN, PHARMACY] = ["+4989123456", "+49891234560", "+498955501234"];

const GREETINGS = {
  Willkommen: "Willkommen in der Praxis.",
  Mittagspause: "Wir haben Mittagspause.",
  Feierabend: "Wir haben Feierabend.",
  Urlaub: "Die Praxis macht Urlaub.",
  belegt: "Alle Leitungen sind belegt.",
};

const PRACTICE = {
  name: "Praxis",
  timezone: "Europe/Berlin",
  people: { 10: "Ute Lind", 11: "Jörg Müller", 12: "Eva Roth" },
  caller: "+491701111111",
  phrases: [...Object.keys(GREETINGS), "ist ungültig", "auf Platz", "Für neue Nachrichten"],
};

const WORKDAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday"];
const each = (days, hours) => Object.fromEntries(days.map((day) => [day, hours]));
const dayAfter = (days) => new Date(Date.now() + days * 86_400_000).toJSON().slice(0, 10);

officeTest(PRACTICE, async (it) => {
  const { page, peers, dialog } = it;
  async function callerHears(phrase) {
    await it.hears(await it.callIn(MAIN), phrase);
    await it.hangUp();
  }
  async function callerPresses(digit) {
    const call = await it.callIn(MAIN);
    await it.hears(call, "Willkommen");
    await peers("press", call, digit);
    return call;
  }
  async function previews(Date, Time, text) {
    await choose(page, { Day: "on a date" });
    await fill(page, { Date, Time });
    await it.previews(text);
  }
  async function addRule(kind, values, more) {
    await press(page, kind);
    await fill(dialog, values);
    await more?.();
    await press(dialog, "Save");
    await dialog.waitFor({ state: "detached" });
  }
  /** The calls must pass on any day, so the hours move instead of the clock. */
  async function setHours(name, isNow) {
    const later = new Date(dayAfter(3)).toLocaleDateString("en", { weekday: "long" });
    await visit(page, "Hours", name);
    const week = each([...WORKDAYS, "Saturday", "Sunday"], isNow ? "0-24" : "");
    await it.save({ ...week, [later]: "0-24" });
  }

  await it.step("menu, queue, mailbox and hours", async () => {
    await visit(page, "Settings");
    await choose(page, { "Language of prompts and desk phones": "German" });
    await it.save();
    for (const [name, text] of Object.entries(GREETINGS)) await it.typeGreeting(name, text);
    await it.uploadMusic("Musik");
    const box = { Name: "Rezepte", "Mailbox number": "60" };
    await it.add("Voicemail", "Add a mailbox", box, async () => {
      await fill(page, { "Send messages by email to": "rezepte@office.example" });
      await tick(page, "Ute Lind");
    });
    const queue = { "Maximum queue length": "3", "Longest wait, in seconds": "30" };
    await it.add("Queues", "Add a queue", { Name: "Termine", ...queue }, async () => {
      await tick(page.getByRole("group", { name: "Agents", exact: true }), "Eva Roth");
      await tick(page, "without a login", "Tell callers their position");
      await choose(page, { Music: "Musik" });
    });
    await it.addCallerList("Apotheken", "089 55501234");

    await it.addNumber("Auswahl", "50");
    await it.addStep("menu", { Greeting: "Willkommen" });
    await it.addOption("1", "wait in a queue", { Queue: "Termine" });
    await it.addStep("play", { Greeting: "belegt" }, "Presses 1");
    await it.addStep("send to voicemail", { Mailbox: "Rezepte" }, "Presses 1");
    await it.addOption("2", "send to voicemail", { Mailbox: "Rezepte" });
    await it.addStep("ring a person", {}, "Presses nothing");
    await tick(page, "Ute Lind");
    await it.saveNumber();

    await it.addNumber("Zentrale", "40");
    await it.addStep("time condition");
    const long = each(["Monday", "Tuesday", "Thursday"], "8:00-12:00, 14:00-18:00");
    await addRule("Opening hours", { Name: "Offen", ...each(WORKDAYS, "8:00-12:00"), ...long });
    const lunch = each(Object.keys(long), "12:00-14:00");
    await addRule("Opening hours", { Name: "Mittag", ...each(WORKDAYS, ""), ...lunch });
    await addRule("Holidays", { Name: "Feiertage" }, () =>
      choose(dialog, { "Public holidays of": "Germany: Bayern" }),
    );
    await addRule("Holidays", { Name: "Ferien" }, async () => {
      await press(dialog, "Add days of your own");
      await fill(dialog, { "First day": "2041-08-05", "Last day": "2041-08-18" });
    });
    await addRule("Night service", { Name: "Nacht" });
    for (const [branch, Greeting] of Object.entries({
      Nacht: "Feierabend",
      Ferien: "Urlaub",
      Feiertage: "Feierabend",
      Mittag: "Mittagspause",
      "Any other time": "Feierabend",
    }))
      await it.addStep("play", { Greeting }, branch);
    await it.addStep("route by caller", { "Caller list": "Apotheken" }, "Offen");
    await it.addStep("ring a person", {}, "On the list");
    await tick(page, "Jörg Müller");
    await it.addStep("use its steps", { Number: "Auswahl" }, "Not on the list");
    await it.saveNumber();
  });

  await it.meets("G6 a DDI block is mapped in one step, and gives the caller IDs", async () => {
    for (const [shows, number] of [
      ["The main number", MAIN],
      ["Each person’s DID", `${BASE}11`],
    ]) {
      await visit(page, "Numbers");
      await press(page, "Add a DID block");
      await fill(dialog, { "First DID ends in": "10", "Last DID ends in": "29" });
      await choose(dialog, {
        "Main number reaches": "Zentrale (40)",
        "Outgoing calls show": shows,
      });
      await it.submit({ "Base number": "089 123456", "Main number ends in": "0" }, "Map the block");
      await press(dialog, "Close");
      const leg = await it.reaches(await it.dial("11", "01702222222"), "carrier");
      assert.ok((await peers("header", leg, "P-Asserted-Identity")).includes(`${number}@`));
      await it.hangUp();
    }
    await it.reaches(await it.callIn(`${BASE}12`), "12");
  });

  await it.meets("G3 Bavarian holidays, and a vacation with its own announcement", async () => {
    await visit(page, "Numbers", "Zentrale");
    await previews("2041-08-06", "10:00", "Urlaub");
    // Corpus Christi
    await previews("2031-06-12", "10:00", "Feierabend");
    await visit(page, "Hours", "Ferien");
    await it.save({ "First day": dayAfter(-1), "Last day": dayAfter(12) });
    await callerHears("Urlaub");
    await it.save({ "First day": dayAfter(3) });
    await visit(page, "Hours", "Feiertage");
    await choose(page, { "Public holidays of": "No country" });
    await it.save();
  });

  await it.meets("G2 opening hours, with another announcement at lunch than at night", async () => {
    await visit(page, "Numbers", "Zentrale");
    await previews("2031-04-10", "13:00", "Mittagspause");
    await previews("2031-04-10", "15:00", "Apotheken");
    await previews("2031-04-09", "15:00", "Feierabend");
    await setHours("Offen", false);
    await setHours("Mittag", true);
    await callerHears("Mittagspause");
    await setHours("Mittag", false);
    await callerHears("Feierabend");
    await setHours("Offen", true);
    await callerHears("Willkommen");
  });

  await it.meets("G7 the menu has a queue, a mailbox and reception", async () => {
    await it.reaches(await callerPresses("1"), "12");
    await it.leaveMessage(await callerPresses("2"));
    await it.hears(await callerPresses("7"), "ist ungültig");
    await it.hangUp();
    await it.reaches(await it.callIn(MAIN), "10");
  });

  await it.meets("G8 three callers wait, hear their position, and end in a mailbox", async () => {
    await peers("let_ring", "12");
    const callers = [];
    for (let count = 0; count < 4; count++) callers.push(await callerPresses("1"));
    await it.hears(callers[3], "belegt");
    await peers("hears_now", callers[2], "music", 1);
    await it.hears(callers[2], "auf Platz");
    await peers("hears", callers[0], "beep", 0.2);
  });

  await it.meets("G1 prompts, emails and the employees' page are German", async () => {
    await it.hears(await it.dial("10", "*97"), "Für neue Nachrichten");
    await it.email("rezepte@office.example", "Neue Nachricht von");
    await visit(page, "People", "Ute Lind");
    await press(page, "Send an invitation");
    await it.email("Ihr Zugang zu");
    await sees(await it.welcome("10", { locale: "de-DE" }), "Nicht stören");
  });

  await it.meets("G4 a BLF key switches to night service, which ends by itself", async () => {
    await visit(page, "Hours", "Nacht");
    const clock = { timeZone: PRACTICE.timezone, timeStyle: "short" };
    const end = Math.ceil((Date.now() + 40_000) / 60_000) * 60_000;
    const time = new Date(end).toLocaleTimeString("de", clock);
    await it.save({ "Otherwise, switch off every day at": time });
    const key = await it.addKey("10", 2, "Nacht");
    await key.press();
    await key.shows(true);
    await callerHears("Feierabend");
    await sleep(end - Date.now());
    await key.shows(false);
    await callerHears("Willkommen");
  });

  await it.meets("G9 people dial as Germans do, but no premium number", async () => {
    await visit(page, "Settings");
    const barring = await it.unfold("Advanced", "Call barring");
    await press(barring, "Add to Call barring");
    await choose(barring, { "Call barring 1": "Premium rate", Action: "Block" });
    await it.save();
    for (const [dialed, sent] of [
      ["55501234", "55501234"],
      ["03023125100", "+493023125100"],
      ["0043158801234", "+43158801234"],
      ["116117", "116117"],
      // Only the rig's own switch is known to have no real emergency gateway.
      ...(process.env.RIG_ISOLATED ? ["110", "112"].map((number) => [number, number]) : []),
    ]) {
      const leg = await it.reaches(await it.dial("11", dialed), "carrier");
      assert.equal(await peers("number_of", leg), sent);
      await it.hangUp();
    }
    assert.equal(await peers("status", await it.dial("11", "09001234567")), 403);
    const hidden = await it.reaches(await it.dial("11", "*31%2301702222222"), "carrier");
    assert.match(await peers("header", hidden, "Privacy"), /id/);
  });

  await it.meets("G10 pharmacies skip the menu, a pest is blocked, faxes are emailed", async () => {
    await it.reaches(await it.callIn(MAIN, PHARMACY), "11");
    await visit(page, "Blocked callers");
    await it.submit({ Number: "0171 6666666" }, "Block");
    await sees(page, "Unblock");
    assert.ok((await peers("status", await it.callIn(MAIN, "+491716666666"))) >= 400);
    await it.addNumber("Fax", `${BASE}29`);
    await it.addStep("receive a fax");
    await fill(page, { "Email addresses that get it": "fax@office.example" });
    await it.saveNumber();
    await visit(page, "SIP trunks", "Telco");
    await it.save({ "Source IP addresses": it.real.host });
    await it.waitUntilApplied();
    await peers("fax", `${BASE}29`);
    await it.email("fax@office.example", "Subject: Fax von", "application/pdf");
  });

  // Callers have heard typed announcements, and the MP3 as the queue's music.
  await it.meets("G5 an announcement is recorded from a phone", async () => {
    await visit(page, "Greetings", "Willkommen");
    await press(page, "Upload or record");
    await choose(page, { "The phone that rings": "Eva Roth" });
    await press(page, "Record by phone");
    const eva = await peers("gets_call", "12");
    await peers("hears", eva, "beep", 0.2);
    for (const digit of "#1") await sleep(3000).then(() => peers("press", eva, digit));
    await sees(page, "Listen to it, and then save it.");
    await it.save();
    await peers("hears", await it.callIn(MAIN), "103", 2);
  });
});
