// SmartPBX: people, their phones and mailboxes, and groups.
import assert from "node:assert/strict";
import { eventually } from "../console/lab.mjs";
import { NUMBERS } from "./numbers.mjs";

export const BOB = { username: "bob@example.com", password: "Anchor-of-9", account: "Harbour" };

/** Opens a page of SmartPBX. */
export async function visit(ui, page) {
  await ui.open("voip");
  await ui.click(`.category#${page}`);
}

/** Opens a cell of the row with this text. */
export async function openCell(ui, page, text, cell) {
  await visit(ui, page);
  await ui.find(".grid-row", text).locator(`.grid-cell[data-type=${cell}]`).click();
  await ui.settle();
}

/** Takes a number from the dialog with the spare ones. */
export async function takeSpare(ui, number) {
  await ui.click(".spare-link");
  await ui.click(".ui-dialog .monster-listing-box", number.slice(-4));
  await ui.click(".ui-dialog .proceed");
}

async function addUser(ui, name, extension, { password = "Anchor-of-9", getsEmail } = {}) {
  await visit(ui, "users");
  await ui.click(".add-user");
  await ui.fill({
    "user.first_name": name,
    "user.last_name": "Miller",
    "user.username": `${name.toLowerCase()}@example.com`,
    "user.password": password,
    "callflow.extension": extension,
  });
  if (getsEmail) await ui.tick('[name="user.send_email_on_creation"]');
  await ui.click(".create_user:not([data-action])");
  await ui.sees(".grid-row", new RegExp(`${name} Miller\\s*${extension}`));
}

/** Switches on a feature of Bob, and returns his document. */
export async function setFeature({ ui, find }, feature, fill = async () => {}) {
  await openCell(ui, "users", "Bob", "features");
  await ui.click(`.feature[data-feature=${feature}]`);
  await ui.tick(".ui-dialog .switch-state");
  await fill();
  await ui.click(".ui-dialog .save");
  return find("users", "Bob", "first_name");
}

