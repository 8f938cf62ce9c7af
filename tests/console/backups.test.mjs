// An operator schedules backups, and learns that their disk is gone.
import assert from "node:assert/strict";
import { readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { audit, browserTest, fill, press, sees, visit } from "./browser.mjs";

browserTest("an operator who schedules backups", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  const [target, key] = [join(lab.folder, "backups"), join(lab.folder, "recovery.key")];
  alpha.run("account", "create", "Harbour", "--realm", "h.example", "--timezone", "Europe/London");
  const page = await open();
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");

  await step("the recovery key comes first, and the target is tested", async () => {
    await visit(page, "Backups");
    await sees(page, "No backup yet");
    const download = page.waitForEvent("download");
    await page.getByText("Download the recovery key").click();
    await (await download).saveAs(key);
    await press(page, "S3");
    await audit(page);
    await press(page, "Folder");
    await fill(page, { Path: target });
    await press(page, "Test and save");
    assert.equal((await alpha.ask("GET", "/v2/backup/status")).schedule, null);
    await fill(page, { "Saved recovery key": readFileSync(key, "utf8").trim() });
    await fill(page, { Path: "backups" });
    await press(page, "Test and save");
    await sees(page, "must be an absolute path");
  });

  await step("the first backup runs, and the downloaded key opens it", async () => {
    await fill(page, { Path: target });
    await press(page, "Test and save");
    await sees(page, "Latest snapshots");
    await press(page, "Verify");
    await sees(page, "Last verified");
    await audit(page);
    alpha.run("backup", "verify", target, "--recovery-key", key);
  });

  await step("a failure says what to do, and backups can be turned off", async () => {
    renameSync(target, `${target}.unmounted`);
    await press(page, "Back up now");
    await sees(page, "Mount it");
    await audit(page);
    await fill(page, { "Days to keep snapshots": "7" });
    await press(page, "Save");
    await sees(page, "Saved");
    const { schedule, health } = await alpha.ask("GET", "/v2/backup/status");
    assert.deepEqual([schedule.keep_days, health], [7, "failing"]);
    await press(page, "Turn off");
    await page.getByRole("dialog").getByRole("button", { name: "Turn off" }).click();
    await sees(page, "Download the recovery key");
  });
});
