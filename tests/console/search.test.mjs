// The search finds what people ask for, in both languages, and leads to the field.
import assert from "node:assert/strict";
import { allSettings } from "../../node/console/schema/read.js";
import { audit, browserTest, sees } from "./browser.mjs";
import { QUERIES } from "./queries.mjs";
import { smallOffice } from "./small-office.mjs";

async function results(page, query) {
  await page.locator("dialog input").fill(query);
  return page.locator("dialog li").allTextContents();
}

/** Returns when the objects and the labels of hand-made pages have come. */
async function openSearch(page) {
  await page.locator(".find").click();
  for (const query of ["Sales", "Support", "*97", "Bucket"]) {
    await results(page, query);
    await page
      .locator("dialog li button", { hasText: new RegExp(`^\\W?${query.replace("*", "")}`) })
      .first()
      .waitFor();
  }
}

browserTest("the search", async ({ lab, open, step, context }) => {
  const { node, page, ask } = await smallOffice({ lab, open });
  await ask("PUT", "star_codes", {});
  async function follow(query) {
    await openSearch(page);
    await results(page, query);
    await page.keyboard.press("Enter");
  }

  await step("everyday queries have their answer among the first three results", async () => {
    const missed = [];
    for (const [locale, queries] of Object.entries(QUERIES)) {
      const own = await open({ locale, storageState: await page.context().storageState() });
      await own.goto(node.url);
      await openSearch(own);
      for (const [query, expected] of Object.entries(queries)) {
        const first = (await results(own, query)).slice(0, 3);
        context.diagnostic(`${query}: ${first.join(" | ")}`);
        if (!first.some((one) => expected.test(one))) missed.push(query);
      }
      await own.close();
    }
    assert.deepEqual(missed, []);
  });

  await step("every label of the schema is found, with its words in any order", async () => {
    const { $defs } = await node.ask("GET", "/v2/schemas/all");
    const settings = Object.values($defs)
      .filter((one) => one["x-writer"] !== "node")
      .flatMap((one) => allSettings(one));
    await openSearch(page);
    const missed = await page.locator("dialog input").evaluate(
      (input, labels) =>
        labels.filter((label) => {
          input.value = label.split(" ").toReversed().join(" ");
          input.dispatchEvent(new Event("input"));
          return ![...document.querySelectorAll("dialog li")].some((one) =>
            one.textContent.startsWith(label),
          );
        }),
      [...new Set(settings.map(({ setting }) => setting.title))],
    );
    assert.deepEqual(missed, []);
    await results(page, "record");
    await audit(page);
    await page.keyboard.press("Escape");
  });

  await step("a result leads to its field", async () => {
    await follow("voicemail email subject");
    await page.locator("[name='voicemail_email.subject']:focus").waitFor();
    await follow("delete after emailing");
    await sees(page, "Open or add an entry to get to “Delete after emailing”.");
    await page.locator(".rows a", { hasText: "Eva Roth" }).click();
    await page.locator("[name=delete_after_notify]:focus").waitFor();
    await follow("backup proxy");
    await page.locator("[name=backup]:focus").waitFor();
    await follow("recall after");
    await page.locator(".rows.numbers a").first().click();
    await page.locator("[name=default_ringback_timeout]:focus").waitFor();
  });
});
