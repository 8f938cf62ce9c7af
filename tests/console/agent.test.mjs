// An agent with only a browser, in a queue that is set up in its form.
import assert from "node:assert/strict";
import { speakingBrowsers, talks } from "./audio.mjs";
import { audit, browserTest, fill, logIn, press, sees, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";

const [MAIN, CUSTOMER] = ["+4930555100", "+491701111111"];

browserTest("an agent's shift", async ({ lab, open, step, context }) => {
  const real = await lab.takeRealSwitch();
  if (!real) return context.skip("needs a real switch");
  await lab.start(["alpha"]);
  const [node] = lab.nodes;
  const place = ["--realm", `agent-${process.pid}.example`, "--timezone", "Europe/Berlin"];
  const { id } = node.run("account", "create", "Office", ...place);
  const ask = (method, rest, body) => node.ask(method, `/v2/accounts/${id}/${rest}`, body);
  const add = (...words) => node.run("person", "add", "Office", ...words);
  const [rita, bob] = [add("Rita Lenz", "--login", "rita"), add("Bob Ray")];
  await ask("PATCH", `users/${rita.id}`, { priv_level: "admin" });
  const login = ["--username", "telco", "--password", "carrier secret"];
  node.run("carrier", "add", "Office", "telco", "--server", real.carrier, ...login);
  const queue = await ask("PUT", "queues", { name: "Support" });
  await ask("PUT", `phone_numbers/${encodeURIComponent(MAIN)}`, {});
  const flow = { module: "acdc_member", data: { id: queue.id } };
  await ask("PUT", "callflows", { numbers: [MAIN], flow });
  const page = await speakingBrowsers(lab, open)();
  const [panel, phone] = [
    page.locator(".agent"),
    page.getByRole("complementary", { name: "Phone" }),
  ];

  await step("the form stores a second tier, callbacks, pause reasons and a CRM URL", async () => {
    await logIn(page, node.url, "rita", rita.password);
    await page.getByRole("navigation").first().waitFor();
    await page.goto(`${node.url}/queues/${queue.id}`);
    await page.getByRole("group", { name: "Agents" }).getByLabel("Rita Lenz").check();
    await page.getByLabel("Ring more people after a delay").check();
    await page.getByRole("group", { name: "Second tier" }).getByLabel("Bob Ray").check();
    await page.getByLabel("Callback digit").selectOption("2");
    await page.getByLabel("Pause reasons").fill("Lunch\nTraining\n");
    await fill(page, {
      "Callback attempts": "4",
      "CRM URL": "https://crm.example/?q={number}",
    });
    await audit(page);
    await press(page, "Save");
    await sees(page, "2 agents");
    const stored = await ask("GET", `queues/${queue.id}`);
    assert.deepEqual(stored.second_tier, { agents: [bob.id], delay: 20 });
    assert.deepEqual(stored.breakout, { dtmf: "2", attempts: 4, retry_delay: 300 });
  });

  await step("she logs in, pauses with a reason and resumes", async () => {
    await page.goto(`${node.url}/me`);
    await press(panel, "Log in");
    await press(panel, "Pause: Training");
    await sees(panel, "Paused: Training");
    await press(panel, "Resume");
    await sees(panel, "Logged in, but no phone is connected");
  });

  await step("a browser phone that is turned on afterward rings, with the CRM link", async () => {
    await press(page, "Use this browser as my phone");
    await sees(phone, "Ready for calls");
    await sees(panel, /^Taking queue calls/);
    const call = await real.peers("call", "carrier", MAIN, CUSTOMER);
    await press(phone, "Answer");
    await talks(real.peers, page, call, "customer");
    const link = await panel.getByRole("link", { name: "Open in the CRM" }).getAttribute("href");
    assert.equal(link, `https://crm.example/?q=${encodeURIComponent(CUSTOMER)}`);
    await audit(page);
  });

  await step("a callback lists its customer once", async () => {
    const call = await real.peers("call", "carrier", MAIN, "+491702222222");
    await eventually(
      "the caller waits",
      async () => (await ask("GET", `queues/${queue.id}/board`)).waiting.length,
    );
    await real.peers("press", call, "2");
    await real.peers("ends", call);
    await real.peers("forget");
    await press(phone, "Answer");
    await talks(real.peers, page, await real.peers("gets_call", "carrier"), "mobile");
    await real.peers("forget");
    await press(panel, "Log out of queues");
    await visit(page, "Calls");
    await sees(page, /^0170 2222222 → Rita Lenz$/);
  });

  await step("monitoring a call has a plain name, on her phone and in the list", async () => {
    await ask("PATCH", `users/${rita.id}`, { supervised_queues: [queue.id] });
    await ask("PATCH", `queues/${queue.id}`, { second_tier: null });
    await lab.connectPhones([bob.phone]);
    await ask("POST", `agents/${bob.id}/status`, { status: "login" });
    await visit(page, "Queues", "Support");
    await press(page, "Wallboard");
    const call = await real.peers("call", "carrier", MAIN, CUSTOMER);
    await real.peers("talk", call, await real.peers("gets_call", bob.extension, 40));
    await press(page, "Join the call of Bob Ray");
    await press(page, "Listen in");
    await sees(phone, "(Call monitoring)");
    await press(phone, "Answer");
    const answered = ",ACTIVE,Support - Bob Ray,eavesdrop,";
    await eventually("she listens", () => real.peers("has_channel", answered));
    await real.peers("forget");
    await page.goto(`${node.url}/calls`);
    await page.getByText("Rita Lenz → Call monitoring").click();
    await page.getByRole("list", { name: "Call timeline" }).waitFor();
    assert.doesNotMatch(await page.locator("main").innerText(), /eavesdrop/);
  });
});
