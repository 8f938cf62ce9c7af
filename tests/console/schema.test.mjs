// Every setting with an effect has a control, every step a sentence, and mistakes are shown.
import assert from "node:assert/strict";
import { homeOf } from "../../node/console/homes.js";
import { audit, browserTest, choose, fill, logIn, press, sees } from "./browser.mjs";
import { eventually } from "./lab.mjs";
import { smallOffice } from "./small-office.mjs";

/** What the example lacks of the collections with a hand-made page. */
const DOCUMENTS = {
  call_buttons: { numbers: ["101"] },
  conferences: {},
  contacts: { number: "+493023125100" },
  lists: {},
  ratedecks: {},
  resources: { gateways: [{ server: "127.0.0.1", port: 9, ping: false }], enabled: false },
  webhooks: { uri: "http://127.0.0.1:9/", hook: "tax", enabled: false },
};

/** The tree edits the flow, and the header the next two. People has a button for invitations. */
const BY_HAND = /^(callflows\.(flow|name|numbers)|users\.send_email_on_creation)\b/;

/** A regular expression for the name of each control. It shares no code with the console. */
function controlsOf(schema, path = []) {
  if (schema["x-effect"] || schema["x-writer"] === "node") return [];
  if (schema.anyOf) return controlsOf(schema.anyOf[0], path);
  const [entry, fields] = [schema.items ?? schema.additionalProperties, schema.properties ?? {}];
  if (entry && !entry.enum) return controlsOf(entry, [...path, "[^.]*"]);
  if (!Object.keys(fields).length) return [path.join(".")];
  return Object.entries(fields).flatMap(([name, own]) => controlsOf(own, [...path, name]));
}

/** Opens every section and gives every list an entry. Returns the names of the visible controls. */
function unfoldAll(root) {
  for (const one of root.querySelectorAll("details")) one.open = true;
  root.querySelector(".adding:not(.entry ~ *)")?.click();
  const all = [...root.querySelectorAll(".settings [name]")];
  return all.filter((one) => one.checkVisibility()).map(({ name }) => name);
}

/** Fails if there are two such buttons. */
async function saveAll(page, result = /^Saved$/) {
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await sees(page, result);
}

