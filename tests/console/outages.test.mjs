// What the pages say while a node or switch is down, before there is a notice.
import assert from "node:assert/strict";
import { browserTest, fill, press, sees, visit } from "./browser.mjs";
import { kill } from "./lab.mjs";

browserTest("two nodes have just died", async ({ lab, open, step }) => {
  await lab.start(["alpha", "beta", "gamma"]);
  const [[alpha, ...others], page] = [lab.nodes, await open()];
  const { id } = alpha.run("account", "create", "Desk", "--realm", "desk.example");
  await alpha.ask("PUT", `/v2/accounts/${id}/queues`, { name: "Support" });
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");

  await step("a queue report warns that it may be incomplete", async () => {
    // Each CDR is on two nodes.
    await Promise.all(others.map((node) => kill(node.process)));
    await visit(page, "Queue reports");
    await sees(page, "Calls may be missing");
    assert.equal(await page.locator("main .refused").count(), 1);
  });

  await step("a switch without a node is down, unless it is another zone's", async () => {
    const titles = await page.evaluate(async () => {
      const { outages } = await import("/console/findings.js");
      const idle = (name, is_foreign) => ({ name, is_foreign, attached_to: null });
      return outages([], [idle("ours", false), idle("theirs", true)]).map(({ title }) => title);
    });
    assert.deepEqual(titles, ["Switch ours is not taking calls"]);
  });
});
