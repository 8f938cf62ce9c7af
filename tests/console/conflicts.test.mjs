// Deciding about people whom one site has removed, and another has edited.
import assert from "node:assert/strict";
import { audit, browserTest, sees, typeIn } from "./browser.mjs";
import { eventually } from "./lab.mjs";

browserTest("undone deletions", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  const page = await open();
  const office = { name: "Office", realm: "office.test" };
  const { id } = await alpha.ask("PUT", "/v2/accounts", office);

  /** Stores a person as a backup has them after such a merge. @param {string} name */
  const restore = (name) => {
    const user = { pvt_type: "user", first_name: name, last_name: "Doe", pvt_undeleted: true };
    alpha.run("docs", "put", `account.${id}`, name.toLowerCase(), JSON.stringify(user));
  };

  /** @param {string} path @param {string} name @param {string} button */
  const decide = async (path, name, button) => {
    restore(name);
    await page.goto(new URL(path, page.url()).href);
    await sees(page, `${name} Doe (Office) was deleted at one site and edited at another.`);
    await audit(page);
    await page.getByRole("button", { name: button, exact: true }).click();
    await eventually("it is decided", () => alpha.run("docs", "conflicts").length === 0);
    const people = await alpha.ask("GET", `/v2/accounts/${id}/people`);
    assert.deepEqual(
      people.map((/** @type {Person} */ person) => person.first_name),
      ["Ada"],
    );
  };

  await step("the operator logs in", async () => {
    await page.goto(alpha.run("console").link);
    await sees(page, "Welcome to fipple");
    await typeIn(page, "boss", "a long password");
    await sees(page, "People");
  });
  await step("the People page keeps one", () => decide("/people", "Ada", "Keep"));
  await step("the Machines page deletes one", () => decide("/machines", "Ben", "Delete again"));
});
