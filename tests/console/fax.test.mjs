// An office sets up a fax number, sends a fax, and sets its limits for fraud.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { audit, browserTest, fill, press, sees, tick, visit } from "./browser.mjs";

const OWN = "+442079460100";

browserTest("an office with a fax number", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  const place = ["--realm", "h.example", "--timezone", "Europe/London"];
  const { id } = alpha.run("account", "create", "Harbour", ...place);
  const ask = (method, path, data) => alpha.ask(method, `/v2/accounts/${id}/${path}`, data);
  await ask("PUT", "resources", { name: "telco", gateways: [{ server: "192.0.2.10" }] });
  const page = await open();
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");

  await step("a number gets the step that receives a fax", async () => {
    await visit(page, "Numbers");
    await press(page, "Add a number");
    await fill(page, { Name: "Fax", "Extension and outside numbers": OWN });
    await page.locator("button.end").last().click();
    await page.keyboard.type("receive a fax\n");
    await fill(page, { "Email addresses that get it": "desk@harbour.example" });
    await audit(page);
    await press(page, "Save");
    await page.waitForURL((url) => !url.pathname.endsWith("/new"));
    const flows = await ask("GET", "callflows?full_docs=true");
    const { module, data } = flows.find(({ name }) => name === "Fax").flow;
    assert.deepEqual([module, data], ["receive_fax", { emails: ["desk@harbour.example"] }]);
  });

  await step("only a PDF is taken, and its pages can be downloaded", async () => {
    const send = async (buffer) => {
      const file = { name: "letter.pdf", mimeType: "application/pdf", buffer };
      await page.getByLabel("PDF file").setInputFiles(file);
      await press(page, "Send");
    };
    await visit(page, "Faxes");
    await fill(page, { To: "020 7946 0199" });
    await send(Buffer.from("Dear Sir"));
    await page.locator("#note-file.wrong").waitFor();
    await send(await page.pdf());
    await page.getByRole("cell", { name: "020 7946 0199" }).waitFor();
    await audit(page);
    const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
    assert.equal(readFileSync(await download.path(), "latin1").slice(0, 5), "%PDF-");
  });

  await step("the limits for fraud are saved, and an alarm is cleared", async () => {
    const alarm = { pvt_type: "fraud_alarm", reason: "9 calls abroad at once", stops: "abroad" };
    alpha.run("docs", "put", `account.${id}`, "fraud-alarm", JSON.stringify(alarm));
    await visit(page, "Fraud");
    await sees(page, "9 calls abroad at once");
    await fill(page, { "Concurrent international calls": "3", "Trusted countries": "+33" });
    await tick(page, "Stop such calls");
    await audit(page);
    await press(page, "Save");
    await sees(page, "Saved");
    const { calls_abroad, usual_destinations, stop } = (await ask("GET", "limits")).fraud;
    assert.deepEqual([calls_abroad, usual_destinations, stop], [3, ["+33"], true]);
    await press(page, "Clear the alarm");
    await sees(page, "There is no alarm.");
  });
});
