// An admin edits a person's call rules, and the previews follow.
import assert from "node:assert/strict";
import { audit, browserTest, choose, fill, press, sees, tick, visit } from "./browser.mjs";
import { smallOffice } from "./small-office.mjs";

browserTest("call rules", async ({ lab, open, step }) => {
  const { page, ask, people } = await smallOffice({ lab, open });
  const boss = `users/${people[2].id}`;
  const no_answer = { enabled: true, number: "101", after_seconds: 10 };
  async function edit(rule) {
    await visit(page, "People", "Jan Weber");
    await press(page, "Edit the rules");
    await tick(page, rule);
  }

  await step("a wrong target is marked, and a right one shows in the previews", async () => {
    await edit("Forward when unanswered");
    await fill(page, { "When unanswered, forward to": "112", "After (seconds)": "10" });
    await press(page, "Save the rules");
    await page.locator("[name='call_forward.no_answer.number'][aria-invalid=true]").waitFor();
    await fill(page, { "When unanswered, forward to": "101" });
    await press(page, "Save the rules");
    await sees(page, "Calls go to 101 after 10 s.");
    assert.deepEqual((await ask("GET", boss)).call_forward, { enabled: false, no_answer });
    await visit(page, "Numbers");
    await sees(page, "It rings Jan Weber (calls go to 101 after 10 s).");
    await visit(page, "Route test");
    await fill(page, { Caller: "102", "Dialed number": "103" });
    await press(page, "Show the route");
    await sees(page, "go to 101 after 10 s");
  });

  await step("a secretary stays set up while the forward is off", async () => {
    await edit("Forward all calls");
    await fill(page, { "Forward all calls to": "102" });
    await choose(page, { "Who still gets through": "That colleague (secretary)" });
    await audit(page);
    await press(page, "Save the rules");
    await sees(page, "Calls go straight to 102, except for calls from 102; to 101 after 10 s.");
    await press(page, "Edit the rules");
    await page.getByRole("checkbox", { name: "Forward all calls" }).uncheck();
    await press(page, "Save the rules");
    await sees(page, "Calls go to 101 after 10 s.");
    const expected = { enabled: false, number: "102", exceptions: ["102"], no_answer };
    assert.deepEqual((await ask("GET", boss)).call_forward, expected);
  });
});
