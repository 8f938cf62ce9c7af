// A receptionist's morning on a real switch, judged by what each party hears.
import assert from "node:assert/strict";
import { speakingBrowsers, talks } from "./audio.mjs";
import { audit, browserTest, fill, logIn, press, sees, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";

const [MAIN, CUSTOMER] = ["+4930555100", "+491701111111"];

/** Lets the test drop a page's WebSockets, and see its notifications. */
function watchPage() {
  window.sockets = [];
  window.WebSocket = class extends WebSocket {
    constructor(...given) {
      super(...given);
      window.sockets.push(this);
    }
  };
  window.Notification = class extends Notification {
    constructor(text, options) {
      super(text, options);
      window.notified = text;
    }
  };
  document.hasFocus = () => false;
}

browserTest("a receptionist's morning", async ({ lab, open, step, context }) => {
  const real = await lab.takeRealSwitch();
  if (!real) return context.skip("needs a real switch");
  const { peers } = real;
  await lab.start(["alpha"]);
  const [node] = lab.nodes;
  const place = ["--realm", `desk-${process.pid}.example`, "--timezone", "Europe/Berlin"];
  const { id } = node.run("account", "create", "Office", ...place);
  const below = (rest) => `/v2/accounts/${id}/${rest}`;
  const add = (...words) => node.run("person", "add", "Office", ...words);
  const rita = add("Rita Lenz", "--login", "rita", "--role", "receptionist", "--number", MAIN);
  const [bob, cleo] = [add("Bob Ray"), add("Cleo Fox")];
  add("Dan Away", "--voicemail", "false");
  const login = ["--username", "telco", "--password", "carrier secret"];
  node.run("carrier", "add", "Office", "telco", "--server", real.carrier, ...login);
  await node.ask("PUT", below("star_codes"), {});
  const queue = await node.ask("PUT", below("queues"), { name: "Support" });
  await lab.connectPhones([bob.phone, cleo.phone]);

  const page = await speakingBrowsers(lab, open)();
  await page.addInitScript(watchPage);
  const phone = page.getByRole("complementary", { name: "Phone" });
  const type = (text) => phone.getByLabel("Name or number to call").fill(text);
  const isIdle = () => sees(phone, "Ready for calls");
  async function takeCall(from = CUSTOMER) {
    const call = await peers("call", "carrier", MAIN, from);
    await press(phone, "Answer");
    await talks(peers, page, call, "customer");
    return call;
  }
  const finish = () => peers("forget").then(isIdle);

  await step("she adds a contact, and turns her phone on", async () => {
    await logIn(page, node.url, "rita", rita.password);
    await press(page, "Use this browser as my phone");
    await isIdle();
    await visit(page, "Contacts");
    await press(page, "Add a contact");
    await fill(page, { Name: "Olga Stern", Number: "0170 1111111" });
    await press(page, "Save");
    await sees(page, "Call 0170 1111111");
    await visit(page, "Colleagues");
    await page.locator("main li", { hasText: /Bob Ray.*Available/ }).waitFor();
    await audit(page);
  });

  await step("a call shows in the title and on the desktop; she holds and resumes it", async () => {
    const call = await peers("call", "carrier", MAIN);
    await sees(phone, "Olga Stern (0170 1111111) is calling");
    await eventually("the tab says so", async () => (await page.title()).startsWith("📞 Olga"));
    assert.match(await page.evaluate("notified"), /^Olga Stern/);
    await press(phone, "Answer");
    await talks(peers, page, call, "customer");
    assert.doesNotMatch(await page.title(), /📞/);
    await press(phone, "Hold");
    await sees(phone, "On hold");
    await eventually("the switch holds it", () => peers("has_channel", ",HELD,"));
    await audit(page);
    await press(phone, "Resume");
    await talks(peers, page, call, "customer");

    await press(phone, "Audio and notifications");
    await phone.getByLabel("Microphone").selectOption({ index: 2 });
    await phone.getByLabel("Speaker").selectOption({ index: 1 });
    await audit(page);
    await press(phone, "Audio and notifications");
    await talks(peers, page, call, "customer");
    await finish();
  });

  await step("a blind transfer, to a name", async () => {
    const call = await takeCall();
    await type("bob");
    await press(phone, "Transfer to Bob Ray");
    await peers("talk", call, await peers("gets_call", "102"));
    await isIdle();
    await page.locator("main li", { hasText: /Bob Ray.*On the phone/ }).waitFor();
    await finish();
  });

  await step("a transfer to somebody who cannot be reached comes back", async () => {
    const call = await takeCall();
    await type("104");
    await press(phone, "Transfer");
    await press(phone, "Answer");
    await talks(peers, page, call, "customer");
    await finish();
  });

  await step("an attended transfer, after one colleague has declined", async () => {
    const call = await takeCall();
    await type("102");
    await press(phone, "Dial");
    const first = await peers("gets_call", "102");
    await talks(peers, page, first, 102);
    await peers("hang_up", first);
    await type("cleo");
    await press(phone, "Call Cleo Fox");
    const second = await peers("gets_call", "103");
    await talks(peers, page, second, 103);
    await audit(page);
    await press(phone, "Transfer to Cleo Fox (103)");
    await peers("talk", call, second);
    await isIdle();
    await finish();
  });

  await step("a second caller waits, and she swaps between both", async () => {
    const call = await takeCall();
    const other = await peers("call", "102", "101");
    await press(phone, "Answer");
    await talks(peers, page, other, 102);
    await press(phone, "Resume");
    await talks(peers, page, call, "customer");
    await finish();
  });

  await step("she parks a call, and takes it back", async () => {
    const call = await takeCall();
    await press(phone, "Park");
    await sees(phone, "Parked in slot 1");
    await isIdle();
    await audit(page);
    await press(phone, "Retrieve");
    await talks(peers, page, call, "customer");
    await finish();
  });

  await step("she picks up for a colleague, and sends the caller to his voicemail", async () => {
    await peers("let_ring", "102");
    const call = await peers("call", "103", "102");
    await press(page, "Pick up the call for Bob Ray");
    await talks(peers, page, call, 103);
    await sees(phone, "Cleo Fox (103)");
    await press(page, "Transfer to the voicemail of Bob Ray");
    await peers("hears", call, "beep", 0.1);
    await eventually("it records", () => peers("has_channel", ",record,"));
    await new Promise((resolve) => setTimeout(resolve, 3000));
    await finish();
    const messages = async (get) =>
      Object.values((await get(below("vmboxes/messages")))[0] ?? {}).flat();
    await eventually(
      "Bob has it",
      async () => (await messages((path) => node.ask("GET", path))).length,
    );
    const asRita = (path) =>
      page.evaluate(async (it) => (await (await fetch(it)).json()).data, path);
    assert.deepEqual(await messages(asRita), []);
  });

  await step("a call outlives its WebSocket, and either side can end it", async () => {
    const drop = () => page.evaluate(() => window.sockets.forEach((socket) => socket.close()));
    let call = await takeCall();
    await drop();
    await press(phone, "Hold");
    await press(phone, "Resume");
    await talks(peers, page, call, "customer");
    await drop();
    await press(phone, "Hang up");
    await peers("ends", call);
    await isIdle();
    call = await takeCall();
    await drop();
    await peers("hang_up", call);
    await phone.getByText("Ready for calls").waitFor({ timeout: 10_000 });
  });

  await step("the phone works on a wallboard", async () => {
    await page.goto(`${node.url}/wallboard/${queue.id}`);
    await isIdle();
    await takeCall();
    await finish();
  });

  await step("she finds a nuisance caller in everybody's calls, and blocks him", async () => {
    await takeCall("+491709999999");
    await finish();
    await page.goto(`${node.url}/calls`);
    await page
      .getByRole("link", { name: /^Cleo Fox →/ })
      .first()
      .waitFor();
    await page.locator(".past a", { hasText: "0170 9999999" }).click();
    await press(page, "Block this caller");
    await sees(page, "Unblock 0170 9999999");
    await audit(page);
    assert.ok((await peers("status", await peers("call", "carrier", MAIN, "01709999999"))) >= 400);
    await fill(page, { "Last day": "2020-01-01" });
    await sees(page, "No matching calls.");
    await visit(page, "Blocked callers");
    await audit(page);
    await press(page, "Unblock 0170 9999999");
    await page.getByText("0170 9999999").waitFor({ state: "detached" });
    await takeCall("+491709999999");
    await finish();
  });
});
