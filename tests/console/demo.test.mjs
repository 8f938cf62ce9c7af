// `fipple demo`, as a visitor uses it.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { audit, browserTest, fill, press, sees, statusOf, visit } from "./browser.mjs";
import { eventually } from "./lab.mjs";

const EMULATED = "The switch is emulated and has no audio.";

browserTest("the demo opens a live office whose calls survive its nodes", async (test) => {
  const words = ["demo", "--no-chaos", "--rate", "1"];
  const demo = test.lab.spawn("demo", process.env.CONSOLE_FIPPLE, words);
  const exited = once(demo, "exit");
  const output = () => readFileSync(join(test.lab.folder, "demo.log"), "utf8");
  try {
    const [link] = await eventually("it prints a link", () => /http:\S+/.exec(output()), 120);
    const page = await test.open();
    await page.goto(link);
    await lookAround(test, page);
    await readEveryPage(test, page);
    await tryRefusedRequests(test, page);
    await killNodes(test, page);
    await test.step("the link works again, and shows the same call in German", async () => {
      const other = await test.open({ locale: "de-DE" });
      await other.goto(link);
      await sees(other, "Im Gespräch mit Maya Chen");
    });
  } finally {
    // The lab's SIGKILL would leave the demo's nodes running.
    demo.kill("SIGINT");
    await exited;
  }
  assert.match(output(), /on 3 nodes \(3 killed\): \d+ completed, 0 failed, 0 steps repeated/);
  assert.equal(demo.exitCode, 0);
});

async function lookAround({ step }, page) {
  await step("the link leads straight to an office at work", async () => {
    await sees(page, /^8\/8phones connected/);
    await sees(page, EMULATED);
    assert.equal(new URL(page.url()).hash, "");
    await press(page, "All calls");
    await page.locator(".rows.live").getByText("talks to").first().waitFor();
    await page.locator(".rows.past li.call").first().waitFor();
    await visit(page, "Queues", "Support");
    await press(page, "Wallboard");
    await sees(page, "on the phone");
    await sees(page, EMULATED);
    await page.goBack();
    await press(page, "Home");
    await sees(page, "All is well");
  });
}

async function readEveryPage({ step }, page) {
  await step("the queue's report has a week of calls", async () => {
    await visit(page, "Queue reports");
    const weekAgo = new Date(Date.now() - 7 * 86_400_000).toISOString().slice(0, 10);
    await fill(page, { "First day": weekAgo });
    await page.getByRole("region", { name: "Day" }).locator("tbody tr").nth(6).waitFor();
    await sees(page, /^1\d\danswered/);
    await sees(page, /^\d\d?abandoned/);
  });

  await step("no page shows an error", async () => {
    const paths = await page.evaluate(async () =>
      (await import("/console/navigation.js")).pages().map(({ path }) => path),
    );
    assert.ok(paths.length > 40, String(paths));
    const errors = page.locator("main :is(.refused, .notices li, .connection.tone-bad)");
    for (const path of paths.filter((one) => one !== "/welcome").toReversed()) {
      await page.evaluate(async (to) => (await import("/console/address.js")).go(to), path);
      await page.evaluate(async () => (await import("/console/store.js")).refresh());
      await page.locator("main .waiting").first().waitFor({ state: "detached" });
      assert.deepEqual(await errors.allInnerTexts(), [], path);
    }
    await sees(page, "All is well");
    assert.doesNotMatch(await page.locator("main").innerText(), /point of failure|Setup/);
  });
}

