// A seller imports price lists, and sees what its calls earn and cost.
import assert from "node:assert/strict";
import { audit, browserTest, choose, fill, press, sees, tick, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";

const chooseFile = (page, text) =>
  page
    .getByLabel("File", { exact: true })
    .setInputFiles({ name: "list.csv", mimeType: "text/csv", buffer: Buffer.from(text) });

browserTest("a seller", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  const place = ["--realm", "h.example", "--timezone", "Europe/London"];
  const { id } = alpha.run("account", "create", "Harbour", ...place);
  const ada = alpha.run("person", "add", "Harbour", "Ada Lindqvist");
  const page = await open();
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");

  await step("a carrier gets its limits and formats", async () => {
    await visit(page, "SIP trunks");
    await press(page, "Add a SIP trunk");
    await fill(page, { Name: "telco", Server: "192.0.2.10" });
    await choose(page, { "Emergency calls": "They take another route" });
    await page.getByText("Outbound calls").click();
    await fill(page, { "Concurrent call limit": "30", "Fixed caller ID": "+44 20 7946 0100" });
    await choose(page, { "Format of called numbers": "44 20 7946 0100" });
    await audit(page);
    await press(page, "Save");
    await sees(page, "Test call");
    const [telco] = await alpha.ask("GET", `/v2/accounts/${id}/resources?full_docs=true`);
    const found = [telco.calls, telco.caller_id_number, telco.gateways[0].invite_format];
    assert.deepEqual(found, [30, "+442079460100", "strip_plus"]);
  });

  await step("a list is refused until it is clear, and stored once it has been seen", async () => {
    await visit(page, "Rate decks");
    await press(page, "Import a rate deck");
    await fill(page, { Name: "Wholesale" });
    await chooseFile(page, "Destination;Code;Rate GBP\nLondon;4420;0,004\nMobile;447;0,02\n");
    await press(page, "Show what would change");
    await sees(page, "“Minimum/increment”");
    await fill(page, { "Minimum/increment": "60/60" });
    await press(page, "Show what would change");
    await sees(page, "New: 2, increased: 0");
    await audit(page);
    assert.deepEqual(alpha.run("rates"), []);
    await press(page, "Store these prices");
    await tick(page, "telco");
    await press(page, "Save");
    await sees(page, "Saved");
  });

  await step("new prices show what gets dearer", async () => {
    await chooseFile(page, "Code,Rate,Increment\n4420,0.005,60/60\n");
    await tick(page, "It has only the prefixes");
    await press(page, "Show what would change");
    await sees(page, "New: 0, increased: 1, decreased: 0, removed: 0");
    await press(page, "Store these prices");
    await page.getByText("The largest increases").waitFor({ state: "detached" });
    await fill(page, { "Called number": "020 7946 0199" });
    await press(page, "Show its price");
    await sees(page, "0.005 60/60 GBP");
    await audit(page);
  });

  await step("the charges add up by month, customer and carrier", async () => {
    await alpha.ask("PUT", `/v2/accounts/${id}/rates`, { prefix: 44, rate_cost: 0.03 });
    await lab.connectPhones(
      [ada.phone],
      ["--rate", "1", "--patience", "2", "--destination", "02079460199"],
    );
    await eventually("a call has its price", async () => {
      return (await alpha.ask("GET", `/v2/accounts/${id}/charges`)).length;
    });
    await visit(page, "Charges");
    const row = page.getByRole("region", { name: "Carrier" }).locator("tbody tr");
    const [carrier, calls, , , price, , cost] = (await row.innerText()).split("\t");
    const millionths = [price, cost].map((text) => Math.round(parseFloat(text) * 1e6));
    assert.deepEqual([carrier, ...millionths], ["telco", calls * 30_000, calls * 5000]);
    await page.getByRole("region", { name: "Customer" }).getByText("Harbour").waitFor();
    await audit(page);
  });
});
