// Does one of everything in Monster UI, with calls through the result. See tests/README.md.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { browserTest } from "../console/browser.mjs";
import { ADMIN, startCompany } from "./company.mjs";
import { OFFLINE, Ui } from "./page.mjs";
import { record } from "./recording.mjs";
import { STEPS } from "./steps.mjs";

const { MONSTER_UI, RECORDING } = process.env;

browserTest("Monster UI", async ({ lab, open }) => {
  const company = await startCompany(lab, MONSTER_UI);
  const viewport = { width: 1400, height: 1000 };
  const page = await open({ launch: { args: [OFFLINE] }, viewport, locale: "en-US" });
  // Monster UI logs errors that are none.
  for (const event of ["console", "pageerror"]) page.removeAllListeners(event);
  const ui = new Ui(page, company.site);
  const admin = await company.find("users", "Ada", "first_name");
  const recorded = record(page, { account: company.id, admin: admin.id });
  await ui.logIn(ADMIN);
  const failed = [];
  for (const [name, run] of STEPS) {
    await run({ ...company, ui }).catch(async (error) => {
      const [place] = error.stack.match(/monster-ui\/(?!page)[\w-]+\.mjs:\d+/) ?? [];
      ui.faults.push(`${place}: ${error.message.replace(/\s+/g, " ").slice(0, 300)}`);
      await page.screenshot({ path: join(lab.folder, `${name.replace(/\W+/g, "-")}.png`) });
      await ui.reload();
    });
    await ui.settle();
    await company.peers("forget");
    const faults = ui.faults.splice(0);
    console.log(faults.length > 0 ? "FAILED" : "passed", name, ...new Set(faults));
    if (faults.length > 0) failed.push(name);
  }
  if (RECORDING) writeFileSync(RECORDING, recorded());
  assert.deepEqual(failed, []);
});
