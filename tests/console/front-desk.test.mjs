// The forms for shared mailboxes, night service, feature keys and DID blocks, and the code sheet.
import assert from "node:assert/strict";
import { audit, browserTest, choose, fill, press, sees } from "./browser.mjs";
import { smallOffice } from "./small-office.mjs";

browserTest("front-desk", async ({ lab, open, step }) => {
  const { page, ask, go, people } = await smallOffice({ lab, open });
  const [ute, eva] = people;
  const named = async (all, name) => (await ask("GET", all)).find((one) => one.name === name).id;
  const box = await named("vmboxes", "Main number");
  const night = await named("temporal_rules", "Night service");
  async function save(path) {
    await audit(page);
    await press(page, "Save");
    await sees(page, "Saved");
    return ask("GET", path);
  }

  await step("a mailbox has members, a limit and a reception", async () => {
    await go(`/messages/${box}`);
    await page.getByRole("group", { name: "Members" }).getByLabel("Jan Weber").uncheck();
    await page.getByLabel("Delete after emailing").check();
    await fill(page, { "Maximum messages": "50" });
    await choose(page, { "Pressing 0 reaches": "Eva Roth (102)" });
    const it = await save(`vmboxes/${box}`);
    assert.deepEqual(
      [it.members, it.delete_after_notify, it.max_message_count, it.operator_number],
      [[ute.id, eva.id], true, 50, "102"],
    );
  });

  await step("night service ends by itself, and only Ute may switch it", async () => {
    await go(`/hours/${night}`);
    await fill(page, { "Otherwise, switch off every day at": "07:30" });
    await fill(page, { "Dial this to toggle it": "*82" });
    await page.getByLabel("Only some people may switch it").check();
    await page.getByLabel("Ute Lind").check();
    const it = await save(`temporal_rules/${night}`);
    assert.deepEqual([it.reset_time, it.allowed_users], [27_000, [ute.id]]);
  });

  await step("her phone gets a key for each feature", async () => {
    const [{ id }] = ute.phones;
    await ask("PATCH", `devices/${id}`, { mac_address: "805ec0000001" });
    await ask("PATCH", `users/${ute.id}`, { queues: [await named("queues", "Support")] });
    await go(`/phones/${id}`);
    await page.reload();
    await choose(page, { "Key 2": "Night service", "Key 3": "Call forwarding" });
    await choose(page, { "Key 4": "Agent login", "Key 5": "Mailbox Main number" });
    const { provision } = await save(`devices/${id}`);
    assert.deepEqual(
      Object.values(provision.combo_keys).map((key) => key.value.value),
      [`night+${night}`, `forward+${ute.id}`, `agent+${ute.id}`, `vm+${box}`],
    );
  });

  await step("a DID block is mapped", async () => {
    await page.getByRole("button", { name: "Search" }).first().click();
    await page.getByRole("dialog").locator("input").fill("DDI");
    await page.getByRole("dialog").locator("li").first().getByText("Add a DID block").click();
    await page.locator("button:focus", { hasText: "Add a DID block" }).click();
    await fill(page, { "Base number": "089 123456", "First DID ends in": "10" });
    await fill(page, { "Last DID ends in": "29", "Main number ends in": "0" });
    await fill(page, { "Extension of the first DID": "101" });
    await choose(page, { "Main number reaches": "Main number (100)" });
    await audit(page);
    await press(page, "Map the block");
    await sees(page, /DIDs without an extension: 17/);
    await press(page, "Close");
    assert.deepEqual((await ask("GET", `people/${eva.id}`)).numbers, ["+498912345611"]);
  });

  await step("the sheet has the office's own codes", async () => {
    await ask("PUT", "star_codes", {});
    await go("/dial-codes");
    await sees(page, "Night service: Toggle");
    await sees(page, "*98 + mailbox");
    await audit(page);
  });
});
