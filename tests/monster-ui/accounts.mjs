// The apps Accounts and My Account, as a reseller uses them.
import assert from "node:assert/strict";
import { WITHOUT_TOURS } from "./company.mjs";
import { NUMBERS } from "./numbers.mjs";
import { BOB, visit } from "./people.mjs";

async function customer({ node, ask }, path = "") {
  const [{ id }] = await ask("GET", "children");
  return node.ask("GET", `/v2/accounts/${id}/${path}`);
}

async function openCustomer(ui) {
  await ui.open("accounts");
  await ui.click(".account-list-element .account-link");
}

export const accounts = {
  async "makes a customer with the wizard"(company) {
    const { ui } = company;
    await ui.open("accounts");
    await ui.click(".account-list-add");
    const address = {
      accountName: "Dock",
      addressLine1: "1 Pier Road",
      city: "Chicago",
      state: "IL",
      zip: "60601",
    };
    for (const [name, value] of Object.entries(address))
      await ui.fill({ [`accountInfo.${name}`]: value });
    await ui.choose('[name="accountInfo.country"]', "United States");
    while (await ui.find("#next").count()) await ui.click("#next");
    await ui.click("#done");
    assert.equal((await customer(company)).name, "Dock");
  },

  async "renames him, and sets his limits"(company) {
    const { ui } = company;
    await openCustomer(ui);
    await ui.click("[data-name=accountsmanager_account_name] .settings-link");
    await ui.fill({ name: "Dock Ltd" });
    await ui.click(".change");
    await ui.click('a[href="#accountsmanager_limits_tab"]');
    await ui.click("#accountsmanager_limits_save");
    await ui.click('a[href="#accountsmanager_restrictions_tab"]');
    await ui.click("#accountsmanager_uirestrictions_save");
    assert.equal((await customer(company)).name, "Dock Ltd");
  },

  async "gives him an admin"(company) {
    const { ui } = company;
    await openCustomer(ui);
    await ui.click("[data-name=accountsmanager_account_admins] .settings-link");
    await ui.click("#accountsmanager_new_admin_btn");
    await ui.fill({ first_name: "Eve", last_name: "Ward", email: "eve@example.com" });
    await ui.click(".admin-add-btn");
    assert.equal((await customer(company, "users"))[0].priv_level, "admin");
  },

  async "gives him a number"(company) {
    const { ui } = company;
    await ui.open("numbers");
    await ui.tick(`.number-box[data-phonenumber="${NUMBERS.customer}"] input`);
    await ui.click("#move_numbers");
    await ui.click(".accounts-dropdown .account-link", "Dock");
    await ui.click("#move_action");
    assert.deepEqual(Object.keys((await customer(company, "phone_numbers")).numbers), [
      NUMBERS.customer,
    ]);
  },

  async "works in his account"(company) {
    const { ui, node } = company;
    await openCustomer(ui);
    await ui.click("#accountsmanager_use_account_btn");
    for (const app of ["callflows", "numbers", "pbxs", "voicemails", "webhooks"])
      await ui.open(app);
    await visit(ui, "strategy");
    const codes = node.run("account", "features", "Dock Ltd");
    const codeTo = (words) => codes.find(({ about }) => about.startsWith(words)).code;
    // SmartPBX came first here.
    assert.deepEqual([codeTo("take the call"), codeTo("leave a message")], ["*87EXT", "**MAILBOX"]);
    const numbers = (await customer(company, "callflows?has_key=featurecode")).map(
      ({ featurecode }) => featurecode.number,
    );
    assert.equal(new Set(numbers).size, numbers.length, `${numbers}`);
    await ui.page.reload();
    await ui.settle();
  },

  async "opens My Account, and changes the time zone"({ ui, find }) {
    await ui.open("voip");
    await ui.click("#main_topbar_myaccount a");
    for (const page of ["account", "user"])
      await ui.click(`.myaccount-element[data-module=${page}]`);
    await ui.click("[data-name=language] .settings-link, [data-name=timezone] .settings-link");
    await ui.choose("#myaccount [name=timezone]", "Berlin");
    await ui.click("#myaccount .change");
    assert.equal((await find("users", "Ada", "first_name")).timezone, "Europe/Berlin");
  },

  async "shows no app for admins to others"({ ui, ask, find }) {
    const bob = await find("users", "Bob", "first_name");
    await ask("PATCH", `users/${bob.id}`, { ui_help: WITHOUT_TOURS });
    await ui.page.context().clearCookies();
    await ui.logIn(BOB);
    const apps = await ui.page.evaluate(() => window.monster.apps.auth.currentUser.appList);
    assert.deepEqual(apps ?? [], []);
  },
};
