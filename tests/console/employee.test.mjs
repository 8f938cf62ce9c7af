// An employee sees his own calls and messages, in German, and nothing of anybody else.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { audit, browserTest, fill, press, sees, statusOf } from "./browser.mjs";
import { eventually, freePort } from "./lab.mjs";

browserTest("an employee", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [node] = lab.nodes;
  const [praxis, kanzlei] = ["Praxis", "Kanzlei"].map((name) =>
    node.run(
      "account",
      "create",
      name,
      "--realm",
      `${name}.example`,
      "--timezone",
      "Europe/Berlin",
    ),
  );
  const add = (...words) => node.run("person", "add", ...words);
  const ute = add("Praxis", "Ute Müller", "--login", "ute");
  const [jan, eva] = [add("Praxis", "Jan Weber"), add("Praxis", "Eva Roth")];
  const boss = add("Kanzlei", "Max Berg", "--login", "ute", "--admin", "true");
  const below = (rest) => `/v2/accounts/${praxis.id}/${rest}`;
  // Ute's own phone is off, so that her mailbox answers.
  await lab.connectPhones([jan.phone, eva.phone]);

  /** Lets a phone call for three seconds, and returns the ID of the call. */
  async function call(from, to, until) {
    const path = below(`devices/${from.phone.id}/quickcall/${to.extension}`);
    await eventually("the phone rings", () => node.ask("POST", path, {}));
    const live = await eventually("the call is up", async () =>
      (await node.ask("GET", below("calls/live"))).find(until),
    );
    await sleep(3000);
    await node.ask("POST", below(`channels/${live.id}`), { action: "hangup" });
    await eventually("it has a story", () => node.ask("GET", below(`calls/${live.id}/story`)));
    return live.id;
  }
  const talks = ({ legs }) => legs[1]?.answered_at_ms;
  const others = await call(jan, eva, talks);
  await call(jan, ute, ({ legs }) => legs[0].application === "record");
  await eventually("the message is collected", async () => {
    const [boxes] = await node.ask("GET", below("vmboxes/messages"));
    return Object.values(boxes).flat()[0].length;
  });
  await lab.connectPhones([jan.phone, ute.phone]);
  await call(jan, ute, talks);
  const page = await open({ locale: "de-DE" });

  await step("she logs in with the name of her office", async () => {
    await page.goto(`${node.url}/people`);
    await fill(page, {
      "E-Mail oder Benutzername": "Ute",
      Passwort: ute.password,
      Büro: "Kanzlei",
    });
    await press(page, "Anmelden");
    await sees(page, "Name, Passwort oder Büro ist falsch.");
    await audit(page);
    await fill(page, { Büro: "praxis" });
    await press(page, "Anmelden");
    // She has spoken to Jan since he left his message.
    await press(page, "Verpasst");
    await sees(page, "Keine verpassten Anrufe.");
    await audit(page);
    await press(page, "Löschen");
    await sees(page, "Keine Nachrichten.");
    await press(page, "Rückgängig");
    await sees(page.getByRole("region", { name: "Sprachnachrichten" }), "Jan Weber");
    await press(page, "Anrufe");
    await sees(page, "Niemand telefoniert.");
    assert.equal(await page.getByRole("link", { name: "Personen" }).count(), 0);
  });

  await step("she finds her call and its story, and no other", async () => {
    await page.getByRole("link", { name: /Jan Weber → Ute Müller \d/ }).click();
    await sees(page, "Es klingelt bei Ute Müller");
    await sees(page, "Der Anruf dauerte");
    await audit(page);
    assert.equal(await page.getByText("Eva Roth").count(), 0);
    await page.keyboard.press("Escape");
    await fill(page, { "Name oder Nummer": "Roth" });
    await sees(page, "Kein Anruf passt.");
    await fill(page, { "Name oder Nummer": "" });
  });

  await step("her player gets her message", async () => {
    await press(page, "Sprachnachrichten");
    await sees(page, "→ Ute Müller");
    await audit(page);
    // The emulated switch records no sound, so the player gets a file that it cannot play.
    const fetched = page.waitForResponse(/raw$/);
    await press(page, "Abspielen");
    const file = await fetched;
    assert.deepEqual([file.status(), file.headers()["content-type"]], [206, "audio/wav"]);
  });

  await step("her session opens nothing else", async () => {
    for (const [path, status, method] of [
      [below(`calls/${others}`), 404],
      [below(`calls/${others}/story`), 404],
      [below(`people/${jan.id}`), 404],
      [below(`people/${ute.id}`), 403, "PATCH"],
      [below(`people/${jan.id}/phones`), 403, "POST"],
      [`/v2/accounts/${kanzlei.id}/people`, 403],
      ["/v2/operators/invitation", 403, "POST"],
      ["/v2/https", 403],
      ["/v2/backup", 403],
    ]) {
      assert.equal(await statusOf(page, path, method), status, path);
    }
    const answer = await page.evaluate(async (path) => (await fetch(path)).json(), below("people"));
    assert.deepEqual([answer.data.map(({ id }) => id), answer.auth_token], [[ute.id], undefined]);
    assert.equal(await page.evaluate("document.cookie"), "");
  });

  await step(
    "the admin of another office sees only that, and no other page acts for him",
    async () => {
      const admin = await open();
      await admin.goto(`${node.url}/people`);
      await fill(admin, { "Email or username": "ute", Password: boss.password, Office: "Kanzlei" });
      await press(admin, "Log in");
      await sees(admin, "Max Berg");
      for (const rest of ["people", "calls", "calls/live", `calls/${others}`, "notices"]) {
        assert.equal(await statusOf(admin, below(rest)), 403, rest);
      }
      // Cookies ignore ports, so the browser sends the session along with this page's requests.
      const port = await freePort();
      const neighbour = createServer((_, response) => response.end("another page")).listen(
        port,
        "127.0.0.1",
      );
      const own = `${node.url}/v2/accounts/${kanzlei.id}/people`;
      await admin.goto(`http://127.0.0.1:${port}`).finally(() => neighbour.close());
      const options = { method: "POST", mode: "no-cors", credentials: "include" };
      // Playwright does not report the cookies of a request whose answer the browser withholds.
      const network = await admin.context().newCDPSession(admin);
      await network.send("Network.enable");
      const sent = new Promise((resolve) => {
        network.on("Network.requestWillBeSentExtraInfo", ({ headers }) => {
          if (headers.Origin) resolve(headers);
        });
      });
      await admin.evaluate(
        ([url, how]) => fetch(url, how).then(() => {}),
        [`${own}/${boss.id}?verb=DELETE`, options],
      );
      assert.match((await sent).Cookie, /^fipple=/);
      assert.equal((await admin.goto(own)).status(), 401);
      assert.equal(node.run("people", "Kanzlei").length, 1);
    },
  );

  await step("a copy of the cookie ends with her logout", async () => {
    const copy = await open({ storageState: await page.context().storageState() });
    await copy.goto(`${node.url}/calls`);
    await sees(copy, "Nobody is on the phone.");
    await press(page, "Abmelden");
    await page.getByRole("button", { name: "Anmelden" }).waitFor();
    await copy.getByRole("button", { name: "Log in" }).waitFor();
  });
});
