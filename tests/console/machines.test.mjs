// What the console says about failures, on two nodes that share one machine with their switch.
import assert from "node:assert/strict";
import { join } from "node:path";
import { audit, browserTest, sees, typeIn } from "./browser.mjs";
import { eventually, freePort, kill } from "./lab.mjs";

const { CONSOLE_FIPPLE, CONSOLE_SIMULATOR } = process.env;

browserTest("what if this machine fails", async ({ lab, open, step }) => {
  // The full members cannot reach the branch's switch, and give it their own zone.
  const unreachable = `branch=127.0.0.1:${await freePort()}`;
  await lab.start(["alpha", "beta"], { settings: () => ["--switch", unreachable] });
  const [[alpha, beta], page] = [lab.nodes, await open()];
  const address = `127.0.0.1:${await freePort()}`;
  const branch = lab.spawn("branch", CONSOLE_SIMULATOR, ["switch", "--listen", address]);
  alpha.run("account", "create", "Office", "--realm", "office.test");
  alpha.run("person", "add", "Office", "Ada Lindqvist");

  await step("two nodes on one host are a single point of failure", async () => {
    await page.goto(alpha.run("console").link);
    await sees(page, "Welcome to fipple");
    await typeIn(page, "ada", "a long password");
    await sees(page, "Single point of failure: alpha+beta");
    await audit(page);
    await page.getByText("Single point of failure").click();
    await sees(page, "Phones have no working backup server.");
    await sees(page, "It has the only working copy");
    await audit(page);
  });

  await step("a branch's switch in the wrong zone is critical only once it is down", async () => {
    const { token } = alpha.run("token", "create", "--role", "edge", "--zone", "east");
    const words = ["node", "--data-dir", join(lab.folder, "edge"), "--name", "edge"];
    words.push("--api", "127.0.0.1:0", "--listen", "127.0.0.1:0", "--zone", "east");
    words.push("--seed", alpha.listen, "--token", token, "--switch", `branch=${address}`);
    lab.spawn("edge", CONSOLE_FIPPLE, words);
    const only = (key) => async () => {
      const all = (await beta.ask("GET", "/v2/notices")).filter((it) => it.key.endsWith("/branch"));
      const own = all.filter((it) => /^switch_(down|zone)/.test(it.key));
      return own.length === 1 && own[0].key === key && own[0];
    };
    const notice = await eventually("the zone is blamed", only("switch_zone/branch"), 120);
    assert.match(notice.remedy, /zone = "east"/);
    await kill(branch);
    await eventually("the switch is blamed", only("switch_down/branch"), 120);
  });
});
