// A reseller's month on a real switch: rates, a new customer, its calls, and both statements.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  audit,
  browserTest,
  choose,
  fill,
  logIn,
  phoneOn,
  press,
  sees,
  tick,
  visit,
} from "./browser.mjs";
import { eventually } from "./lab.mjs";

const [OWN, SPARE, FOREIGN, MOBILE] = ["+4930555100", "+4930555200", "+4940777000", "01702222222"];

const millionths = (amount) => Math.round(Number(String(amount).replace(",", ".")) * 1e6);

browserTest("a reseller's month", async ({ lab, open, step, context }) => {
  const real = await lab.takeRealSwitch();
  if (!real) return context.skip("needs a real switch");
  const { peers } = real;
  await lab.start(["alpha"]);
  const [node] = lab.nodes;
  const place = ["--realm", `top-${process.pid}.example`, "--timezone", "Europe/Berlin"];
  const provider = node.run("account", "create", "Provider", ...place);
  const login = ["--username", "telco", "--password", "carrier secret"];
  node.run("carrier", "add", "Provider", "telco", "--server", real.carrier, ...login);
  const kiosk = { name: "Kiosk", timezone: "Europe/Berlin", limits: { own_caller_ids: true } };
  const { id } = await node.ask("PUT", `/v2/accounts/${provider.id}`, kiosk);
  const reseller = `/v2/accounts/${id}`;
  const owner = ["--login", "kim", "--email", "kim@kiosk.example", "--admin", "true"];
  for (const number of [OWN, SPARE])
    await node.ask("PUT", `${reseller}/phone_numbers/${encodeURIComponent(number)}`, {});
  const kim = node.run("person", "add", "Kiosk", "Kim Adler", ...owner, "--number", OWN);
  const file = join(lab.folder, "wholesale.csv");
  writeFileSync(file, "Prefix,Rate EUR,Increment\n49,0.4731,1/1\n");
  node.run(
    "rates",
    "import",
    file,
    "--deck",
    "wholesale",
    "--for",
    "Kiosk",
    "--account",
    "Provider",
    "--yes",
  );
  node.run("credit", "enable", "Kiosk");
  node.run("credit", "pay", "Kiosk", "50", "--id", "first");
  const page = await open();
  let customer;

  /** Bea calls a mobile. Returns what the carrier is told about her. */
  async function callOut(seconds = 0) {
    const [call, mobile] = [
      await peers("call", "101", MOBILE),
      await peers("gets_call", "carrier"),
    ];
    await peers("talk", call, mobile);
    await sleep(seconds * 1000);
    const header = (name) => peers("header", mobile, name);
    const told = `${await header("From")} ${await header("P-Asserted-Identity")}`;
    await peers("forget");
    return told;
  }

  await step("the reseller imports its own rates", async () => {
    await logIn(page, node.url, "kim@kiosk.example", kim.password);
    await visit(page, "Rate decks");
    await press(page, "Import a rate deck");
    await fill(page, { Name: "Retail" });
    const buffer = Buffer.from("Prefix,Rate EUR,Increment\n49,0.8917,6/6\n");
    await page
      .getByLabel("File", { exact: true })
      .setInputFiles({ name: "retail.csv", mimeType: "text/csv", buffer });
    await press(page, "Show what would change");
    await press(page, "Store these prices");
    await sees(page, "Imported on");
  });

  await step("a customer gets only a spare number, and says what it lacks", async () => {
    await visit(page, "Customers");
    await press(page, "Add a customer");
    await fill(page, {
      Company: "Bakery",
      "Name of its admin": "Bea Korn",
      Email: "bea@bakery.example",
    });
    await choose(page, { "Rate deck": "Retail" });
    await tick(page, "Prepaid");
    for (const [number, why] of [
      [OWN, "is in use"],
      [FOREIGN, "has not assigned"],
    ]) {
      await fill(page, { "Main number": number });
      await press(page, "Add");
      await sees(page, why);
    }
    await audit(page);
    await fill(page, { "Main number": "030 555200" });
    await press(page, "Add");
    await sees(page, "Inbound calls are routed");
    await sees(page, "Outbound calls fail");
    await audit(page);
    customer = `/v2/accounts/${page.url().split("/").at(-1)}`;
    await lab.connectPhones([await phoneOn(page)]);
    await press(page, "Top up");
    await fill(page, { Amount: "20" });
    await press(page, "Update credit");
    await sees(page, "20.00");
    await choose(page, { Office: "Kiosk" });
    await sees(page, /^50\.00/);
    await visit(page, "Customers", "Bakery");
    await sees(page, "Outbound calls are routed");
  });

  await step("it calls and is called, with its own number", async () => {
    await peers("talk", await peers("call", "carrier", SPARE), await peers("gets_call", "101"));
    await peers("forget");
    assert.ok((await callOut(2)).includes(SPARE));
  });

  await step("it cannot present another's number until that is approved", async () => {
    const [bea] = await node.ask("GET", `${customer}/people`);
    await node.ask("PATCH", `${customer}/users/${bea.id}`, {
      caller_id: { external: { number: OWN } },
    });
    const told = await callOut(6);
    assert.ok(told.includes(SPARE) && !told.includes(OWN), told);
    await fill(page, { "Approved caller IDs": FOREIGN });
    await press(page, "Save");
    await sees(page, `has to approve ${FOREIGN}`);
    await fill(page, { "Approved caller IDs": OWN });
    await press(page, "Save");
    await sees(page, "Saved");
    assert.ok((await callOut()).includes(OWN));
  });

  await step("its admin is told when a main number cannot be presented", async () => {
    await press(page, "Open this account");
    await visit(page, "Settings");
    await fill(page, { "Main number": FOREIGN });
    await press(page, "Save");
    await sees(page, "is not one of your numbers");
    await choose(page, { Office: "Kiosk" });
    await eventually("it is open", async () => (await page.title()).endsWith("Kiosk"));
  });

  await step("both statements equal their ledgers", async () => {
    const totals = [];
    for (const [name, path] of [
      ["Bakery", customer],
      ["Kiosk", reseller],
    ]) {
      const booked = await eventually("all calls are booked and recorded", async () => {
        const calls = await node.ask("GET", `${path}/ledgers/per-minute-voip`);
        const [sums] = await node.ask("GET", `${customer}/charges`);
        return calls.length === 3 && sums.calls === 3 && calls;
      });
      const spent = -booked.reduce((sum, { amount }) => sum + millionths(amount), 0);
      await visit(page, "Statements");
      await page.getByRole("combobox", { name: "Account" }).selectOption({ label: name });
      await sees(page, `Statement for ${name}`);
      const cents = (Math.round(spent / 1e4) / 100).toFixed(2);
      assert.equal(await page.locator(".total").innerText(), `Total ${cents}\u00a0EUR`);
      const saved = page.waitForEvent("download");
      await press(page, "Export CSV");
      const rows = readFileSync(await (await saved).path(), "utf8")
        .trim()
        .split("\r\n");
      const [item, , count, minutes, price] = rows.at(-1).split(";");
      assert.deepEqual([item, count, millionths(price)], ["total", "3", spent]);
      totals.push([spent, millionths(minutes)]);
      await audit(page);
    }
    const [[retail, minutes], [wholesale]] = totals;
    assert.equal(retail, Math.round(0.8917 * minutes));
    await page.emulateMedia({ media: "print" });
    assert.ok(
      (await page.locator(".side").isHidden()) && (await page.locator(".total").isVisible()),
    );
    await page.emulateMedia({ media: "screen" });
    await visit(page, "Charges");
    const row = page.getByRole("region", { name: "Customer" }).locator("tbody tr");
    const [name, , , , price, , cost] = (await row.innerText()).split("\t");
    assert.deepEqual(
      [name, ...[price, cost].map((it) => millionths(parseFloat(it)))],
      ["Bakery", retail, wholesale],
    );
  });
});
