// The app PBX Connector.
import assert from "node:assert/strict";
import { NUMBERS } from "./numbers.mjs";

/** Returns the password that the form has chosen. */
async function addPbx(ui, name, username) {
  await ui.open("pbxs");
  if (await ui.find("#add_pbx").count()) await ui.click("#add_pbx");
  await ui.click(".pbx.asterisk");
  await ui.find("#server_name").fill(name);
  await ui.click(".next-step");
  await ui.tick('[name="auth.auth_method"][value=Password]');
  await ui.fill({ "auth.auth_user": username });
  const password = await ui.page.locator("#auth_password").inputValue();
  while (await ui.find(".next-step").count()) await ui.click(".next-step");
  await ui.click(".submit-btn");
  return password;
}

async function openPbx(ui, name) {
  await ui.open("pbxs");
  await ui.click(".pbx-wrapper", name);
}

async function moveNumber(ui, from, to) {
  await openPbx(ui, from);
  await ui.click(`.number-wrapper[data-phone_number="${NUMBERS.pbx}"]`);
  await ui.click("#move_numbers");
  await ui.click(".pbx-dropdown", to);
  await ui.click(".ui-dialog #confirm_button");
}

/** A customer calls the number, and talks to the PBX with this login. */
async function reaches(peers, username) {
  await peers(
    "talk",
    await peers("call", "carrier", NUMBERS.pbx),
    await peers("gets_call", username),
  );
  await peers("forget");
}

export const trunks = {
  async "adds two PBXs"({ ui, peers, realm }) {
    for (const [name, username] of [
      ["North", "106"],
      ["South", "107"],
    ]) {
      const password = await addPbx(ui, name, username);
      await peers("register", { username, password, realm });
    }
    await peers(
      "talk",
      await peers("call", "107", "13125550177"),
      await peers("gets_call", "carrier"),
    );
  },

  async "gives one a number"({ ui, peers }) {
    await openPbx(ui, "North");
    await ui.click("#unassigned_numbers_header");
    await ui.click(`.unassigned-number[data-phone_number="${NUMBERS.pbx}"]`);
    await ui.click(".link-box.assign");
    await reaches(peers, "106");
  },

  async "moves the number there and back"({ ui, peers }) {
    await moveNumber(ui, "North", "South");
    await reaches(peers, "107");
    await moveNumber(ui, "South", "North");
    await reaches(peers, "106");
    await moveNumber(ui, "North", "South");
  },

  async "deletes the first, and the second keeps its registration"({ ui, peers }) {
    await openPbx(ui, "North");
    // A message covers its menu.
    await ui.page.locator("#delete_pbx").dispatchEvent("click");
    await ui.click(".ui-dialog #confirm_button");
    await reaches(peers, "107");
    assert.equal(await peers("has_got_call", "106"), false);
  },

  async "takes the number back"({ ui, ask }) {
    await openPbx(ui, "South");
    await ui.click(`.number-wrapper[data-phone_number="${NUMBERS.pbx}"]`);
    await ui.click("#remove_numbers");
    await ui.click(".ui-dialog #confirm_button");
    assert.equal((await ask("GET", "phone_numbers")).numbers[NUMBERS.pbx].used_by, undefined);
  },
};
