// A new employee is invited, protects her login, forgets her password, and logs in while her site
// is cut off. On a real switch, she also takes her first call.
import assert from "node:assert/strict";
import { createHash, createHmac } from "node:crypto";
import { speakingBrowsers, talks } from "./audio.mjs";
import { audit, browserTest, choose, fill, logIn, press, sees, tick, visit } from "./browser.mjs";
import { eventually, kill } from "./lab.mjs";
import { mailServer } from "./mail.mjs";

const EMAIL = "nora@harbor.example";
const [FIRST, SECOND, THIRD] = ["blue kettle morning", "green kettle noon", "red kettle night"];

/** What an authenticator app shows (RFC 6238), so many steps from now. */
function codeOf(secret, steps = 0) {
  const digit = (letter) => "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".indexOf(letter);
  const key = [...secret].reduce((bits, letter) => bits * 32n + BigInt(digit(letter)), 0n);
  const hex = (number, length) => Buffer.from(number.toString(16).padStart(length, "0"), "hex");
  const tag = createHmac("sha1", hex(key, 40))
    .update(hex(Math.floor(Date.now() / 30_000) + steps, 16))
    .digest();
  return String((tag.readUInt32BE(tag[19] & 15) & 0x7fffffff) % 1e6).padStart(6, "0");
}

