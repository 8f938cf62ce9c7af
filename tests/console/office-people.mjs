// The office test: people, their phones, and the carrier.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { audit, choose, fill, phoneOn, press, sees, tick, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";

const COLLEAGUES = [
  ["Jörg", "Müller"],
  ["Eva", "Roth"],
  ["Jan", "Weber"],
  ["Zoë", "Özdemir"],
  ["Tim", "Braun"],
  ["Lea", "Koch"],
  ["Ali", "Yilmaz"],
  ["Mia", "Wolf"],
  ["Ben", "Schäfer"],
  ["Ida", "Lang"],
  ["Max", "Berg"],
];

/** As Excel saves it in Germany, with a row that cannot become a person. */
function spreadsheet() {
  const rows = COLLEAGUES.map((name) => `${name.join(";")};;`);
  const all = ["Vorname;Nachname;Durchwahl;E-Mail", ...rows, "Otto;Not;112;", ";;;", ""];
  const buffer = Buffer.from(all.join("\r\n"), "latin1");
  return { name: "Personal.csv", mimeType: "application/vnd.ms-excel", buffer };
}

export async function buildPeople({ lab, step, page, real, node }) {
  const phones = [];

  await step("the office gets its first person", async () => {
    await page.goto(node.run("console").link);
    await fill(page, { Name: "ute", Password: "a long password" });
    await press(page, "Continue");
    // A real switch remembers the phones of earlier runs.
    await fill(page, { "Name of the office": `Praxis ${process.pid}` });
    await press(page, "Continue");
    await fill(page, { "First name": "Ute", "Last name": "Lind" });
    await press(page, "Continue");
    phones.push(await phoneOn(page));
    await press(page, "Done");
  });

  await step("eleven more come from a spreadsheet", async () => {
    await visit(page, "People");
    await press(page, "Import a list");
    await page.getByLabel("File").setInputFiles(spreadsheet());
    await press(page, "Show how it is read");
    await sees(page, "People: 11 of 12");
    await audit(page);
    await press(page, "Import");
    await sees(page, "11 of 12 people were added.");
    await sees(page, /^Row 13: .*112 is an emergency number.* Choose another one/);
    await sees(page, "Zoë Özdemir");
    await audit(page);
    for (const name of COLLEAGUES.slice(0, 3)) {
      await visit(page, "People", name.join(" "));
      await sees(page, `Extension ${101 + phones.length}`);
      await press(page, "Set up again");
      phones.push(await phoneOn(page));
    }
    await lab.connectPhones(phones);
  });

  await step("a new desk phone waits, is accepted, and gets its keys", async () => {
    await visit(page, "Phones");
    await page.getByText("Desk phone provisioning").click();
    await fill(page, {
      "HTTPS address of the nodes": "https://phones.example",
      "Address of the switch": phones[0].server,
    });
    await press(page, "Create the address");
    const address = new URL(await page.locator("details code").innerText());
    const headers = { "User-Agent": "Yealink SIP-T46S 66.86.0.15" };
    const ask = (path) => fetch(`${node.url}${path}805ec0123456.cfg`, { headers });
    assert.equal((await ask(address.pathname)).status, 404);
    await sees(page, "Yealink SIP-T46S");
    await audit(page);
    await choose(page, { "Whose phone is it?": "Tim Braun (106)" });
    await press(page, "Accept");
    await page.getByText("A new phone waits").waitFor({ state: "detached" });
    const first = await (await ask(address.pathname)).text();
    assert.match(first, /user_name = 106\n/);
    await visit(page, "Phones", "Tim Braun");
    await sees(page, "The switch has seen no phone with this username");
    await choose(page, { "Key 2": "Eva Roth" });
    await press(page, "Save");
    await sees(page, "Saved");
    await audit(page);
    const own = new URL(/server\.url = (\S+)/.exec(first)[1]).pathname.replace(/\/?$/, "/");
    assert.match(await (await ask(own)).text(), /linekey\.2\.value = 103\n/);
    await press(page, "Show admin password");
    await sees(page, /admin:(\d+)/.exec(first)[1]);
    await page.getByLabel("Custom settings").fill("lang.gui = French\nloud");
    await press(page, "Save");
    await sees(page, "2 must be a setting");
    await page.getByLabel("Custom settings").fill("lang.gui = French");
    await fill(page, { "New admin password": "24681357" });
    await press(page, "Save");
    await sees(page, "Saved");
    await visit(page, "Phones");
    await page.getByText("Settings by brand").click();
    await page.getByLabel("Yealink").fill("call_waiting.enable = 0");
    await press(page, "Save");
    await sees(page, "Saved");
    await audit(page);
    assert.match(await (await ask(own)).text(), /admin:24681357\n.*enable = 0\n.* = French\n$/s);
  });

  await step("a carrier keeps its password when it is changed", async () => {
    await visit(page, "SIP trunks");
    await press(page, "Add a SIP trunk");
    const Server = real?.carrier ?? "127.0.0.1:9";
    await fill(page, { Name: "Telco", Server, Username: "telco", Password: "carrier secret" });
    await choose(page, { "Emergency calls": "They take another route" });
    await press(page, "Save");
    await sees(page, "Test call");
    await fill(page, { Name: "Stadtnetz" });
    await press(page, "Save");
    await page.locator(".rows a", { hasText: "Stadtnetz" }).waitFor();
    if (real) await sees(page, "Registered");
    const [[{ id }], file] = [await node.ask("GET", "/v2/accounts"), join(node.folder, "export")];
    node.run("export", id, file, "--secrets");
    assert.match(readFileSync(file, "utf8"), /"password":"carrier secret"/);
    await audit(page);
  });

  // No test dials an emergency number here: a real switch may have a real gateway for it.
  await step("the carrier takes the office's emergency calls", async () => {
    await tick(page, "Send the emergency calls");
    await press(page, "Save");
    const [{ id }] = await node.ask("GET", "/v2/accounts");
    await eventually("the office has the gateway", async () => {
      const [gateway] = await node.ask("GET", `/v2/accounts/${id}/resources/status`);
      return gateway.is_for_emergencies;
    });
  });

  await step("Jörg gets a login", async () => {
    await visit(page, "People", "Jörg Müller");
    await fill(page, { "Login name": "joerg", "Login password": "his long password" });
    await press(page, "Save");
    await sees(page, "Saved");
  });
}
