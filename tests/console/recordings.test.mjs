// An admin pages through call recordings, and finds one that is on no loaded page.
import assert from "node:assert/strict";
import { audit, browserTest, fill, press, sees, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";

browserTest("an office with many recordings", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [node] = lab.nodes;
  const { id } = node.run("account", "create", "Harbour", "--realm", "h.example");
  const names = Array.from({ length: 120 }, (_, number) => `Caller ${number}`);
  for (const [age, name] of names.entries()) {
    await node.ask("PUT", `/v2/databases/account.${id}/documents/${crypto.randomUUID()}`, {
      pvt_type: "recording",
      timestamp: 63_950_000_000 - age,
      caller_name: name,
      dialled_number: "Sales",
    });
  }
  const page = await open();
  await page.goto(node.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");
  const shows = (expected) =>
    eventually("the recordings are listed", async () => {
      assert.deepEqual((await page.locator(".page").innerText()).match(/Caller \d+/g), expected);
      return true;
    });

  await step("the newest come first, a page at a time", async () => {
    await visit(page, "Calls");
    await press(page, "Recordings");
    await shows(names.slice(0, 50));
    await audit(page);
    await press(page, "Show earlier ones");
    await shows(names.slice(0, 100));
  });

  await step("a search covers all of them", async () => {
    await page.getByLabel("Name or number").fill("caller 119");
    await shows(["Caller 119"]);
    await page.getByLabel("Name or number").fill("nobody");
    await sees(page, "No recordings.");
  });
});
