// A prepaid office sends and receives SMS through a carrier's SMSC.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import smpp from "smpp";
import { audit, browserTest, choose, fill, press, sees, visit } from "./browser.mjs";
import { eventually, kill } from "./lab.mjs";
import { LOGIN, PASSWORD, Smsc } from "./smsc.mjs";

const [OWN, MOBILE] = ["+442079460100", "+447400123456"];

browserTest("an office with SMS and credit", async ({ lab, open, step }) => {
  const [smsc, heard] = [await new Smsc().start(), []];
  const program = createServer(async (request, response) => {
    heard.push(await json(request));
    response.end();
  });
  await once(program.listen(0, "127.0.0.1"), "listening");
  lab.afterwards.push(
    () => smsc.stop(),
    () => program.close(),
  );
  await lab.start(["alpha", "beta", "gamma"]);
  let [node] = lab.nodes;
  const place = ["--realm", "h.example", "--timezone", "Europe/London"];
  const { id } = node.run("account", "create", "Harbour", ...place);
  const ask = (method, path, data) => node.ask(method, `/v2/accounts/${id}/${path}`, data);
  const send = (body) => ask("PUT", "sms", { from: OWN, to: MOBILE, body });
  const becomes = (message, state) =>
    eventually(`it is ${state}`, async () => {
      const found = await ask("GET", `sms/${message.id}`);
      assert.equal(found.state, state);
      return found;
    });
  const balance = async () => (await ask("GET", "ledgers/total")).amount;
  const submissions = () => smsc.submitted.splice(0);
  node.run("docs", "put", "cluster", "webhooks", '{"allow": ["127.0.0.1"]}');
  await ask("PUT", "callflows", { numbers: [OWN], flow: { module: "hangup" } });
  const uri = `http://127.0.0.1:${program.address().port}/`;
  for (const hook of ["inbound_sms", "sms_state"])
    await ask("PUT", "webhooks", { name: hook, hook, uri, format: "json" });
  const list = join(lab.folder, "sms.csv");
  writeFileSync(list, "Prefix,Rate GBP,Increment\n447,0.05,1/1\n");
  node.run("rates", "import", list, "--deck", "SMS", "--yes", "--account", id);
  node.run("rates", "use", "SMS", "--sms", "--for", id, "--account", id);
  const page = await open();
  await page.goto(node.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");

  await step("a wrong password makes a notice, and the right one binds", async () => {
    await visit(page, "SIP trunks");
    await press(page, "Add a SIP trunk");
    await page.getByText("SMS", { exact: true }).click();
    const login = { "System ID": LOGIN, "SMPP password": "wrong" };
    await fill(page, { Name: "telco", "SMPP host": smsc.address, ...login });
    await audit(page);
    await press(page, "Save");
    const says = async () => JSON.stringify(await ask("GET", "notices")).includes("ESME_RINVPASWD");
    await eventually("a notice names the cause", says, 90);
    await fill(page, { "SMPP password": PASSWORD });
    await press(page, "Save");
    await eventually("a node binds", () => smsc.session);
    assert.deepEqual(
      [smsc.binds[0], smsc.binds.at(-1)],
      [
        [0x34, false],
        [0x34, true],
      ],
    );
  });

  await step("nothing goes out without credit, and a payment shows", async () => {
    await visit(page, "Credit");
    await press(page, "Make it prepaid");
    await sees(page, "left, of which");
    await assert.rejects(send("For nothing"), /no_credit/);
    await fill(page, { Amount: "2", Details: "Bank transfer" });
    await press(page, "Update credit");
    await sees(page, /2\.00.* left/);
    await page.getByRole("cell", { name: "Bank transfer" }).waitFor();
    await audit(page);
    assert.deepEqual(submissions(), []);
  });

  await step("a message from the console is delivered, by a receipt as a text", async () => {
    await visit(page, "Text messages");
    await choose(page, { From: "020 7946 0100" });
    await fill(page, { To: "07400 123456", Text: "Your parcel costs 5 € @ the door" });
    await press(page, "Send");
    await page.getByRole("cell", { name: "Sent", exact: true }).waitFor();
    const [{ id: own, source_addr, destination_addr, ...pdu }] = submissions();
    assert.deepEqual([`+${source_addr}`, `+${destination_addr}`], [OWN, MOBILE]);
    assert.deepEqual([pdu.data_coding, pdu.registered_delivery], [0, 1]);
    assert.equal(pdu.short_message.message, "Your parcel costs 5 € @ the door");
    // Many SMSCs answer in hex, and write receipts in decimal.
    assert.equal(await smsc.textReceipt(parseInt(own, 16), "DELIVRD"), 0);
    await page.getByRole("cell", { name: "Delivered" }).waitFor();
    await audit(page);
    assert.equal(await balance(), 1.95);
  });

  await step("long texts go in parts, each with its price and its receipt", async () => {
    for (const [text, coding, state] of [
      [`${"a".repeat(152)}€${"b".repeat(160)}`, 0, "delivered"],
      [`${"я".repeat(66)}😀${"ю".repeat(70)}`, 8, "failed"],
    ]) {
      const message = await becomes(await send(text), "sent");
      const parts = submissions();
      const headers = parts.map(({ short_message }) => [...short_message.udh[0].subarray(3)]);
      assert.deepEqual(headers, [
        [3, 1],
        [3, 2],
        [3, 3],
      ]);
      assert.equal(parts.map(({ short_message }) => short_message.message).join(""), text);
      assert.ok(parts.every((part) => part.data_coding === coding && part.esm_class & 0x40));
      assert.equal(message.price, "0.15");
      for (const part of parts.slice(1)) await smsc.taggedReceipt(part.id, "DELIVERED");
      await becomes(message, "sent");
      await smsc.taggedReceipt(parts[0].id, coding ? "UNDELIVERABLE" : "DELIVERED");
      await becomes(message, state);
    }
    assert.equal(await balance(), 1.65);
  });

  await step("a throttled part is sent again, and a refused message is refunded", async () => {
    smsc.troubles = [smpp.ESME_RTHROTTLED, smpp.ESME_RTHROTTLED];
    await becomes(await send("Slowly"), "sent");
    const [first, second, third] = submissions().map(({ at }) => at);
    assert.ok(first < second && second < third);
    smsc.troubles = [smpp.ESME_RINVDSTADR];
    assert.match((await becomes(await send("Nowhere"), "failed")).reason, /ESME_RINVDSTADR/);
    assert.deepEqual([submissions().length, await balance()], [1, 1.6]);
  });

  await step("without an answer a part goes out again, and at last is unknown", async () => {
    smsc.troubles = ["cut"];
    await becomes(await send("Twice"), "sent");
    assert.equal(submissions().length, 2);
    smsc.troubles = ["cut", "cut", "cut"];
    await becomes(await send("Perhaps"), "unknown");
    assert.deepEqual([submissions().length, await balance()], [3, 1.5]);
  });

  await step("nobody sends from another's number", async () => {
    await assert.rejects(
      ask("PUT", "sms", { from: MOBILE, to: MOBILE, body: "Hi" }),
      /not a phone/,
    );
  });

  await step("another node gets the receipt and the last part after a kill", async () => {
    const part = (number, message) =>
      smsc.deliver({
        source_addr: MOBILE.slice(1),
        source_addr_ton: 1,
        destination_addr: OWN.slice(1),
        esm_class: 0x40,
        data_coding: 0,
        short_message: { udh: Buffer.from([5, 0, 3, 7, 2, number]), message },
      });
    const message = await becomes(await send("Before the kill"), "sent");
    assert.equal(await part(2, "Grüße"), 0);
    const bound = lab.nodeWithPort(smsc.session.socket.remotePort);
    node = lab.nodes.find((other) => other !== bound);
    const before = smsc.session;
    await kill(bound.process);
    await eventually("another node binds", () => smsc.session && smsc.session !== before);
    assert.equal(await part(1, "Viele "), 0);
    await smsc.textReceipt(smsc.submitted[0].id, "DELIVRD");
    await becomes(message, "delivered");
    const hears = (what) => eventually("the program hears of it", () => heard.find(what), 90);
    const inbound = await hears(({ hook_event }) => hook_event === "inbound_sms");
    assert.deepEqual([inbound.from, inbound.to, inbound.body], [MOBILE, OWN, "Viele Grüße"]);
    await hears((event) => event.id === message.id && event.state === "delivered");
    assert.deepEqual([submissions().length, await balance()], [1, 1.45]);
  });
});
