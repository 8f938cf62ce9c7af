// An operator sets a retention period, and erases a caller.
import assert from "node:assert/strict";
import { audit, browserTest, fill, press, sees, visit } from "./browser.mjs";

browserTest("an office that limits what it keeps", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  const place = ["--realm", "h.example", "--timezone", "Europe/London"];
  const { id } = alpha.run("account", "create", "Harbour", ...place);
  alpha.run("person", "add", "Harbour", "Front Desk");
  const fax = { pvt_type: "fax", from_number: "+442079460142", timestamp: 63900000000 };
  await alpha.ask("PUT", `/v2/databases/account.${id}/documents/fax-1`, fax);
  const page = await open();
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");
  await visit(page, "Retention");
  const confirm = (name) => page.getByRole("dialog").getByRole("button", { name }).click();

  await step("a period applies to this office only", async () => {
    await fill(page, { Voicemail: "30" });
    await press(page, "Save");
    await confirm("Save");
    await sees(page, "Days kept: 30");
    assert.equal(alpha.run("retention").find(({ kind }) => kind === "voicemail").days, 0);
    await audit(page);
  });

  await step("an erasure has a preview, and reports its end", async () => {
    await fill(page, { "Number to erase": "020 7946 0142" });
    await press(page, "Preview the erasure");
    await sees(page, "Faxes: 1");
    await audit(page);
    assert.deepEqual(alpha.run("erase", "status"), []);
    await confirm("Erase");
    await sees(page, "Erased everywhere");
    await audit(page);
  });

  await step("the cluster's periods have their own form", async () => {
    await page.getByLabel("For all offices").check();
    await page.getByText("Days kept: 30").waitFor({ state: "detached" });
    assert.equal(await page.getByLabel("Voicemail", { exact: true }).inputValue(), "");
  });
});
