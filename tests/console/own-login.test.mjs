// A session alone cannot change its user's password or email address unnoticed.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { audit, browserTest, fill, logIn, press, sees, statusOf } from "./browser.mjs";
import { eventually } from "./lab.mjs";
import { mailServer } from "./mail.mjs";

browserTest("one's own login", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [[node], { address, emails }] = [lab.nodes, await mailServer(lab)];
  const smtp = { server: address, encryption: "none", from: "pbx@office.example" };
  node.run("docs", "put", "cluster", "email", JSON.stringify(smtp));
  const office = node.run("account", "create", "Office", "--realm", "office.example");
  const below = (rest) => `/v2/accounts/${office.id}/${rest}`;
  const password = "the first password";
  const add = (username, is_admin) => {
    const login = { username, password, email: `${username}@office.example`, is_admin };
    return node.ask("PUT", below("people"), { first_name: username, last_name: "Lee", ...login });
  };
  const [ada, bob] = [await add("ada", true), await add("bob", false)];
  const send = async (login, method, path, data) => {
    const digest = createHash("md5").update(login).digest("hex");
    const headers = { Authorization: `Basic ${btoa(`${office.id}:${digest}`)}` };
    const body = JSON.stringify({ data });
    return (await fetch(node.url + below(path), { method, headers, body })).status;
  };

  await step("on Kazoo's route, the old address is told of each change", async () => {
    const [login, path] = [`bob:${password}`, `users/${bob.id}`];
    const whole = await node.ask("GET", below(path));
    const told = async (to, what) => {
      const email = await eventually("an email arrives", () => emails.shift());
      assert.match(email, new RegExp(`^To: ${to}$`, "m"));
      assert.match(email, new RegExp(`^Subject: New ${what} for`, "m"));
    };
    assert.equal(await send(login, "POST", path, { ...whole, ui_flags: { colorblind: 1 } }), 200);
    assert.equal(await send(login, "PATCH", path, { password: "refused", zone: "west" }), 400);
    assert.equal(await send(login, "PATCH", path, { email: "new@office.example" }), 200);
    await told("bob@office.example", "email address");
    assert.equal(await send(login, "PATCH", path, { password: "second" }), 200);
    await told("new@office.example", "password");
    assert.equal(await send("bob:second", "POST", path, { ...whole, email: undefined }), 200);
    await told("new@office.example", "email address");
    assert.deepEqual(emails, []);
  });

  await step("an admin needs the password for their own login, and for no other", async () => {
    const patch = ({ id }, data) => send(`ada:${password}`, "PATCH", `people/${id}`, data);
    for (const change of [{ email: "x@office.example" }, { email: "" }, { password }]) {
      assert.equal(await patch(ada, change), 400);
      assert.equal(await patch(ada, { ...change, current_password: "a guess" }), 400);
      assert.equal(await patch(bob, change), 200);
    }
    assert.equal(await patch(ada, { email: "ada@office.example", last_name: "Ray" }), 200);
  });

  await step("their form asks for it, and their session continues", async () => {
    const page = await open();
    await logIn(page, `${node.url}/people/${ada.id}`, "ada", password);
    await fill(page, { "Login password": "the second password" });
    await press(page, "Save");
    await sees(page, "is needed to change your own password");
    await audit(page);
    await fill(page, { "Current password": password });
    await press(page, "Save");
    await sees(page, "Saved");
    assert.equal(await statusOf(page, below("people")), 200);
    assert.equal(await send("ada:the second password", "PATCH", `people/${ada.id}`, {}), 200);
  });
});
