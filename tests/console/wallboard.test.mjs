// The wallboard of a full team at each size, and its supervisor. tests/calls/test_supervision.py
// makes the calls: here, they are added to the node's answer.
import assert from "node:assert/strict";
import { join } from "node:path";
import { audit, browserTest, logIn, press, sees, tick, visit } from "./browser.mjs";

const PASSWORD = "a long password";
const NAMES = `Ada Lindqvist, Ben Okafor, Carla Mendes, Dev Patel, Elif Yılmaz, Finn O'Brien,
  Gia Kim, Hugo Martin, Ines Duarte, Jan Weber, Katharina Müller-Lüdenscheidt, Leo Rossi, Mia Chen,
  Noah Fischer, Olga Petrova, Pia Jensen, Ravi Shankar, Sara Haddad, Tom Baker, Uma Novak`;
const STATES = ["talking", "ready", "talking", "paused", "wrap_up", "ringing", "logged_out"];

/** A busy hour. */
function fillUp(board) {
  const caller = (place) => ({
    call_id: `call-${place}`,
    name: place % 3 ? "" : "Brightside Dental Ltd",
    number: `+4420794601${10 + place}`,
    seconds: Math.round(130 / (place + 1)),
  });
  board.agents.sort((one, other) => one.name.localeCompare(other.name));
  for (const [place, agent] of board.agents.entries()) {
    agent.status = STATES[place % STATES.length];
    agent.call = agent.status === "talking" ? caller(place) : null;
    agent.pause_reason = "Lunch";
  }
  board.waiting = Array.from({ length: 11 }, (_, place) => caller(place));
  [board.waiting[0].priority, board.waiting[2].is_callback] = [5, true];
  Object.assign(board.figures, { answered: 1214, abandoned: 37, service_level: 82 });
  Object.assign(board.figures, { average_wait_seconds: 17, longest_wait_seconds: 312 });
}

browserTest("a supervisor's wallboard", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [node] = lab.nodes;
  const place = ["--realm", "desk.example", "--timezone", "Europe/London"];
  const { id } = node.run("account", "create", "Desk", ...place);
  const put = (collection, data) => node.ask("PUT", `/v2/accounts/${id}/${collection}`, data);
  const queue = await put("queues", { name: "Support" });
  await put("queues", { name: "Personnel" });
  for (const [first_name, last_name] of NAMES.split(/,\s+/).map((name) => name.split(" ")))
    await put("users", { first_name, last_name, queues: [queue.id] });
  const enter = async (username, rights) => {
    const names = { first_name: username, last_name: "Lee", username };
    await put("people", { ...names, password: PASSWORD, ...rights });
    const page = await open();
    await logIn(page, node.url, username, PASSWORD);
    return page;
  };
  const page = await enter("sue", { role: "supervisor" });
  const admin = await enter("al", { is_admin: true });
  const picture = (shown, name) =>
    shown.screenshot({ path: join(process.env.CONSOLE_PICTURES ?? lab.folder, `${name}.png`) });
  await page.route("**/board", async (route) => {
    const json = { data: await node.ask("GET", new URL(route.request().url()).pathname) };
    fillUp(Object.assign(json.data, { may_eavesdrop: true }));
    await route.fulfill({ json });
  });

  await step("an admin limits her to one queue", async () => {
    await visit(admin, "Supervisors", "sue Lee");
    await tick(admin, "Support");
    await press(admin, "Save");
    await sees(admin, "Saved");
    await audit(admin);
    await picture(admin, "supervisors");
    await visit(page, "Queues", "Support");
    await sees(page, "Uma Novak");
    assert.equal(await page.getByText("Personnel").count(), 0);
    await audit(page);
    await picture(page, "panel");
  });

  await step("20 agents and the callers fit on a TV and a laptop", async () => {
    await press(page, "Wallboard");
    for (const text of ["Lunch", "Priority 5", "Wants a callback", "and 3 more"])
      await sees(page.locator(".wall"), text);
    await audit(page);
    await page.setViewportSize({ width: 390, height: 1100 });
    await picture(page, "phone");
    for (const [width, height, leastPixels, colorScheme] of [
      [1920, 1080, 26, "dark"],
      [1366, 650, 15, "light"],
    ]) {
      await page.setViewportSize({ width, height });
      await page.emulateMedia({ colorScheme });
      await picture(page, `wall-${width}`);
      const [needed, pixels] = await page.evaluate(() => [
        document.documentElement.scrollHeight,
        Number.parseFloat(getComputedStyle(document.querySelector(".team strong")).fontSize),
      ]);
      assert.ok(needed <= height && pixels >= leastPixels, `${needed} high, names of ${pixels}`);
    }
  });

  await step("she asks to whisper, and learns that the call is over", async () => {
    await press(page, "Join the call of Ada Lindqvist");
    const [request] = await Promise.all([
      page.waitForRequest("**/eavesdrop*"),
      press(page, "Whisper"),
    ]);
    assert.deepEqual(request.postDataJSON().data, { call_id: "call-0", mode: "whisper" });
    await sees(page, "No agent of this queue has this call");
    await audit(page);
    await picture(page, "modes");
    await page.unrouteAll({ behavior: "wait" });
  });

  await step("the admin reads who has joined", async () => {
    const eavesdrop = { mode: "full", supervisor_id: "s", supervisor_name: "Sue", call_id: "c" };
    const data = [{ at_ms: Date.now(), by: { name: "CRM" }, eavesdrop }];
    await admin.route("**/audit?*", (route) => route.fulfill({ json: { data } }));
    await admin.getByRole("row", { name: /Today.*Sue \(CRM\) Barge in/ }).waitFor();
  });

  await step("the admin lifts the limit", async () => {
    await press(admin, "Show all queues, without listening");
    await admin.getByRole("checkbox", { name: "Support", checked: false }).waitFor();
    await page.goto(`${node.url}/queues`);
    await sees(page, "Personnel");
  });
});
