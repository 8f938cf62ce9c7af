// An operator adds a branch and chooses its offices, and its admin sees when it is cut off.
import assert from "node:assert/strict";
import { audit, browserTest, fill, press, sees, tick, visit } from "./browser.mjs";
import { eventually, kill } from "./lab.mjs";

browserTest("a branch", async ({ lab, open, step }) => {
  const settings = (place) => (place ? ["--role", "edge", "--zone", "shop"] : []);
  await lab.start(["alpha", "shop"], { settings });
  const [[alpha, shop], page] = [lab.nodes, await open()];
  const [{ id }] = ["Harbor", "Mill"].map((name) =>
    alpha.run("account", "create", name, "--realm", `${name}.example`),
  );
  const password = "a long password";
  const ada = { first_name: "Ada", last_name: "Lindqvist", username: "ada", priv_level: "admin" };
  await alpha.ask("PUT", `/v2/accounts/${id}/users`, { ...ada, password });
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: password });
  await press(page, "Continue");

  await step("its token names its offices", async () => {
    await visit(page, "Machines");
    await press(page, "Add a machine");
    await fill(page, { "Branch zone": "east" });
    await tick(page, "Mill");
    await press(page, "Show the command");
    await sees(page, "Serves Mill");
    await audit(page);
    await press(page, "Close");
    assert.equal(alpha.run("zones").find(({ name }) => name === "east").accounts.length, 1);
  });

  await step("an office can be added later", async () => {
    await press(page, "Serves no office: no phone can register");
    await tick(page, "Harbor");
    await audit(page);
    await press(page, "Save");
    await sees(page, "Serves Harbor");
    await eventually("the edge has it", () => shop.run("people", "Harbor").length);
  });

  await step("only the office's own people log in there, and see that it is cut off", async () => {
    await page.goto(shop.url);
    await fill(page, { "Email or username": "root", Password: password });
    await press(page, "Log in");
    await sees(page, "Operators cannot log in here");
    await fill(page, { "Email or username": "ada" });
    await press(page, "Log in");
    await visit(page, "People");
    await kill(alpha.process);
    const isCutOff = () => shop.run("notices").some(({ key }) => key.startsWith("cut_off"));
    await eventually("the edge notices", isCutOff, 90);
    await page.goto(shop.url);
    await sees(page, "This site is cut off from the rest of the cluster");
  });
});