async function tryRefusedRequests({ lab, open, step }, page) {
  const { origin } = new URL(page.url());

  await step("a wrong link gives no controls", async () => {
    const other = await open();
    await other.goto(`${origin}/#demo=wrong`);
    await sees(other, "To log in, open the link");
    await sees(other, EMULATED);
    assert.equal(await statusOf(other, "/demo/nodes/node-1/kill", "POST"), 401);
    await other.close();
  });

  await step("another page in the visitor's browser cannot use them", async () => {
    // Another port of the same host, so the browser does send the cookie.
    const server = createServer((_, response) => response.end("Hello")).listen(0, "127.0.0.1");
    lab.afterwards.push(() => server.close());
    await once(server, "listening");
    const other = await page.context().newPage();
    for (const action of [`${origin}/demo/nodes/node-1/kill`, `${origin}/demo/call`]) {
      await other.goto(`http://127.0.0.1:${server.address().port}`);
      await other.evaluate(async (action) => {
        await fetch(action, { method: "POST", mode: "no-cors", credentials: "include" });
        document.body.innerHTML = `<form method="post" action="${action}"><button>Send</button>`;
      }, action);
      const [response] = await Promise.all([
        other.waitForResponse((one) => one.request().isNavigationRequest()),
        press(other, "Send"),
      ]);
      assert.equal(response.status(), 401);
      // Chromium ignores a request to close a page that is still navigating.
      await other.waitForURL(action, { waitUntil: "networkidle" });
    }
    await other.close();
    const { data } = await page.evaluate(async () => {
      const options = { cache: "no-store", signal: AbortSignal.timeout(30_000) };
      return (await fetch("/demo/status", options)).json();
    });
    assert.deepEqual([data.call, data.nodes[0].state], [null, "running"]);
  });

  await step("requests that make no sense are refused", async () => {
    for (const [path, status] of Object.entries({
      "nodes/node-9/kill": 409,
      "nodes/node-1/restart": 409,
      "nodes/node-1/pause": 400,
      "call/dtmf/1": 409,
      "call/dtmf/x": 400,
    })) {
      assert.equal(await statusOf(page, `/demo/${path}`, "POST"), status, path);
    }
  });
}

async function killNodes({ step }, page) {
  const node = (hasText) => page.getByRole("list", { name: "Nodes" }).locator("li", { hasText });
  const nameOf = (text) => node(text).locator("strong").innerText();
  async function kill(text) {
    const name = await nameOf(text);
    await press(node(name), "Kill this node");
    await sees(node(name), "killed");
    return name;
  }
  let killed;

  await step("a call in the IVR survives its node, and reaches an agent", async () => {
    await press(page, "Call as a customer");
    await sees(page, "In the IVR");
    assert.equal(await statusOf(page, "/demo/call", "POST"), 409);
    killed = await kill("controls your call");
    await sees(page, `took over from ${killed}`);
    await sees(page, `Node ${killed} does not answer`);
    await press(page, "2");
    await sees(page, /Talking to (Priya|Lucas|Hannah)/);
    await audit(page);
    await press(page, "Hang up");
    await press(page, "Timeline of your last call");
    await page.locator(".told .takeover").first().waitFor();
  });

  await step("a killed node comes back", async () => {
    await press(node(killed), "Restart");
    await visit(page, "Machines");
    await page.locator("main .tone-good strong", { hasText: killed }).waitFor();
    await sees(node(killed), "running");
  });

  await step("the console and a conversation outlive the nodes that serve the page", async () => {
    await press(page, "Call as a customer");
    await sees(page, "In the IVR");
    await press(page, "1");
    await sees(page, "Talking to Maya Chen");
    await kill("serves this page");
    await kill("serves this page");
    await page.reload();
    assert.equal(await nameOf("serves this page"), killed);
    assert.equal(await nameOf("controls your call"), killed);
    await sees(page, "Talking to Maya Chen");
    assert.equal(await statusOf(page, `/demo/nodes/${killed}/kill`, "POST"), 409);
  });
}

browserTest("an ordinary node has none of the demo's controls", async ({ lab, open }) => {
  await lab.start(["alpha"]);
  const [[node], page] = [lab.nodes, await open()];
  await page.goto(`${node.url}/#demo=anything`);
  await page.getByRole("heading", { name: "Log in" }).waitFor();
  assert.equal(await page.getByText(EMULATED).count(), 0);
  for (const path of ["/demo/call", "/demo/nodes/alpha/kill"]) {
    await assert.rejects(node.ask("POST", path, {}), /unknown_path/);
  }
});
