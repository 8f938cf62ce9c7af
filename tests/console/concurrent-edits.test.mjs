// A form saves only what was edited in it, so it undoes nobody else's change.
import assert from "node:assert/strict";
import { browserTest, choose, fill, logIn, press, sees, tick, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";
import { smallOffice } from "./small-office.mjs";

const MAIN_NUMBER = "+493023125100";
const LANGUAGE = "Language of prompts and desk phones";

async function save(page) {
  await press(page, "Save");
  await sees(page, /^Saved$/);
}

/** The data of each write that a page sends while it saves. */
async function writesOfSaving(page) {
  const writes = [];
  const note = (request) => {
    // The page's warnings come from a dry run.
    if (request.method() === "GET" || /dry_run|validation/.test(request.url())) return;
    writes.push(request.postDataJSON().data);
  };
  page.on("request", note);
  await save(page);
  page.off("request", note);
  return writes;
}

browserTest("two people edit one office", async ({ lab, open, step }) => {
  const { node, page, ask, go, people } = await smallOffice({ lab, open, hasExample: false });

  await step("saving Settings keeps the caller ID that the example has set", async () => {
    await visit(page, "Numbers");
    await press(page, "Start from an example");
    await fill(page, { "Outside number": MAIN_NUMBER });
    await press(page, "Add");
    await sees(page, "Time condition");
    const before = await ask("GET", "");
    assert.ok(before.operator_number);
    await visit(page, "Settings");
    assert.equal(await page.getByLabel("Main number", { exact: true }).inputValue(), MAIN_NUMBER);
    await choose(page, { [LANGUAGE]: "German" });
    await save(page);
    const { language, caller_id, operator_number } = await ask("GET", "");
    assert.deepEqual(
      [language, caller_id.external.number, operator_number],
      ["de-de", MAIN_NUMBER, before.operator_number],
    );
  });

  const login = { username: "eva", password: "her long password" };
  await ask("PATCH", `people/${people[1].id}`, { ...login, is_admin: true });
  const other = await open();
  await logIn(other, node.url, login.username, login.password);

  await step("each of two admins changes another setting", async () => {
    await visit(other, "Settings");
    await fill(other, { "Name of the office": "Bakery" });
    await fill(page, { "Main number": "+493023125199" });
    await save(page);
    assert.deepEqual(await writesOfSaving(other), [{ name: "Bakery" }]);
    const { name, caller_id } = await ask("GET", "");
    assert.deepEqual([name, caller_id.external.number], ["Bakery", "+493023125199"]);
    const number = other.getByLabel("Main number", { exact: true });
    await eventually("it is shown", async () => (await number.inputValue()) === "+493023125199");
  });

  await step("a saved value can be changed back, and a field can be cleared", async () => {
    await fill(other, { "Name of the office": "Office", "Main number": "" });
    await save(other);
    const { name, caller_id } = await ask("GET", "");
    assert.deepEqual([name, caller_id?.external?.number], ["Office", undefined]);
  });

  await step("each adds another member to a group", async () => {
    const { id } = await ask("PUT", "groups", { name: "Bakers", endpoints: {} });
    await go(`/groups/${id}`);
    await tick(page, "Ute Lind");
    await ask("PATCH", `groups/${id}`, { endpoints: { [people[2].id]: { type: "user" } } });
    await save(page);
    const { endpoints } = await ask("GET", `groups/${id}`);
    assert.deepEqual(Object.keys(endpoints).toSorted(), [people[0].id, people[2].id].toSorted());
  });

  await step("each changes another field of a trunk's gateway", async () => {
    const gateway = { server: "127.0.0.1", port: 9, username: "old", password: "a password" };
    const { id } = await ask("PUT", "resources", { name: "Telco", gateways: [gateway] });
    await go(`/carriers/${id}`);
    await fill(page, { Username: "new" });
    const [stored] = (await ask("GET", `resources/${id}`)).gateways;
    await ask("PATCH", `resources/${id}`, { gateways: [{ ...stored, port: 19 }] });
    await save(page);
    const [{ username, port, password }] = (await ask("GET", `resources/${id}`)).gateways;
    assert.deepEqual([username, port, password], ["new", 19, stored.password]);
  });

  await step("every kind of form sends a new name and nothing else", async () => {
    for (const [collection, path, fields] of [
      ["conferences", "conferences", { member: { pins: ["1234"] } }],
      ["contacts", "contacts", { number: "+4930555000" }],
      ["groups", "groups", { endpoints: { [people[0].id]: { type: "user" } } }],
      ["queues", "queues", {}],
      ["resources", "carriers", { gateways: [{ server: "127.0.0.1", port: 29 }] }],
      ["vmboxes", "messages", { mailbox: "77" }],
      ["webhooks", "webhooks", { hook: "all", uri: "https://127.0.0.1:9/", enabled: false }],
    ]) {
      const { id } = await ask("PUT", collection, { name: "Old", ...fields });
      await page.goto(`${node.url}/${path}/${id}`);
      await fill(page, { Name: "New" });
      assert.deepEqual(await writesOfSaving(page), [{ name: "New" }], collection);
    }
  });
});
