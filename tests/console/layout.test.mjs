// An admin finds pages by their usual names, and works through a long list.
import assert from "node:assert/strict";
import { audit, browserTest, choose, fill, press, sees, tick, visit } from "./browser.mjs";

const TERMS = {
  voicemail: "Voicemail",
  trunk: "SIP trunks",
  sip: "SIP trunks",
  ivr: "Numbers",
  extension: "People",
  users: "People",
  recording: "Calls",
  "ring group": "Ring groups",
  settings: "Settings",
  did: "Numbers",
  cdr: "Calls",
  "caller id": "Settings",
  "music on hold": "Settings",
  blf: "Phones",
  e911: "Emergency calls",
  invoice: "Statements",
  smtp: "Email",
  blacklist: "Blocked callers",
};

browserTest("the layout", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [[node], page] = [lab.nodes, await open({ viewport: { width: 1366, height: 660 } })];
  const { id } = node.run("account", "create", "Office", "--realm", "office.example");
  const below = (rest) => `/v2/accounts/${id}/${rest}`;
  for (let number = 10; number < 65; number++) {
    const last_name = number % 10 ? `Smith ${number}` : `Müller ${number}`;
    await node.ask("PUT", below("people"), { first_name: "Ann", last_name, phone: false });
  }
  await page.goto(node.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");
  const rows = page.locator("main .rows > li");

  await step("the navigation fits a laptop, whichever group is open", async () => {
    await sees(page, "Setup: 1 of 10 done");
    for (const group of await page.locator(".side summary").all()) {
      await group.click();
      const extra = await page
        .locator(".side")
        .evaluate((side) => side.scrollHeight - side.clientHeight);
      assert.equal(extra, 0, await group.innerText());
    }
    await audit(page);
  });

  await step("the search knows the usual terms", async () => {
    await page.keyboard.press("Control+k");
    for (const [term, name] of Object.entries(TERMS)) {
      await page.getByRole("dialog").getByRole("textbox").fill(term);
      await page
        .locator("dialog li:nth-child(-n+2)", { hasText: new RegExp(`^${name}[A-Z]`) })
        .first()
        .waitFor();
    }
    await page.getByRole("dialog").getByRole("textbox").fill("mueller 20");
    await sees(page, "Ann Müller 20");
    await page.keyboard.press("Escape");
  });

  await step("a list has pages, an order and a filter", async () => {
    await visit(page, "People");
    assert.equal(await page.getByLabel("Sort by").inputValue(), "");
    await press(page, "Next");
    await sees(page, "51–55 of 55");
    await choose(page, { "Sort by": "Name, Z to A" });
    await rows.first().getByText("Smith 64").waitFor();
    await fill(page, { Filter: "muller" });
    await rows.nth(6).waitFor({ state: "detached" });
    assert.equal(await rows.count(), 6);
  });

  await step("a bulk change applies to the selection, and names what has failed", async () => {
    await press(page, "Bulk edit");
    await press(page, "Select all 6");
    await page.getByLabel("Select Ann Müller 10").uncheck();
    await choose(page, { Change: "May call: Only colleagues" });
    await audit(page);
    await press(page, "Apply to 5");
    await press(page, "Apply");
    await sees(page, "5 of 5 done");
    const barred = (await node.ask("GET", below("people?paginate=false"))).filter(
      (it) => it.may_call === "inside",
    );
    assert.deepEqual(
      barred.map((it) => it.last_name).sort(),
      [20, 30, 40, 50, 60].map((it) => `Müller ${it}`),
    );
    await tick(page, "Select Ann Müller 10");
    await choose(page, { Change: "Send an invitation" });
    await press(page, "Apply to 1");
    await press(page, "Apply");
    await sees(page, "Ann Müller 10: An invitation needs an email address");
  });

  await step("a ring group finds its members, and keeps those that the filter hides", async () => {
    await visit(page, "Ring groups");
    await press(page, "Add a ring group");
    await fill(page, { Name: "Sales" });
    for (const name of ["Smith 64", "Müller 60"]) {
      await fill(page, { "Find a person": name });
      await tick(page, `Ann ${name}`);
    }
    await fill(page, { "Find a person": "nobody" });
    await press(page, "Save");
    await sees(page, "Ann Müller 60 and Ann Smith 64");
  });
});
