// What one office sees of the console, and what it does there in its first month.
import assert from "node:assert/strict";
import { audit, browserTest, choose, fill, logIn, press, sees, tick, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";
import { smallOffice } from "./small-office.mjs";

browserTest("an office's first month", async ({ lab, open, step }) => {
  const { page, ask, go, people } = await smallOffice({ lab, open });
  const [node] = lab.nodes;
  const [ute, eva, jan] = people;
  const { id: account } = await ask("GET", "");
  const named = async (all, name) => (await ask("GET", all)).find((one) => one.name === name);
  const isListed = async (path) => (await page.locator(`.side a[href="${path}"]`).count()) > 0;
  async function save() {
    await audit(page);
    await press(page, "Save");
    await sees(page, "Saved");
  }

  await step("billing, machines and uptime wait until they are in use", async () => {
    await visit(page, "More settings");
    await sees(page, "Not in use");
    for (const path of ["/credit", "/machines", "/probes"])
      assert.ok(!(await isListed(path)), path);
    await audit(page);
    await page.getByRole("button", { name: "Search" }).first().click();
    await page.keyboard.type("uptime");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "Uptime", level: 1 }).waitFor();
    await ask("PATCH", "limits", { prepaid: true });
    await page.reload();
    await eventually("Credit is listed", () => isListed("/credit"));
    await ask("PATCH", "limits", { prepaid: false });
  });

  await step("the step picker opens with a dozen steps, and has all", async () => {
    await go(`/numbers/${(await named("callflows", "Main number")).id}`);
    await page.getByLabel("Add a step here").first().click();
    const choices = page.getByRole("dialog").locator("li button");
    await choices.first().waitFor();
    assert.equal(await choices.count(), 13);
    await audit(page);
    await choices.last().click();
    await page.getByRole("dialog").getByText("Paging").waitFor();
    await page.keyboard.press("Escape");
  });

  await step("recording is one choice", async () => {
    await visit(page, "Settings");
    await choose(page, { "Record calls": "All calls" });
    await save();
    await choose(page, { "Record calls": "Outside calls" });
    await tick(page, "Tell callers");
    await save();
    await eventually("one rule is left", async () => {
      const rule = { enabled: true, announce: true };
      assert.deepEqual((await ask("GET", "")).call_recording, { any: { offnet: rule } });
      return true;
    });
  });

  await step("a group, a queue and a conference get extensions", async () => {
    const reached = async (number) => (await ask("GET", `route?from=101&number=${number}`)).rule;
    for (const [path, name, extension] of [
      ["/groups", "Workshop", "301"],
      ["/queues", "Orders", "302"],
      ["/conferences", "Board", "303"],
    ]) {
      await go(`${path}/new`);
      await fill(page, { Name: name, Extension: "102" });
      if (path !== "/conferences") await tick(page, "Eva Roth");
      await press(page, "Save");
      await page.locator("#field-extension[aria-invalid=true]").waitFor();
      await fill(page, { Extension: extension });
      await press(page, "Save");
      await page.getByRole("heading", { name, level: 2 }).waitFor();
      assert.equal((await reached(extension)).name, name);
      const all = await ask("GET", path.slice(1));
      assert.equal(all.filter((one) => one.name === name).length, 1);
    }
    await press(page, "Delete");
    await press(page.getByRole("dialog"), "Delete");
    await sees(page, "No conferences.");
    await eventually("its extension goes too", async () => !(await named("callflows", "Board")));
  });

  await step("reception switches night service, and every page knows", async () => {
    const login = { username: "ute", password: "a long password" };
    await ask("PATCH", `people/${ute.id}`, { role: "receptionist", ...login });
    const desk = await open();
    await logIn(desk, node.url, login.username, login.password);
    await press(desk, "Switch on: Night service");
    await sees(desk, /Night service is on/);
    await audit(desk);
    for (const path of ["/", "/numbers", "/hours"]) {
      await go(path);
      await sees(page, /Night service is on/);
    }
    assert.equal(await page.locator("main .rows").getByText("Applies now").count(), 0);
    const night = await named("temporal_rules", "Night service");
    await ask("PATCH", `temporal_rules/${night.id}`, { allowed_users: [eva.id] });
    await press(desk, "Switch off: Night service");
    await desk
      .getByRole("alert")
      .or(desk.locator(".overrides:not(:has(button))"))
      .first()
      .waitFor();
    await press(page, "Switch off: Night service");
    await sees(page, "Switch on: Night service");
  });

  await step("the emergency callback window shows while it applies", async () => {
    const main = await named("callflows", "Main number");
    await ask("PATCH", `callflows/${main.id}`, { numbers: ["100", "+49305550100"] });
    await node.ask("PUT", `/v2/databases/account.${account}/documents/emergency_caller_1`, {
      pvt_type: "emergency_caller",
      device_id: eva.phones[0].id,
      callback_number: "+49305550100",
      called_at_ms: Date.now(),
    });
    for (const path of ["/", "/hours", "/numbers"]) {
      await go(path);
      await sees(page, /030 5550100 first rings Eva Roth/);
    }
    await page.locator(".rows .says", { hasText: "first rings Eva Roth" }).waitFor();
    await go("/emergency");
    await press(page, "Add a site");
    await fill(page, { "Callback number": "+49 30 5550100" });
    await sees(page, "Customers call this number too.");
    await press(page, "Cancel");
  });

  await step("a trunk says what a mobile sees", async () => {
    const gateways = [{ server: "127.0.0.1", username: "login", password: "secret" }];
    const trunk = await ask("PUT", "resources", { name: "Old", gateways, pass_caller_id: false });
    await go(`/carriers/${trunk.id}`);
    await sees(page, "A mobile now sees your own number.");
    await tick(page, "Pass on the caller’s number");
    await press(page, "Save");
    await sees(page, "A mobile now sees the caller’s number.");
  });

  await step("a preview names the rows that will be refused", async () => {
    await go("/people/import");
    const known = "Ute Lind";
    const text = `Name,Extension,Team\nAl Ox,170,A\nBo Ox,170,B\nCy Ox,112,C\n${known},,D\n`;
    const file = { name: "staff.csv", mimeType: "text/plain", buffer: Buffer.from(text) };
    await page.locator("#field-csv").setInputFiles(file);
    await press(page, "Show how it is read");
    for (const text of [
      "People: 1 of 3",
      /Row 3: .*170 belongs to Al Ox/,
      "Row 4:",
      '"Team" is not',
    ])
      await sees(page, text);
    await sees(page, `Skipped, because they exist already: ${known}.`);
    await audit(page);
  });

  await step("a removal hands over messages, the extension and emails", async () => {
    await ask("PATCH", `people/${jan.id}`, { email: "jan@mill.example" });
    const box = await named("vmboxes", "Main number");
    await ask("PATCH", `vmboxes/${box.id}`, { notify_email_addresses: ["jan@mill.example"] });
    await go(`/people/${jan.id}`);
    await press(page, "Remove the person");
    await choose(page, { Successor: "Eva Roth (102)" });
    await tick(page, "Keep their voicemail", "Let the extension 103");
    await sees(page, "jan@mill.example no longer gets emails from the mailbox Main number.");
    await sees(page, "Eva Roth (102) takes over 103.");
    await audit(page);
    await press(page.getByRole("dialog"), "Remove");
    await sees(page, "Jan Weber was removed.");
    assert.equal((await ask("GET", "route?from=101&number=103")).rule.target, "Eva Roth");
  });

  await step("a long list is paged and searched by the node", async () => {
    const rows = Array.from({ length: 130 }, (_, at) => `Client ${at},089 555${1000 + at}`);
    await go("/contacts/import");
    const buffer = Buffer.from(["Name,Phone", ...rows].join("\n"));
    await page.locator("#field-csv").setInputFiles({ name: "a.csv", mimeType: "text/csv", buffer });
    await press(page, "Show how it is read");
    await press(page, "Import");
    await sees(page, "Contacts added: 130");
    const unpaged = [];
    page.on("request", (it) => /contacts.*paginate=false/.test(it.url()) && unpaged.push(it.url()));
    await go("/contacts");
    await sees(page, "1–50 of 130");
    await press(page, "Next");
    await page.getByRole("link", { name: /^Client 99 / }).waitFor();
    await page.getByLabel("Filter").fill("089 5551129");
    await page.getByRole("link", { name: /^Client 129 / }).click();
    await fill(page, { Company: "Forge" });
    await save();
    await page.getByRole("button", { name: "Search" }).first().click();
    await page.keyboard.type("client 128");
    await page.getByRole("dialog").getByText("Client 128").waitFor();
    assert.deepEqual(unpaged, []);
  });
});
