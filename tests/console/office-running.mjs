// The office test: what people do once it runs.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { audit, choose, fill, press, sees, statusOf, tick, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";

export async function runOffice({ step, page, open, node }) {
  const [{ id }] = await node.ask("GET", "/v2/accounts");
  const below = (rest) => `/v2/accounts/${id}/${rest}`;
  const people = await node.ask("GET", below("people"));
  const [joerg, eva] = ["102", "103"].map((own) => people.find((one) => one.extension === own));

  await step("a webhook with a login gets an example", async () => {
    const logins = [];
    const server = createServer((request, response) => {
      logins.push(request.headers.authorization);
      response.end();
    }).listen(0, "127.0.0.1");
    server.unref();
    await once(server, "listening");
    await visit(page, "Webhooks");
    await press(page, "Add a webhook");
    const Address = `http://pbx:crm-secret@127.0.0.1:${server.address().port}/calls`;
    await fill(page, { Name: "CRM", Address });
    await choose(page, { When: "Something needs attention" });
    await press(page, "Save");
    await press(page, "Send an example");
    await sees(page, /private|public/);
    node.run("docs", "put", "cluster", "webhooks", '{"allow": ["127.0.0.1"]}');
    // Saving the form again keeps the password, which it does not show.
    const shown = await page.getByLabel("Address", { exact: true }).inputValue();
    assert.doesNotMatch(shown, /crm-secret/);
    await press(page, "Save");
    await sees(page, "Saved");
    await press(page, "Send an example");
    await sees(page, "The example has arrived.");
    assert.equal(logins[0], `Basic ${btoa("pbx:crm-secret")}`);
    await audit(page);
  });

  await step("the operator finds the machines, the updates and the mail server", async () => {
    await visit(page, "Machines");
    await sees(page, "switch, controlled by alpha");
    await press(page, "Add a machine");
    await press(page, "Show the command");
    await sees(page, `fipple up --seed ${node.listen} --token`);
    await sees(page, `fipple node --seed ${node.listen} --token`);
    await audit(page);
    await press(page, "Close");
    await press(page, "Add your own FreeSWITCH");
    await fill(page, { Name: "fs9", "Event Socket": "no address", Password: "secret" });
    await press(page, "Add");
    await sees(page, "in at most 128 characters");
    await audit(page);
    await press(page, "Close");
    await visit(page, "Updates");
    await sees(page, "All nodes run version");
    await audit(page);
    await visit(page, "Email");
    for (const Server of ["127.0.0.1:8", "127.0.0.1:9"]) {
      await fill(page, { Server, Sender: "phones@praxis.example" });
      await press(page, "Save");
      const stored = () => node.ask("GET", "/v2/databases/cluster/documents/email");
      await eventually("it is saved", async () => (await stored()).server === Server);
    }
    await audit(page);
  });

  await step("Jörg changes his settings, and can ring only his own phone", async () => {
    const phoneOf = (person) => below(`devices/${person.phones[0].id}`);
    const his = await open();
    await his.goto(node.url);
    await fill(his, { "Email or username": "joerg", Password: "his long password" });
    await press(his, "Log in");
    await sees(his, "102: Connected");
    await press(his, "Call rules");
    await tick(his, "Forward all calls");
    await press(his, "Save the rules");
    await sees(his, "Enter the number to forward to.");
    await fill(his, { "Forward all calls to": "105" });
    await press(his, "Save the rules");
    await his.waitForURL("**/me");
    await press(his, "My settings");
    await fill(his, { "New mailbox PIN": "8642" });
    await press(his, "Save");
    await sees(his, "Saved");
    const { call_forward } = await node.ask("GET", below(`users/${joerg.id}`));
    assert.deepEqual([call_forward.enabled, call_forward.number], [true, "105"]);
    await audit(his);
    assert.equal(await statusOf(his, `${phoneOf(eva)}/quickcall/101`, "POST"), 404);
    assert.equal(await statusOf(his, `${phoneOf(joerg)}/quickcall/103`, "POST"), 202);
    const call = await eventually("they talk", async () =>
      (await node.ask("GET", below("calls/live"))).find(({ legs }) => legs[1]?.answered_at_ms),
    );
    await node.ask("POST", below(`channels/${call.id}`), { action: "hangup" });
    await press(his, "Change password");
    const dialog = his.getByRole("dialog");
    await fill(dialog, {
      "Current password": "his long password",
      "New password": "his second password",
    });
    await press(dialog, "Save");
    await sees(dialog, "Saved");
    await press(dialog, "Close");
    await press(his, "Log out");
    await fill(his, { "Email or username": "joerg", Password: "his second password" });
    await press(his, "Log in");
    await sees(his, "Recent calls");
  });

  await step("the calls of the month open in a spreadsheet", async () => {
    await visit(page, "Calls");
    await sees(page, "Jörg Müller → Eva Roth");
    const text = await eventually("the call is in the file", async () => {
      const download = page.waitForEvent("download");
      await press(page, "Export CSV");
      const file = readFileSync(await (await download).path(), "utf8");
      return file.includes("Jörg Müller") && file;
    });
    assert.equal(text[0], "\uFEFF");
  });

  await step("a phone that is removed by a command leaves the page", async () => {
    const door = node.run("phone", "add", id, "190");
    await visit(page, "Phones", "190");
    const removed = node.run("phone", "remove", id, door.username);
    assert.equal(removed.deleted_callflows.length, 1);
    await sees(page, "This was deleted.");
  });

  await step("a deleted carrier takes no emergency calls", async () => {
    await visit(page, "SIP trunks", "Stadtnetz");
    await sees(page, "Test call");
    await press(page, "Delete");
    await press(page.getByRole("dialog"), "Delete");
    await sees(page, "Without a SIP trunk");
    const stored = () => node.ask("GET", `/v2/databases/account.${id}/documents/${id}`);
    await eventually("its gateway is gone", async () => !(await stored()).pvt_emergency_gateway);
  });

  await step("deleting something in use names the numbers that lose it", async () => {
    const path = `/v2/accounts/${(await node.ask("GET", "/v2/accounts"))[0].id}`;
    const [room] = await node.ask("GET", `${path}/conferences`);
    const children = { _: { module: "conference", data: { id: room.id } } };
    const board = { name: "Board", numbers: ["777"], flow: { module: "answer", children } };
    await node.ask("PUT", `${path}/callflows`, board);
    await visit(page, "Conferences", "Team");
    await press(page, "Delete");
    await sees(page, "Calls to Board will skip it.");
    await sees(page, "Its extension is deleted too.");
    await press(page.getByRole("dialog"), "Delete");
    await sees(page, "No conferences.");
    await visit(page, "Numbers");
    await sees(page, "A step is not complete.");
  });
}
