// An office gives its phones a backup server, and publishes SRV records.
import assert from "node:assert/strict";
import { audit, browserTest, fill, press, sees, tick, visit } from "./browser.mjs";

browserTest("an office with a backup server", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  alpha.run("account", "create", "Harbour", "--realm", "h.example", "--timezone", "Europe/London");
  const page = await open();
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");

  await step("phones get the SRV domain only once its records are published", async () => {
    await visit(page, "Settings");
    await fill(page, { "Address of the switch": "192.0.2.10", "Backup proxy": "192.0.2.11" });
    await press(page, "Save");
    await sees(page, "Saved");
    await visit(page, "Phones");
    await page.getByText("Servers and DNS records").click();
    await sees(page, "sip-backup.h.example. 3600 IN A 192.0.2.11");
    await fill(page, { "SRV domain": "pbx.example" });
    await press(page, "Apply");
    await sees(page, "_sip._udp.pbx.example. 3600 IN SRV 20 0 5060 sip-backup.pbx.example.");
    assert.equal(alpha.run("person", "add", "Harbour", "Front Desk").phone.srv_domain, null);
    await tick(page, "These records are published");
    await press(page, "Apply");
    await sees(page, "Saved");
    await audit(page);
  });

  await step("the setup page names both servers", async () => {
    await visit(page, "People", "Front Desk");
    await press(page, "Set up again");
    for (const text of ["192.0.2.10", "192.0.2.11", "pbx.example", "Registration expiry"])
      await sees(page, text);
    await audit(page);
  });

  await step("a browser's phone fails over, and notices the primary's return", async () => {
    const outcome = await page.evaluate(async () => {
      const { Connection } = await import("/console/sip/connection.js");
      const up = new Set(["b"]);
      globalThis.WebSocket = class extends EventTarget {
        constructor(url) {
          super();
          setTimeout(() => this.dispatchEvent(new Event(up.has(url) ? "open" : "close")));
        }
        close() {}
      };
      const connection = await Connection.open({ websockets: ["a", "b"] });
      const before = await connection.canFailBack();
      up.add("a");
      return [connection.url, before, await connection.canFailBack()];
    });
    assert.deepEqual(outcome, ["b", false, true]);
  });
});