export const people = {
  async "adds people with mailboxes"({ ui, find }) {
    await addUser(ui, "Bob", "101");
    await addUser(ui, "Cleo", "102");
    await find("vmboxes", "102", "mailbox");
  },

  async "sends a new person his login"({ ui, mail }) {
    await addUser(ui, "Dan", "103", { getsEmail: true });
    const email = await eventually("the email comes", () => mail.emails[0]);
    assert.match(email, /dan@example.com[^]*\?recovery=/);
  },

  async "gives them phones, which register with what the page shows"({ ui, peers, realm }) {
    for (const [name, username] of [
      ["Bob", "101"],
      ["Cleo", "102"],
      ["Dan", "103"],
    ]) {
      await openCell(ui, "users", name, "devices");
      await ui.click(".add-device");
      await ui.click(".create-device[data-type=softphone]");
      await ui.fill({ name: `${name}'s phone`, "sip.username": username });
      await ui.click(".ui-dialog .save");
      await ui.click(".save-devices");
      await visit(ui, "devices");
      await ui.find(".grid-row", `${name}'s phone`).locator("[data-action=edit]").click();
      const password = await ui.find('[name="sip.password"]').inputValue();
      await ui.click(".ui-dialog .save");
      await peers("register", { username, password, realm });
    }
    await peers("talk", await peers("call", "101", "102"), await peers("gets_call", "102"));
  },

  async "adds a phone of each other kind, and counts those that are off"({ ui, find }) {
    const outside = { "call_forward.number": "+13125550177" };
    const kinds = {
      sip_device: {},
      cellphone: outside,
      smartphone: outside,
      landline: outside,
      ata: {},
      sip_uri: { "sip.route": "sip:door@example.com" },
    };
    for (const [kind, fields] of Object.entries(kinds)) {
      await visit(ui, "devices");
      await ui.click(".add-device");
      await ui.click(`.create-device[data-type=${kind}]`);
      await ui.fill({ name: kind, ...fields });
      await ui.click(".ui-dialog .save");
      await find("devices", kind);
    }
    await ui.open("voip");
    await ui.sees("#myoffice_container", /Unregistered Devices\s*3|3\s*Unregistered Devices/);
  },

  async "gives a person a number"({ ui, peers }) {
    await openCell(ui, "users", "Bob", "numbers");
    await takeSpare(ui, NUMBERS.bob);
    await ui.click(".save-numbers");
    await peers(
      "talk",
      await peers("call", "carrier", NUMBERS.bob),
      await peers("gets_call", "101"),
    );
  },

  async "changes a person"({ ui, find }) {
    await openCell(ui, "users", "Bob", "name");
    await ui.fill({ last_name: "Mason", "extra.ringingTimeout": "3" });
    await ui.click(".save-user");
    assert.equal((await find("users", "Bob", "first_name")).last_name, "Mason");
  },

  async "sets his features"(company) {
    const { ui, ask } = company;
    let bob = await setFeature(company, "caller_id");
    assert.equal(bob.caller_id.external.number, NUMBERS.bob);
    bob = await setFeature(company, "hotdesk", async () => {
      await ui.tick(".ui-dialog [name=require_pin]");
      await ui.fill({ id: "1010", pin: "2468" });
    });
    assert.equal(bob.hotdesk.id, "1010");
    // The form checks the PIN that it got.
    await setFeature(company, "hotdesk");
    await setFeature(company, "vmbox", () => ui.tick(".ui-dialog [name=vm_to_email_enabled]"));
    await setFeature(company, "find_me_follow_me");
    await setFeature(company, "music_on_hold", async () => {
      await ui.click(".ui-dialog .upload-toggle");
      await ui.upload(".ui-dialog .upload-input", 2950);
      await ui.click(".ui-dialog .upload-submit");
    });
    bob = await setFeature(company, "do_not_disturb");
    assert.ok(bob.do_not_disturb.enabled);
    await ask("PATCH", `users/${bob.id}`, { do_not_disturb: { enabled: false } });
  },

  async "his music plays on hold"({ peers }) {
    const [cleo, bob] = [await peers("call", "102", "101"), await peers("gets_call", "101")];
    await peers("talk", cleo, bob);
    await peers("hold", bob);
    await peers("hears", cleo, "music");
  },

  async "forwards his calls"(company) {
    const { ui, peers, ask } = company;
    await openCell(ui, "users", "Bob", "features");
    await ui.click(".feature[data-feature=call_forward], .feature[data-feature=call_forwarding]");
    await ui.click(".ui-dialog .feature-select-mode button[data-value=on]");
    await ui.fill({ number: "+13125550177" });
    await ui.click(".ui-dialog .save");
    const bob = await company.find("users", "Bob", "first_name");
    assert.ok(bob.call_forward.enabled);
    await peers("call", "102", "101");
    await peers("gets_call", "carrier");
    await ask("PATCH", `users/${bob.id}`, { call_forward: { enabled: false } });
  },

  async "saves a mailbox with a PIN twice"({ ui, find }) {
    for (const change of [{ pin: "1357" }, { name: "Cleo's box" }]) {
      await visit(ui, "vmboxes");
      await ui.find(".grid-row", "Cleo").locator(".settings").click();
      await ui.fill(change);
      assert.equal(await ui.find("[name=pin]").inputValue(), "1357");
      await ui.click(".ui-dialog .save");
    }
    await find("vmboxes", "Cleo's box");
  },

  async "makes a group, which rings"({ ui, peers }) {
    await visit(ui, "groups");
    await ui.click(".add-group");
    await ui.fill({ name: "Sales", "extra.extension": "200" });
    await ui.drag(ui.find(".available-users li", "Cleo"), ui.find(".selected-users"));
    await ui.click("#create_group");
    await openCell(ui, "groups", "Sales", "members");
    await ui.click(".save-groups");
    await peers("talk", await peers("call", "101", "200"), await peers("gets_call", "102"));
  },
};
