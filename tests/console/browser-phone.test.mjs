// The console's phone and a call button, on a real switch, judged by what each side hears.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { SPEECH, speakingBrowsers, talks } from "./audio.mjs";
import { audit, browserTest, fill, press, sees, statusOf, visit } from "./browser.mjs";
import { eventually, freePort, kill } from "./lab.mjs";

/** The switch's status for a visitor who does not use the button. Runs in a page. */
async function stranger({ origin, login, number, method, body }) {
  const { Connection } = await import(`${origin}/console/sip/connection.js`);
  const { Call } = await import(`${origin}/console/sip/call.js`);
  const connection = await Connection.open(login);
  const request = { method, sdp: body };
  if (method) return (await connection.ask(connection.dialog(number), request)).status;
  return new Promise((resolve) => {
    const call = new Call(connection, number, () => resolve(call.failure ?? 200));
    window.last = { call, connection };
  });
}

browserTest("phones in the browser", async ({ lab, open, step, context }) => {
  const real = await lab.takeRealSwitch();
  if (!real) return context.skip("needs a real switch");
  const { peers } = real;
  const browser = speakingBrowsers(lab, open);
  const talk = (page, call) => talks(peers, page, call, 102);

  await lab.start(["alpha"]);
  const [node] = lab.nodes;
  const realm = `web-${process.pid}.example`;
  const office = node.run(
    "account",
    "create",
    "Office",
    "--realm",
    realm,
    "--timezone",
    "America/Chicago",
  );
  const add = (...words) => node.run("person", "add", "Office", ...words);
  const ann = add("Ann Lee", "--login", "ann", "--admin", "true", "--extension", "101");
  const bob = add("Bob Ray", "--login", "bob", "--extension", "102");
  const below = (rest) => `/v2/accounts/${office.id}/${rest}`;
  const menu = await node.ask("PUT", below("menus"), {
    name: "Menu",
    timeout: 20_000,
    media: { greeting: "silence_stream://100" },
  });
  const children = { 4: { module: "user", data: { id: bob.id } } };
  const flow = { module: "menu", data: { id: menu.id }, children };
  await node.ask("PUT", below("callflows"), { numbers: ["500"], flow });
  await lab.connectPhones([bob.phone]);

  const page = await browser();
  const phone = page.getByRole("complementary", { name: "Phone" });
  const dial = async (number) => {
    await phone.getByLabel("Name or number to call").fill(number);
    await press(phone, "Dial");
  };
  let snippet;

  await step("the console's phone calls with the user's number", async () => {
    await page.goto(node.url);
    await fill(page, { "Email or username": "ann", Password: ann.password });
    await press(page, "Log in");
    await visit(page, "Call buttons");
    await page.getByRole("link", { name: "Me", exact: true }).click();
    await press(page, "Use this browser as my phone");
    await sees(phone, "Ready for calls");
    await audit(page);
    await dial("102");
    const call = await peers("gets_call", "102");
    await talk(page, call);
    assert.match(await peers("caller_of", call), /^"Ann Lee" <sip:101@/);
    await audit(page);
    await press(phone, "Mute");
    await peers("hears_now", call, "silence", 2);
    await press(phone, "Hang up");
    await peers("ends", call);
    await dial("777");
    await sees(phone, "This number does not exist.");
  });

  await step("it presses keys, and is put on hold", async () => {
    await dial("500");
    await phone.getByText(/\b0:(?!00)\d\d/).waitFor();
    await press(phone, "Keypad");
    await press(phone, "4");
    const call = await peers("gets_call", "102");
    await talk(page, call);
    await peers("hold", call);
    await peers("forget");
    await sees(phone, "Ready for calls");
  });

  await step("it rings after a reload, on any page", async () => {
    await page.goto(`${node.url}/people`);
    await sees(phone, "Ready for calls");
    await page.getByRole("link", { name: /Ann Lee.*Connected/ }).waitFor();
    await peers("call", "102", "101");
    await sees(phone, "Bob Ray (102) is calling");
    await peers("forget");
    await sees(phone, "Ready for calls");
    const call = await peers("call", "102", "101");
    await press(phone, "Answer");
    await talk(page, call);
    await peers("forget");
  });

  await step(
    "no password of a device leaves the node, and nobody gets another's phone",
    async () => {
      const login = await node.ask("POST", below(`users/${ann.id}/browser_phone`), {});
      assert.notEqual(login.password, ann.phone.password);
      assert.match(login.username, /^web\./);
      const other = await open();
      await other.goto(node.url);
      await fill(other, { "Email or username": "bob", Password: bob.password });
      await press(other, "Log in");
      await sees(other, "Recent calls");
      assert.equal(await statusOf(other, below(`users/${ann.id}/browser_phone`), "POST"), 403);
      const register = { origin: node.url, method: "REGISTER" };
      const own = await node.ask("POST", below(`users/${bob.id}/browser_phone`), {});
      assert.equal(await other.evaluate(stranger, { ...register, login: own }), 200);
      await node.ask("PATCH", below(`users/${bob.id}`), { password: "a-new-long-password" });
      const again = () => page.evaluate(stranger, { ...register, login: own });
      await eventually("a new password ends the login", async () => (await again()) === 403);
      await other.close();
    },
  );

  await step("a button on another site calls its callflow", async () => {
    await visit(page, "Call buttons");
    await press(page, "Add a call button");
    await fill(page, { Name: "Web site", "Numbers that visitors can call": "102, 500" });
    await press(page, "Save");
    snippet = await page.locator(".copy code").innerText();
    await audit(page);
    const port = await freePort();
    const site = createServer((_, response) =>
      response.setHeader("Content-Type", "text/html").end(snippet),
    );
    site.listen(port, "127.0.0.1");
    lab.afterwards.push(() => site.close());
    const visitor = await browser();
    await visitor.goto(`http://127.0.0.1:${port}/`);
    await press(visitor, "Call us");
    const call = await peers("gets_call", "102");
    await talk(visitor, call);
    assert.match(await peers("caller_of", call), /^"Web site" <sip:anonymous@/);
    await press(visitor, "Hang up");
    await peers("ends", call);
    await sees(visitor, "Call us");
  });

  await step("a visitor can do nothing else", async () => {
    const url = /data-fipple-call="([^"]+)"/.exec(snippet)[1];
    const begin = async () => (await (await fetch(`${url}/visit`, { method: "POST" })).json()).data;
    const login = await begin();
    const tries = (wish) => page.evaluate(stranger, { origin: node.url, login, ...wish });
    assert.equal(login.expires_in_s, 600);
    for (const number of ["101", "10", "1020", "911", "+13125550177", "*97", "gw+emergency"]) {
      assert.equal(await tries({ number }), 403, number);
    }
    for (const method of ["REGISTER", "SUBSCRIBE"]) {
      assert.ok((await tries({ number: "102", method })) >= 400, method);
    }
    // The switch confirms a message that it drops.
    await tries({ number: "102", method: "MESSAGE", body: "Hello" });
    const asPhone = { ...login, websockets: login.websockets.map((it) => it.replace(/4$/, "3")) };
    assert.equal(await tries({ login: asPhone, number: "102" }), 403);
    const [, end, ...rest] = login.username.split(".");
    const later = { ...login, username: ["visit", +end + 600, ...rest].join(".") };
    assert.equal(await tries({ login: later, number: "102" }), 403);

    assert.equal(await tries({ number: "102" }), 200);
    const call = await peers("gets_call", "102");
    const refer = await page.evaluate(async () => {
      const { connection } = window.last;
      const headers = [`Refer-To: <sip:101@${connection.login.realm}>`];
      return (await connection.ask(window.last.call.dialog, { method: "REFER", headers })).status;
    });
    assert.ok(refer >= 400, `a transfer gets ${refer}`);
    assert.equal(await tries({ number: "500" }), 486, "a second call");
    await node.ask("PATCH", new URL(url).pathname, { max_calls: 1 });
    assert.equal(await tries({ login: await begin(), number: "500" }), 486, "another visitor");
    await peers("hears", call, SPEECH);
    await peers("forget");
    await node.ask("PATCH", new URL(url).pathname, { enabled: false });
    assert.equal(await tries({ number: "102" }), 403);
    assert.deepEqual(await node.ask("GET", below("sms")), []);
  });

  await step("a call goes on, and an emergency call begins, while no node lives", async () => {
    await dial("102");
    const call = await peers("gets_call", "102");
    await talk(page, call);
    await kill(node.process);
    await sleep(3000);
    await peers("hears_now", call, SPEECH, 1);
    await press(phone, "Hang up");
    await peers("ends", call);
    await dial("911");
    await eventually("the switch takes it", () => peers("has_channel", ",911,"));
    await press(phone, "Hang up");
  });
});
