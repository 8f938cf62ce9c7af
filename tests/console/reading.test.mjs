// What employees read: numbers in their country's form, and nothing about how fipple is built.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { JARGON, audit, browserTest, logIn, press, sees } from "./browser.mjs";
import { kill } from "./lab.mjs";

const read = (path) => readFileSync(new URL(`../../node/${path}`, import.meta.url), "utf8");

/** libphonenumber's own output: country, E.164, national and international. */
const EXAMPLES = read("callflow/numbering/examples.txt")
  .match(/^\w.*/gm)
  .map((line) => line.split("\t"));

const format = (page, texts) =>
  page.evaluate(
    async (all) => all.map((await import("/console/phone-numbers.js")).formatNumber),
    texts,
  );

/** Each of the node's templates with one value in all holes, as the page shows it. */
const tell = (page, value) =>
  page.evaluate(
    async ([templates, value]) => {
      const { learn, told } = await import("/console/words.js");
      const shown = Object.entries(templates).map(([code, template]) => {
        const text = template.replace(/\{\d+\}/g, value);
        const values = [...new Set(template.match(/\{\d+\}/g))].map(() => value);
        learn({ [text]: { code, arguments: values, literals: [...values.keys()] } });
        return [code, told(text)];
      });
      return Object.fromEntries(shown);
    },
    [JSON.parse(read("layers/base/src/messages.json")), value],
  );

test("no email has jargon", () => {
  for (const language of ["en", "de"])
    assert.doesNotMatch(read(`callflow/languages/${language}.txt`).split("[emails]")[1], JARGON);
});

browserTest("what employees read", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [[node], page, german] = [lab.nodes, await open(), await open({ locale: "de-DE" })];
  const { id } = node.run("account", "create", "Office", "--realm", "office.example");
  const { password } = node.run("person", "add", "Office", "Ute Lind", "--login", "ute");
  await logIn(page, node.url, "ute", password);
  await sees(page, "Recent calls");

  await step("numbers read as in libphonenumber, at home and from abroad", async () => {
    for (const [country, code] of Object.entries({ US: 1, AR: 54, GB: 44, IT: 39, DE: 49 })) {
      await node.ask("PATCH", `/v2/accounts/${id}`, { country });
      await page.evaluate(async () => (await import("/console/session.js")).openAccount());
      const numbers = EXAMPLES.map(([, number]) => number);
      const expected = EXAMPLES.map((one) => one[one[1].startsWith(`+${code}`) ? 2 : 3]);
      assert.deepEqual(await format(page, numbers), expected);
    }
    const others = ["101", "1000001", "*97", "+4989123456XX", "+498912345630-49", "+99912345678"];
    assert.deepEqual(await format(page, others), others);
    assert.deepEqual(await format(page, ["089123456", "Ann (+4989123456) calls +12015550123."]), [
      "089 123456",
      "Ann (089 123456) calls +1 201-555-0123.",
    ]);
  });

  await step("a filter finds a number in any form", async () => {
    const typed = ["089 123456", "089", "089/1234", "+4989123456", "+49 89 123456"];
    const found = await page.evaluate(
      async (all) => {
        const { filterFor } = await import("/console/parts/listing.js");
        return all.filter((one) => ["Ann +4989123456", "Ann 089 123456"].every(filterFor(one)));
      },
      [...typed, "089 123457", "030"],
    );
    assert.deepEqual(found, typed);
  });

  await step("no sentence of the node reaches them with jargon, and names stay", async () => {
    await german.context().addCookies(await page.context().cookies());
    await german.goto(node.url);
    await sees(german, "Letzte Anrufe");
    for (const one of [page, german]) {
      const shown = Object.values(await tell(one, "Ann"));
      assert.deepEqual(
        shown.filter((text) => JARGON.test(text)),
        [],
      );
    }
    const shown = await tell(page, "Node Ltd");
    assert.ok(Object.values(shown).includes("Node Ltd hangs up"));
    assert.equal(shown.the_switch_rings, "The phone rings for Node Ltd");
  });

  await step("nor do their settings, or an outage", async () => {
    await press(page, "My settings");
    await press(page, "Save");
    const closed = page.locator(".panel details:not([open]) > summary");
    while (await closed.count()) {
      await closed.first().click();
      await page.evaluate(() => new Promise(requestAnimationFrame));
      await page.locator(".panel .waiting").first().waitFor({ state: "detached" });
    }
    await kill(node.process);
    await page.getByRole("switch", { name: "Do not disturb" }).click();
    await sees(page, "The phone system does not answer.");
    await sees(page, "The phone system has not answered since");
    await audit(page);
  });
});
