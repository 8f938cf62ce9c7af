// An office's admin is warned, enters addresses and names people, who then see an emergency call.
import assert from "node:assert/strict";
import {
  audit,
  browserTest,
  choose,
  fill,
  press,
  sees,
  statusOf,
  tick,
  visit,
} from "./browser.mjs";

browserTest("emergency calls", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [[alpha], password] = [lab.nodes, "a long password"];
  const { id } = alpha.run("account", "create", "Harbor", "--realm", "harbor.example");
  const below = (rest) => `/v2/accounts/${id}/${rest}`;
  async function join(first_name, last_name, is_admin = false) {
    const username = first_name.toLowerCase();
    await alpha.ask("PUT", below("people"), {
      first_name,
      last_name,
      username,
      password,
      is_admin,
    });
    const page = await open();
    await page.goto(alpha.url);
    await fill(page, { "Email or username": username, Password: password });
    await press(page, "Log in");
    return page;
  }
  const [ben, cleo] = [await join("Ben", "Okafor"), await join("Cleo", "Marsh")];
  const page = await join("Ada", "Lindqvist", true);
  const dialog = page.getByRole("dialog");
  const edit = (row) => press(page.getByRole("row", { name: row }), "Edit");

  await step("Home warns at once, and the first carrier asks", async () => {
    await sees(page, "Emergency calls fail on fs1: no carrier takes them");
    await sees(page, "Phones have no emergency address or callback number");
    await audit(page);
    await press(page, "Open SIP trunks");
    await press(page, "Add a SIP trunk");
    await fill(page, {
      Name: "Telco",
      Server: "192.0.2.10",
      Username: "trunk",
      Password: "secret",
    });
    await press(page, "Save");
    await sees(page, "Choose whether this trunk takes emergency calls.");
    await choose(page, { "Emergency calls": "Send them through this trunk" });
    await audit(page);
    await press(page, "Save");
    await sees(page, "Test call");
    assert.equal((await alpha.ask("GET", below("resources")))[0].emergency, true);
  });

  await step("sites and phones get addresses", async () => {
    await visit(page, "Emergency calls");
    await edit("Main address");
    await fill(page, {
      "Street and number": "1 Main St",
      City: "Chicago",
      "Callback number": "12",
    });
    await press(dialog, "Save");
    await sees(page, "Is not a valid phone number");
    await audit(page);
    await fill(page, { "Callback number": "+1 312 555 0100" });
    await press(dialog, "Save");
    await press(page, "Add a site");
    await fill(page, { Name: "St. Paul depot", "Street and number": "2 Oak St", City: "St. Paul" });
    await fill(page, { "Callback number": "+16515550199" });
    await press(dialog, "Save");
    await edit("Cleo");
    await choose(page, { Site: "St. Paul depot" });
    await fill(page, { "Floor, suite or room": "Dock 2" });
    await press(dialog, "Save");
    await sees(page, "St. Paul depot: 2 Oak St, Dock 2, St. Paul");
    await tick(page, "Ben Okafor");
    await fill(page, { "Other email addresses": "guard@harbor.example" });
    await press(page, "Save");
    await sees(page, "Ask your operator to set up a mail server.");
  });

  await step("admins and named people see a call on any page, and nobody else", async () => {
    const { phones } = await alpha.ask("GET", below("emergency"));
    const phone = phones.find(({ site }) => site);
    for (const [number, kind] of Object.entries({ 911: "real", 933: "test" })) {
      const call = [kind, number, id, phone.id, phone.callback_number, "102", kind].join(" ");
      const command = `luarun fipple_alert.lua record ${call}`;
      await alpha.ask("POST", "/v2/cluster/switches/fs1/api", { command });
    }
    for (const one of [page, ben]) {
      await sees(one, "Emergency call: Cleo Marsh dialed 911");
      await sees(one, "Test call: Cleo Marsh dialed 933");
      await sees(one, "Callback number (651) 555-0199");
      await audit(one);
    }
    const read = async (path) => (await (await fetch(path)).json()).data;
    assert.deepEqual(await cleo.evaluate(read, below("emergency_calls")), []);
    assert.equal(await statusOf(ben, below("emergency")), 403);
    await press(ben, "Dismiss");
    await ben.reload();
    await sees(ben, "dialed 911");
    assert.equal(await ben.getByText("dialed 933").count(), 0);
  });

  await step("a deleted site leaves no wrong address", async () => {
    await press(page, "Delete");
    await press(dialog, "Delete");
    await sees(page, /Phones have no emergency address: .*Cleo/);
  });
});