browserTest("a first login", async ({ lab, open, step }) => {
  const real = await lab.takeRealSwitch();
  const settings = (place) => (place ? ["--role", "edge", "--zone", "shop"] : []);
  await lab.start(["alpha", "shop"], { settings });
  const [[node, shop], mail] = [lab.nodes, await mailServer(lab)];
  const realm = (name) => ["--realm", `${name}-${process.pid}.example`];
  const [harbor] = ["Harbor", "Mill"].map((name) =>
    node.run("account", "create", name, ...realm(name)),
  );
  await node.ask("POST", "/v2/cluster/zones/shop", { add: [harbor.id] });
  const server = { server: mail.address, encryption: "none", from: "pbx@harbor.example" };
  await node.ask("PUT", "/v2/databases/cluster/documents/email", server);
  const add = (...words) => node.run("person", "add", "Harbor", ...words);
  const boss = add(
    "Max Berg",
    "--login",
    "max",
    "--email",
    "max@harbor.example",
    "--admin",
    "true",
  );
  const browser = real ? speakingBrowsers(lab, open) : open;
  const [admin, page] = [await browser(), await browser()];
  const nextLink = async () => {
    const email = await eventually("an email comes", () =>
      mail.emails.splice(0).find((it) => it.includes(EMAIL)),
    );
    return /http\S+recovery=\S+/.exec(email)[0];
  };
  const kazoo = async (url, password, more = {}) => {
    const credentials = createHash("md5").update(`${EMAIL}:${password}`).digest("hex");
    const body = JSON.stringify({ data: { credentials, account_name: "Harbor", ...more } });
    return (await fetch(`${url}/v2/user_auth`, { method: "PUT", body })).status;
  };
  const enterCode = async (code, button = "Log in") => {
    await fill(page, { "Code from the app": code });
    await press(page, button);
  };
  let [secret, codes] = [];

  await step("an admin invites her, and the link works once", async () => {
    await logIn(admin, node.url, "Max@Harbor.example", boss.password);
    await visit(admin, "People");
    await press(admin, "Add a person");
    await fill(admin, { "First name": "Nora", "Last name": "Vogt", Email: EMAIL });
    await press(admin, "Add");
    await press(admin, "Send an invitation");
    await sees(admin, `on its way to ${EMAIL}`);
    await audit(admin);
    const link = await nextLink();
    await page.goto(link);
    await fill(page, { "New password": "1234567890" });
    await press(page, "Continue");
    await sees(page, "Is too easy to guess");
    await audit(page);
    await fill(page, { "New password": FIRST });
    await press(page, "Continue");
    await sees(page, "Nora Vogt");
    const other = await open();
    await other.goto(link);
    await fill(other, { "New password": SECOND });
    await press(other, "Continue");
    await sees(other, "This link was used");
  });

  await step("an admin does not remove himself in bulk, and she hears of a new role", async () => {
    for (const name of ["A", "B", "C", "D"]) add(`${name} Temp`);
    await admin.goto(`${node.url}/people`);
    await press(admin, "Bulk edit");
    await tick(admin, "Select Max Berg", "Select D Temp");
    await choose(admin, { Change: "Remove" });
    await press(admin, "Apply to 2");
    await press(admin, "Apply");
    await sees(admin, "Max Berg: That is you.");
    await sees(admin, "1 of 2 done");
    node.run("person", "change", "Harbor", "102", "--role", "supervisor");
    await sees(page, "Your role has changed.");
    await visit(page, "Queue reports");
    await sees(page, "No queue had a call");
    await press(page, "Me");
  });

  if (real) {
    await step("she takes her first call", async () => {
      await lab.connectPhones([boss.phone]);
      await press(page, "Use this browser as my phone");
      await sees(page, "Ready for calls");
      const call = await real.peers("call", "101", "102");
      await press(page, "Answer");
      await talks(real.peers, page, call, 101);
      await real.peers("forget");
      await press(page, "Switch this phone off");
    });
  }

  await step("a new password needs the old one, and ends her other sessions", async () => {
    const other = await open();
    await logIn(other, node.url, EMAIL, FIRST);
    await sees(other, "Nora Vogt");
    await press(page, "My settings");
    await press(page, "Change password");
    await fill(page, { "Current password": THIRD, "New password": SECOND });
    await press(page.getByRole("dialog"), "Save");
    await sees(page, "The password is wrong");
    await fill(page, { "Current password": FIRST });
    await press(page.getByRole("dialog"), "Save");
    await sees(page, "Saved");
    await press(page.getByRole("dialog"), "Close");
    await sees(other, "Forgot your password?");
  });

  await step("she turns the second factor on, which no route gets around", async () => {
    await press(page, "Turn on two-factor authentication");
    secret = await page.locator("dialog code").innerText();
    await audit(page);
    await fill(page, { "Current password": SECOND });
    const used = codeOf(secret);
    await enterCode(used, "Turn on");
    codes = (await page.locator(".codes code").innerText()).split("\n");
    await press(page.getByRole("dialog"), "Close");
    await sees(page, "Recovery codes left: 10");
    assert.equal(await kazoo(node.url, SECOND), 401);
    assert.equal(await kazoo(node.url, SECOND, { multi_factor_response: codes[0] }), 201);
    assert.equal(await kazoo(node.url, SECOND, { multi_factor_response: codes[0] }), 401);
    await press(page, "Log out");
    await sees(page, "Forgot your password?");
    await logIn(page, node.url, EMAIL, SECOND);
    await enterCode(used);
    await sees(page, "The code is wrong, or was used before");
    await audit(page);
    await enterCode(codeOf(secret, 1));
    await press(page, "Log out");
  });

  await step("a reset needs the second factor too", async () => {
    await press(page, "Forgot your password?");
    await fill(page, { "Email or username": EMAIL });
    await press(page, "Email me a link");
    await sees(page, "the link is on its way");
    const link = await nextLink();
    const body = JSON.stringify({ data: { reset_id: link.split("=")[1] } });
    const byKazoo = await fetch(`${node.url}/v2/user_auth/recovery`, { method: "POST", body });
    assert.equal(byKazoo.status, 401);
    await page.goto(link);
    await fill(page, { "New password": THIRD });
    await press(page, "Continue");
    await enterCode(codes[1], "Continue");
    await press(page, "My settings");
    await sees(page, "Recovery codes left: 8");
    await press(page, "Log out");
    await sees(page, "Forgot your password?");
  });

  await step("she logs in at her site while it is cut off", async () => {
    const code = { multi_factor_response: codes[2] };
    await eventually("the edge has it", async () => (await kazoo(shop.url, THIRD, code)) === 201);
    await kill(node.process);
    await logIn(page, shop.url, EMAIL, THIRD);
    // The step before has used the next code.
    await page.waitForTimeout(30_000 - (Date.now() % 30_000));
    await enterCode(codeOf(secret, 1));
    await press(page, "My settings");
    await sees(page, "Recovery codes left: 7");
  });
});
