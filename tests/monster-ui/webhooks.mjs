// The app Webhooks.
import assert from "node:assert/strict";
import { eventually } from "../console/lab.mjs";

async function addWebhook({ ui, web, find }, name, hook, choose = async () => {}) {
  await ui.open("webhooks");
  await ui.click(".new-webhook");
  await ui.fill({ name, uri: `http://hooks.example/${name}` });
  await ui.choose("[name=hook]", hook);
  await choose();
  // The form refuses addresses on loopback.
  const toLoopback = (route) =>
    route.continue({ postData: route.request().postData()?.replace("hooks.example", web.address) });
  await ui.page.route(/webhooks$/, toLoopback);
  await ui.click(".action-bar .save");
  await ui.page.unroute(/webhooks$/);
  return find("webhooks", name);
}

const requestsTo = (web, name, count, isWanted = () => true) =>
  eventually(`${name} gets ${count} requests`, () => {
    const found = web.requests.filter(
      ({ path, fields }) => path === `/${name}` && isWanted(fields),
    );
    return found.length >= count && found;
  });

const row = (ui, name) => ui.find(".grid-row", name).last();

export const webhooks = {
  async "hears of calls, with the parties of both legs"(company) {
    const { web, peers, find, realm } = company;
    const [bob, cleo] = await Promise.all(
      ["Bob", "Cleo"].map((name) => find("users", name, "first_name")),
    );
    const hooks = {};
    for (const [name, hook] of [
      ["answers", "Channel Answer"],
      ["ends", "Channel Destroy"],
    ]) {
      web.answers[`/${name}`] = () => ({});
      hooks[name] = await addWebhook(company, name, hook);
    }
    await peers("talk", await peers("call", "101", "102"), await peers("gets_call", "102"));
    await peers("forget");
    // The records of earlier calls can come late.
    const legs = (await requestsTo(web, "answers", 2)).map(({ fields }) => fields.call_id);
    const isOfCall = ({ call_id }) => legs.includes(call_id);
    for (const [name, { id }] of Object.entries(hooks)) {
      const told = (await requestsTo(web, name, 2, isOfCall)).map(({ fields, headers }) => [
        fields.call_direction,
        fields.from,
        fields.to,
        fields.owner_id,
        headers["x-hook-id"],
      ]);
      const parties = [`101@${realm}`, `102@${realm}`];
      assert.deepEqual(told.sort(), [
        ["inbound", ...parties, bob.id, id],
        ["outbound", ...parties, cleo.id, id],
      ]);
    }
  },

  async "hears of one kind of documents"(company) {
    const { ui, web, ask } = company;
    web.answers["/menus"] = () => ({});
    await addWebhook(company, "menus", "Object", () =>
      ui.choose(".select-modifier[name=type]", "menu"),
    );
    await ask("PUT", "groups", { name: "Other", endpoints: {} });
    await ask("PUT", "menus", { name: "Other" });
    const [{ fields }] = await requestsTo(web, "menus", 1);
    assert.deepEqual([fields.type, fields.action], ["menu", "doc_created"]);
  },

  async "shows why one fails"(company) {
    const { ui, ask } = company;
    const { id } = await addWebhook(company, "broken", "Object");
    await ask("PUT", "menus", { name: "Another" });
    await eventually("it fails", async () => (await ask("GET", `webhooks/${id}/attempts`)).length);
    await ui.open("webhooks");
    await row(ui, "broken").locator("a.history").click();
    await ui.sees("#monster_content tr", /(GET|POST)[^]*503/);
  },

  async "switches one off, and deletes it"({ ui, ask, find }) {
    await ui.open("webhooks");
    const { id } = await find("webhooks", "broken");
    await ui.click(`.grid-row:has([data-id="${id}"]) .monster-switch`);
    assert.equal((await find("webhooks", "broken")).enabled, false);
    await row(ui, "broken").locator(".delete").click();
    await ui.click(".confirm-delete");
    assert.deepEqual(await ask("GET", "webhooks?filter_name=broken"), []);
  },
};