browserTest("the schema", async ({ lab, open, step, context }) => {
  const { node, page, ask, go, people } = await smallOffice({ lab, open });
  const { $defs } = await node.ask("GET", "/v2/schemas/all");
  // These documents are only notes.
  delete $defs.switches;
  const names = Object.keys($defs).filter((name) => $defs[name]["x-writer"] !== "node");
  let count = 0;
  async function hasControls(name, root) {
    const wanted = controlsOf($defs[name]).filter((one) => !BY_HAND.test(`${name}.${one}`));
    count += wanted.length;
    await eventually(`${name} has its controls`, async () => {
      const found = await page.locator(root).evaluate(unfoldAll);
      assert.deepEqual(
        wanted.filter((one) => !found.some((it) => it.match(`^${one}$`))),
        [],
      );
      return true;
    });
  }

  await step("the example and its people raise no warning", async () => {
    for (const name of ["callflows", "users", "devices", "vmboxes", "menus", "queues", "media"]) {
      for (const { id } of await ask("GET", name)) {
        const warnings = await page.evaluate(async (rest) => {
          const [{ exchange }, { below }] = [
            await import("/console/api.js"),
            await import("/console/session.js"),
          ];
          return (await exchange("PATCH", below(rest), {})).warnings;
        }, `${name}/${id}?dry_run=true`);
        assert.equal(warnings, undefined);
      }
    }
  });

  await step("each setting of each collection has a control", async () => {
    for (const [name, fields] of Object.entries(DOCUMENTS))
      await ask("PUT", name, { name, ...fields });
    for (const name of names.filter((one) => !one.includes("."))) {
      const own = name === "list_entries" ? "lists" : name;
      const isSingle = ["accounts", "limits", "speech", "whitelabel"].includes(name);
      await go(
        isSingle ? homeOf(own) : `${homeOf(own)}/${(await ask("GET", own))[0]?.id ?? "new"}`,
      );
      if (name === "list_entries") await press(page, "Add a caller");
      if (name === "phone_numbers") {
        await fill(page, { Number: "+49 30 23125 199" });
        await press(page, "Save");
      }
      await hasControls(name, "main");
      assert.equal(
        await page.locator(".advanced form, .advanced:not(form *, .editor *)").count(),
        0,
      );
      await go("/more");
    }
  });

  await step(
    "the editor offers each module, with its settings, branches and sentence",
    async () => {
      await go("/numbers/new");
      for (const name of names.filter((one) => /^callflows\.(?!offnet)/.test(one))) {
        await page.locator("button.end[data-place='']").click();
        await page.locator("dialog input").fill($defs[name].title);
        await page.keyboard.press("Enter");
        await page.getByRole("heading", { name: $defs[name].title, exact: true }).waitFor();
        await hasControls(name, ".panel");
        for (const { title } of $defs[name]["x-branches"])
          await page.getByRole("checkbox", { name: title, exact: true }).waitFor();
        const sentence = await page.locator(".question strong").innerText();
        assert.doesNotMatch(sentence, /unsupported|undefined|NaN|object/, name);
        context.diagnostic(`${name}: ${sentence}`);
        await press(page, "Remove this step");
      }
      context.diagnostic(`${count} settings`);
    },
  );

  await step("generated pages create, change and delete", async () => {
    for (const [name, values] of Object.entries({
      api_keys: { Name: "CRM" },
      clicktocall: { Name: "Shop", Extension: "101" },
      connectivity: { Name: "Hotel" },
      rates: { Name: "UK", Prefix: "44", "Price per minute": "0.02" },
    })) {
      await go(`/${name}/new`);
      await fill(page, values);
      await press(page, "Save");
      await sees(page, name === "api_keys" ? "Copy this key now." : /^Delete$/);
      await fill(page, { Name: "Other" });
      await press(page, "Save");
      await sees(page, /^Saved$/);
      await press(page, "Delete");
      await press(page.getByRole("dialog"), "Delete");
      await page.locator(".panel").waitFor({ state: "detached" });
    }
    await go("/whitelabel");
    await fill(page, { Domain: "pbx.office.example" });
    await press(page, "Save");
    await sees(page, /^Saved$/);
  });

  await step("seconds are stored as milliseconds, and a refusal is at its field", async () => {
    const [{ id }] = await ask("GET", "menus");
    await go(`/menus/${id}`);
    await fill(page, { "First-digit timeout": "2.5", "Allowed extensions": "(" });
    await press(page, "Save");
    await page.locator("[name=hunt_allow][aria-invalid=true]:focus").waitFor();
    await audit(page);
    await fill(page, { "Allowed extensions": "" });
    await press(page, "Save");
    await sees(page, /^Saved$/);
    assert.equal((await ask("GET", `menus/${id}`)).timeout, 2500);
  });

  await step("stored faults show at their steps, and a new one is refused there", async () => {
    const last = {
      module: "set_variable",
      data: { variable: "a", colour: "red" },
      children: { _: { module: "echo", data: {} } },
    };
    const flow = { module: "paly", data: {}, children: { _: last } };
    const { id } = await ask("PUT", "callflows", { name: "Old", numbers: ["700"], flow });
    await go(`/numbers/${id}`);
    await sees(page, "The unsupported step “paly” is skipped → the variable “a” is set");
    const faults = page.locator("button.step .fault");
    await faults.nth(1).click();
    await press(page, "Remove");
    await fill(page, { Variable: "not a name" });
    await press(page, "Save");
    await sees(page, "A step would not work.");
    await page.locator("[name=variable][aria-invalid=true]").waitFor();
    await audit(page);
    await fill(page, { Variable: "b" });
    await press(page, "Save");
    await page.getByRole("button", { name: "Saved" }).waitFor();
    await eventually("the old fault remains", async () => (await faults.count()) === 1);
    const [{ id: room }] = await ask("GET", "conferences");
    await ask("PATCH", `conferences/${room}`, { play_name: true });
    await go(`/conferences/${room}`);
    await page.locator(".warnings", { hasText: "Announce who joins" }).waitFor();
  });

  const [ute, , jan] = people;
  async function unfold(...names) {
    for (const name of names) await page.locator(`[data-setting='${name}'] > summary`).click();
    return page.locator(`[data-setting='${names.at(-1)}']`);
  }

  await step("one Save stores the form and Advanced, also after a refusal", async () => {
    await go(`/people/${ute.id}`);
    await fill(page, { "Last name": "Berg" });
    const forward = await unfold("users", "users:call_forward");
    await choose(forward, { Enabled: "Yes" });
    await fill(forward, { "Forward them to": "456" });
    await saveAll(page, "456 is not an extension");
    await page.locator("[name='call_forward.number'][aria-invalid=true]:focus").waitFor();
    await audit(page);
    await fill(forward, { "Forward them to": jan.extension });
    await saveAll(page);
    const { last_name, call_forward } = await ask("GET", `users/${ute.id}`);
    assert.deepEqual([last_name, call_forward], ["Berg", { enabled: true, number: "103" }]);
    await go("/numbers");
    await sees(page, "It rings 103 (forwarded from Ute Berg).");
  });

  await step("a checkbox under the Save bar is clear of Save, and the focus shows it", async () => {
    await go(`/people/${jan.id}`);
    await page.locator(".panel").getByRole("heading", { name: "Jan Weber" }).waitFor();
    await unfold("users");
    const size = page.viewportSize();
    await page.setViewportSize({ ...size, height: 500 });
    const found = await page.locator("[name=is_admin]").evaluate((box) => {
      const bar = document.querySelector(".advanced[open] ~ .buttons");
      const at = (element) => element.getBoundingClientRect();
      box.scrollIntoView({ block: "end" });
      box.closest(".panel").scrollBy(0, at(box).top - at(bar).top);
      const wasHidden = at(box).bottom > at(bar).top;
      box.focus();
      const isClear = at(box).right < at(bar.querySelector("button")).left;
      return { wasHidden, isClear, isShown: at(box).bottom <= at(bar).top };
    });
    assert.deepEqual(found, { wasHidden: true, isClear: true, isShown: true });
    await page.setViewportSize(size);
  });

  await step("the form and Advanced can change the same gateway", async () => {
    const [{ id }] = await ask("GET", "resources");
    await go(`/carriers/${id}`);
    await fill(page, { Server: "127.0.0.2:9" });
    await unfold("resources");
    await page.locator("[data-setting='resources:gateways']").evaluate((it) => (it.open = true));
    await page.locator("[name='gateways.0.prefix']").fill("77");
    await saveAll(page);
    const [{ server, prefix }] = (await ask("GET", `resources/${id}`)).gateways;
    assert.deepEqual([server, prefix], ["127.0.0.2", "77"]);
  });

  await step("a successor is not promised their own forward", async () => {
    await go(`/people/${jan.id}`);
    await press(page, "Remove the person");
    await page.getByLabel("Successor").selectOption(ute.id);
    await sees(page, "Ute Berg (101) takes over the group Sales.");
    await sees(page, "Ute Berg forwards calls to them. That is switched off.");
    await press(page, "Cancel");
  });

  await step("the preview says that a group is empty", async () => {
    const { id } = await ask("PUT", "groups", { name: "Desk", endpoints: {} });
    const flow = { module: "ring_group", data: { endpoints: [{ id, endpoint_type: "group" }] } };
    await ask("PUT", "callflows", { name: "Hotline", numbers: ["701"], flow });
    await go("/numbers");
    await sees(page, "Desk has no members → the call ends.");
    await sees(page, "Hotline uses something that is empty or does not exist.");
  });

  await step("hours that may be AM or PM are refused", async () => {
    await go("/hours/week");
    await fill(page, { Monday: "9:00-12:00, 1:00-5:00" });
    await saveAll(page, "Use 13:00 for 1 PM");
    await fill(page, { Monday: "9:00-12:00, 01:00-5:00" });
    await saveAll(page, "Mon 01:00–05:00, 09:00–12:00");
  });

  await step("a step's setting is found in the numbers that have the step", async () => {
    async function find(query) {
      await page.keyboard.press("Control+k");
      await page.locator("dialog input").fill(query);
      await page.keyboard.press("Enter");
    }
    await find("voicemail length");
    await sees(page, "Numbers with the step");
    assert.equal(await page.locator(".rows a", { hasText: "Hotline" }).count(), 0);
    await page.locator(".rows a", { hasText: "Eva Roth" }).click();
    await page.locator("[name=max_message_length]:focus").waitFor();
    await find("recall after");
    await page.locator("[name=default_ringback_timeout]:focus").waitFor();
    assert.match(page.url(), /numbers\/new/);
  });

  await step("an employee gets only the settings that they may change", async () => {
    const [login, own] = [{ username: "eva", password: "her long password" }, await open()];
    await ask("PATCH", `people/${people[1].id}`, login);
    await logIn(own, node.url, login.username, login.password);
    await press(own, "My settings");
    await own.getByText("Advanced").click();
    const form = own.locator("[data-setting=users]");
    await fill(form, { Email: "eva@office.example", "Current password": login.password });
    assert.equal(await form.getByText(/Call recording|Role|Queues/).count(), 0);
    await own.getByText("Mailbox 102").click();
    await choose(own, { "Delete after emailing": "Yes" });
    await saveAll(own);
    const boxes = await ask("GET", "vmboxes?full_docs=true");
    assert.ok(boxes.find(({ mailbox }) => mailbox === "102").delete_after_notify);
    assert.equal((await ask("GET", `users/${people[1].id}`)).email, "eva@office.example");
  });
});
