// An operator finds a refused call, and reads its ladder. tests/calls covers the capture itself.
import assert from "node:assert/strict";
import { audit, browserTest, fill, press, sees, visit } from "./browser.mjs";

const leg = { switch: "pbx", call_id: "a/1@telco", peer: "203.0.113.50:5060", transport: "TLS" };
const dialog = { ...leg, at_ms: Date.now(), method: "INVITE", from: "a@b", to: "c@d", status: "" };
const messages = ["INVITE (SDP)", "404 Not Found (INVITE)", "ACK"].map((summary, place) => {
  const at_us = (dialog.at_ms + 20 * place) * 1000;
  return { ...leg, at_us, summary, is_sent: place === 1, text: `To: <sip:${place}@d>` };
});

browserTest("SIP traces", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  alpha.run("account", "create", "Harbour", "--realm", "h.example", "--timezone", "Europe/London");
  const page = await open();
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");

  await step("the page says why a switch has none", async () => {
    await visit(page, "SIP traces");
    await page.goto(`${alpha.url}/sip/unknown`);
    await sees(page, "No SIP trace was found");
    await sees(page, "Switch fs1 captures no SIP");
    await audit(page);
  });

  await step("a search leads to the ladder, its messages and the pcap", async () => {
    const json = { data: { dialogs: [dialog], messages, omitted: 0, gaps: [] } };
    await page.route(/sip_traces(\?search=telco&|\/a%2F1%40telco)/, (it) => it.fulfill({ json }));
    await fill(page, { "Number, address or Call-ID": "telco" });
    await page.getByRole("link", { name: "Today" }).click();
    const arrow = page.locator(".ladder .left.failure");
    await arrow.click();
    const peer = await page.locator(".ladder strong").first().boundingBox();
    assert.ok(Math.abs((await arrow.boundingBox()).x - peer.x - peer.width / 2) < 2);
    await sees(page, "To: <sip:1@d>");
    await audit(page);
    const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Download pcap")]);
    assert.match(file.suggestedFilename(), /\.pcap$/);
  });
});
