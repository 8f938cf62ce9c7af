// An office adds a probe for its carrier, and reads 90 days of its results.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { audit, browserTest, fill, press, sees, visit } from "./browser.mjs";
import { eventually, kill } from "./lab.mjs";

const DAY_MS = 86_400_000;

/** Writes the last result of each past day into a node's log. One day was bad. */
function writeHistory(folder, account, probe) {
  const hash = createHash("md5").update(`${account}/${probe}/`).digest("hex").slice(0, 16);
  const listing = JSON.parse(readFileSync(join(folder, "log.json")));
  for (let back = 1; back <= 80; back++) {
    const at_ms = (Math.floor(Date.now() / DAY_MS) - back) * DAY_MS + DAY_MS / 2;
    const day = { calls: 48, good: back === 7 ? 24 : 48 };
    const hour = { calls: 2, good: 2, heard: 2, delay_ms: 2 * (100 + back), lost_percent: 1 };
    const entry = { account, kind: "probe", id: `${hash}-${at_ms}`, at_ms, revision: 2 };
    const rest = { node: "", number: at_ms * 1000, terms: [..."chd"].map((it) => it + hash) };
    const line = { ...entry, ...rest, content: { at_ms, verdict: "good", hour, day } };
    const date = new Date(at_ms).toISOString().slice(0, 10);
    appendFileSync(join(folder, `log-${date}.jsonl`), `${JSON.stringify(line)}\n`);
    listing.days.push(Math.floor(at_ms / DAY_MS));
  }
  writeFileSync(join(folder, "log.json"), JSON.stringify(listing));
}

browserTest("an office that probes its carrier", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  const place = ["--realm", "h.example", "--timezone", "Europe/London"];
  const { id } = alpha.run("account", "create", "Harbour", ...place);
  const ask = (method, path, data) => alpha.ask(method, `/v2/accounts/${id}/${path}`, data);
  const telco = await ask("PUT", "resources", {
    name: "telco",
    gateways: [{ server: "192.0.2.10" }],
  });
  const prices = join(lab.folder, "prices.csv");
  writeFileSync(prices, "Destination,Prefix,Rate GBP,Increment\nUK,44,0.01,60/60\n");
  alpha.run("rates", "import", prices, "--deck", "cost", "--carrier", "telco", "--yes");
  const page = await open();
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");

  await step("the page offers a probe for the carrier, and says what it costs", async () => {
    await visit(page, "Uptime");
    await press(page, "Test telco");
    await fill(page, { Number: "999" });
    await press(page, "Save");
    await page.locator("#note-to.wrong").waitFor();
    await fill(page, { Number: "020 7946 0142", "Minutes between two calls": "60" });
    await page.keyboard.press("Tab");
    await sees(page, "720 short calls a month, which cost 7.20");
    await audit(page);
    await press(page, "Save");
    await sees(page, "020 7946 0142 through telco");
    const [{ through, every_minutes }] = await ask("GET", "probes");
    assert.deepEqual([through, every_minutes], [telco.id, 60]);
  });

  await step("each day has a bar, and delay and loss by the hour", async () => {
    const [probe] = await ask("GET", "probes");
    await kill(alpha.process);
    writeHistory(alpha.folder, id, probe.id);
    const words = [...alpha.words(), "--switch", `fs1=${lab.switchAddress}`];
    alpha.process = lab.spawn("alpha", process.env.CONSOLE_FIPPLE, words);
    await eventually("the node runs", async () => (await fetch(`${alpha.url}/ready`)).ok);
    await page.reload();
    await sees(page, "Over all paths, 99.375");
    assert.equal(await page.locator(".days .good").count(), 79);
    await page.getByText("020 7946 0142 through telco").click();
    await page.locator(".panel .days .bad").click();
    await page.getByRole("cell", { name: /107.ms/ }).waitFor();
    await page.getByRole("combobox", { name: "Day (UTC)" }).selectOption({ index: 1 });
    await page.getByRole("cell", { name: /102.ms/ }).waitFor();
    await audit(page);
  });

  await step("a probe is changed and deleted", async () => {
    await page.locator("main").getByText("Settings", { exact: true }).click();
    await fill(page, { "Longest delay in ms": "300" });
    await press(page, "Save");
    await sees(page, "Saved");
    assert.equal((await ask("GET", "probes"))[0].limits.delay_ms, 300);
    await press(page, "Delete");
    await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
    await sees(page, "Test telco");
  });
});
