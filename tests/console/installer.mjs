// An installer who builds an office with the console alone, and calls it on a real switch.
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { browserTest, choose, fill, phoneOn, press, sees, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";
import { mailServer } from "./mail.mjs";

/** Names from tests/rig/media.py. */
const PHONE_TONES = ["101", "102", "103", "104", "106"];
const SPEECH_TONES = [
  "107",
  "109",
  "second mobile",
  "second 102",
  "ambulance",
  "second ambulance",
  "stranger",
  "warning",
];

export const csv = (...rows) => ({
  name: "list.csv",
  mimeType: "text/csv",
  buffer: Buffer.from(rows.join("\r\n")),
});

/**
 * The office has its `people`, of whom the first five have phones, a trunk, a mail server and a
 * speech service. That speaks each of the `phrases` as a tone of its own.
 */
export function officeTest(office, body) {
  browserTest(office.name, async ({ lab, open, step, context }) => {
    const real = await lab.takeRealSwitch();
    if (!real) return context.test("calls through the office", { skip: "needs a real switch" });
    await lab.start(["alpha"]);
    const page = await open({ locale: "en-US", timezoneId: office.timezone });
    const installer = new Installer({ lab, open, step, context, page, real, office });
    await step("people and phones", () => installer.addPeople());
    await step("trunk, email, speech and star codes", () => installer.addServices());
    await body(installer);
    await step("a rehearsal of the backup", async () => {
      const { callers, failures } = lab.rehearse();
      assert.ok(callers.total.connected > Object.keys(office.people).length);
      assert.deepEqual(failures, []);
    });
    if (installer.hasFailed) throw new Error("a requirement is not met");
  });
}

class Installer {
  constructor(parts) {
    Object.assign(this, parts, { peers: parts.real.peers, node: parts.lab.nodes[0] });
    this.dialog = this.page.getByRole("dialog");
  }

  async addPeople() {
    const { page, office } = this;
    await page.goto(this.node.run("console").link);
    await this.submit({ Name: "installer", Password: "a long password" }, "Continue");
    await this.submit({ "Name of the office": `${office.name} ${process.pid}` }, "Continue");
    await press(page, "Later");
    await visit(page, "People");
    await press(page, "Import a list");
    const people = Object.entries(office.people);
    const rows = people.map(([number, name]) => `${name},${number},${number}@office.example`);
    await this.import(csv("Name,Extension,Email", ...rows));
    await sees(page, `${rows.length} of ${rows.length} people were added.`);
    const phones = [];
    for (const [extension, name] of people.slice(0, PHONE_TONES.length)) {
      await visit(page, "People", name);
      await sees(page, `Extension ${extension}`);
      await press(page, "Set up again");
      phones.push({ ...(await phoneOn(page)), tone: PHONE_TONES[phones.length] });
    }
    await this.lab.connectPhones(phones);
    this.phones = phones;
    await visit(page, "Phones");
    await page.getByText("Desk phone provisioning").click();
    await fill(page, { "HTTPS address of the nodes": "https://phones.example" });
    await this.submit({ "Address of the switch": phones[0].server }, "Create the address");
    this.provisioning = new URL(await page.locator("details code").innerText()).pathname;
  }

  async addServices() {
    const { page, office } = this;
    await visit(page, "SIP trunks");
    await press(page, "Add a SIP trunk");
    await choose(page, { "Emergency calls": "Send them through this trunk" });
    const login = { Username: "telco", Password: "carrier secret" };
    await this.submit({ Name: "Telco", Server: this.real.carrier, ...login });
    await sees(page, "Registered");
    this.mail = await mailServer(this.lab);
    await visit(page, "Email");
    await choose(page, { Encryption: "None" });
    await this.save({ Server: this.mail.address, Sender: "pbx@office.example" });
    this.tones = Object.fromEntries(office.phrases.map((it, at) => [it, SPEECH_TONES[at]]));
    await visit(page, "Speech");
    await this.save({ "URL of the service": await this.peers("speech", this.tones) });
    await visit(page, "Star codes");
    await press(page, "Add the standard codes");
    await sees(page, "*97");
  }

  /** A requirement. If it fails, the next ones are still tried. */
  meets(name, run) {
    return this.context.test(name, async () => {
      try {
        await run();
      } catch (error) {
        this.hasFailed = true;
        await this.page.screenshot({ path: join(this.lab.folder, `${name.split(" ")[0]}.png`) });
        await this.page.goto(this.node.url);
        throw error;
      } finally {
        await this.hangUp();
      }
    });
  }

  // Forms

  async submit(values, button = "Save", within = this.page) {
    await fill(within, values);
    await press(within, button);
  }

  async save(values = {}) {
    await this.submit(values);
    await sees(this.page, /^Saved$/);
  }

  async import(file) {
    await this.page.getByLabel("File").setInputFiles(file);
    await press(this.page, "Show how it is read");
    await press(this.page, "Import");
  }

  /** Opens sections inside each other, and returns the last. */
  async unfold(...labels) {
    let group = this.page.locator("main");
    for (const label of labels) {
      const summary = group.locator("summary").getByText(label, { exact: true }).last();
      await summary.click();
      group = summary.locator("../..");
    }
    return group;
  }

  /** Adds an entry to a page's list. `more` fills in the rest of its form. */
  async add(title, button, values, more) {
    await visit(this.page, title);
    await press(this.page, button);
    await fill(this.page, values);
    await more?.();
    await press(this.page, "Save");
    await sees(this.page, /^Delete$/);
  }

  typeGreeting(Name, text) {
    return this.add("Greetings", "Add a greeting", { Name }, async () => {
      await press(this.page, "Type a text");
      await this.page.getByRole("textbox", { name: "Text", exact: true }).fill(text);
    });
  }

  uploadMusic(Name) {
    const file = join(import.meta.dirname, "../fixtures/tone-2950.mp3");
    const upload = () => this.page.getByLabel("From a file").setInputFiles(file);
    return this.add("Greetings", "Add a greeting", { Name }, upload);
  }

  async addCallerList(Name, number) {
    await this.add("Caller lists", "Add", { Name });
    await press(this.page, "Add a caller");
    await this.submit({ Number: number, Name }, "Save", this.dialog);
    await this.dialog.waitFor({ state: "detached" });
  }

  // The callflow editor

  async addNumber(Name, numbers) {
    await visit(this.page, "Numbers");
    await press(this.page, "Add a number");
    await fill(this.page, { Name, "Extension and outside numbers": numbers });
  }

  /** Adds a step at the end of the callflow, or of the branch with this label. */
  async addStep(kind, choices = {}, branch = undefined) {
    await (branch ? this.branch(branch) : this.page).locator("button.end").last().click();
    await this.page.locator("dialog input").fill(kind);
    await this.page.keyboard.press("Enter");
    // Until the next frame, the panel is still that of the step before.
    await this.dialog.waitFor({ state: "detached" });
    await choose(this.page.locator(".panel"), choices);
  }

  branch(name) {
    return this.page.locator(".tree").getByRole("group", { name, exact: true });
  }

  /** Gives the menu a digit, whose first step is of this kind. */
  async addOption(digit, kind, choices) {
    const { page } = this;
    await page.locator("button.step", { hasText: "Menu (IVR)" }).click();
    await press(page.locator(".keypad"), digit);
    await this.addStep(kind, choices, `Presses ${digit}`);
    await page.locator("button.step", { hasText: "Ring nobody" }).click();
    await press(page, "Remove this step");
  }

  async saveNumber() {
    await press(this.page.locator(".editor > header"), "Save");
    await this.page.getByRole("button", { name: "Saved" }).waitFor();
  }

  previews(text) {
    return this.page.locator(".question strong", { hasText: text }).waitFor();
  }

  // Phones and people

  /** Fetches a file as a Yealink does. */
  async provisioned(path) {
    const headers = { "User-Agent": "Yealink SIP-T46S 66.86.0.15" };
    return (await fetch(this.node.url + path, { headers })).text();
  }

  /** Gives a phone a BLF key. The phone watches the `value` that its configuration has for it. */
  async addKey(extension, place, choice) {
    const mac = `805ec0${extension.padStart(6, "0")}`;
    await visit(this.page, "Phones", this.office.people[extension]);
    await this.save({ "MAC address": mac });
    await choose(this.page, { [`Key ${place}`]: choice });
    await this.save();
    const file = await this.provisioned(`${this.provisioning}${mac}.cfg`);
    const [, value] = new RegExp(`linekey\\.${place}\\.value = (\\S+)`).exec(file);
    const lamp = await this.peers("watch", extension, value);
    const shows = (isLit) => this.peers("shows", lamp, isLit);
    return { file, value, shows, press: () => this.dialCode(extension, value) };
  }

  /** Waits for an email that has all of these texts. */
  email(...texts) {
    const find = () => this.mail.emails.find((one) => texts.every((text) => one.includes(text)));
    return eventually(`an email has ${texts}`, find, 90);
  }

  /** Opens the window of a person who accepts their invitation. */
  async welcome(extension, options) {
    const email = await this.email(`${extension}@office.example`, "recovery=");
    const page = await this.open({ timezoneId: this.office.timezone, ...options });
    await page.goto(/http\S+recovery=\S+/.exec(email)[0]);
    await page.locator("input[type=password]").fill("purple walrus sings 7");
    await page.keyboard.press("Enter");
    await sees(page, this.office.people[extension]);
    return page;
  }

  // Calls

  /** Returns when all changes so far are in force on the switch. */
  async waitUntilApplied() {
    for (const { id } of await this.node.ask("GET", "/v2/accounts")) {
      const report = await this.node.ask("POST", `/v2/accounts/${id}/wait`, { timeout: 60 });
      if (!report.confirmed) throw new Error(`not in force: ${JSON.stringify(report)}`);
    }
  }

  dial(extension, number) {
    return this.peers("call", extension, number);
  }

  async dialCode(extension, code) {
    await this.peers("ends", await this.dial(extension, code));
  }

  callIn(did, caller = this.office.caller) {
    return this.peers("call", "carrier", did, caller);
  }

  hears(call, phrase) {
    return this.peers("hears_mixed", call, this.tones[phrase]);
  }

  /** A phone or the carrier gets the call, and both sides hear each other. Returns that leg. */
  async reaches(call, name, within = 20) {
    const leg = await this.peers("gets_call", name, within);
    await this.peers("talk", call, leg);
    return leg;
  }

  async leaveMessage(call) {
    await this.peers("hears", call, "beep", 0.2);
    await sleep(4000);
    await this.hangUp();
  }

  /** Plays the first new message, which an outside caller has left. */
  async playsMessage(extension) {
    const call = await this.dial(extension, "*97");
    await sleep(2000);
    await this.peers("press", call, "1");
    await this.peers("hears", call, "customer", 2);
    await this.hangUp();
  }

  hangUp() {
    return this.peers("forget");
  }
}
