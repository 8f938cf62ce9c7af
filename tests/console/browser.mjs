// Chromium, and what every page has to pass in it.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { Lab } from "./lab.mjs";

const WIDE = { width: 1280, height: 800 };
const NARROW = { width: 320, height: 640 };

export const CHROMIUM = execFileSync("sh", ["-c", "command -v chromium"]).toString().trim();

/**
 * A test with a lab of its own. `open` gives it a window without cookies. It fails if a page has
 * an error, or breaks its security policy.
 */
export function browserTest(title, body) {
  test(title, async (context) => {
    const [lab, pages, errors] = [new Lab(), [], []];
    let [browser, hasPassed] = [undefined, false];
    async function open({ launch, ...options } = {}) {
      browser ??= await chromium.launch({ executablePath: CHROMIUM, ...launch });
      const defaults = { viewport: WIDE, locale: "en-GB", timezoneId: "Europe/London" };
      const page = await (await browser.newContext({ ...defaults, ...options })).newPage();
      page.setDefaultTimeout(30_000);
      page.on("pageerror", (error) => errors.push(error.stack));
      page.on("console", (line) => {
        // The tests provoke refusals, and open the console once over plain HTTP.
        const isExpected = /^Failed to load resource|origin was untrustworthy/.test(line.text());
        if (line.type() === "error" && !isExpected) errors.push(line.text());
      });
      pages.push(page);
      return page;
    }
    /** A named part of the test. The first one that fails ends it. */
    async function step(name, run) {
      const start = Date.now();
      await run().catch((error) => {
        throw new Error(`${name}: ${error.message}\n${errors.join("\n")}`, { cause: error });
      });
      context.diagnostic(`${name} (${Math.round((Date.now() - start) / 1000)} s)`);
    }
    try {
      await body({ lab, open, step, context });
      assert.deepEqual(errors, []);
      hasPassed = true;
    } finally {
      for (const [number, page] of hasPassed ? [] : pages.entries()) {
        await page.screenshot({ path: join(lab.folder, `${number}.png`) }).catch(() => {});
      }
      await browser?.close();
      await lab.stop(hasPassed);
    }
  });
}

/** The browser phone is in view, and no part of the page is drawn beneath it. */
export async function coversNothing(page) {
  const covered = await page.evaluate(() => {
    const phone = document.querySelector(".softphone");
    if (!phone) return [];
    const { left, top, right, bottom } = phone.getBoundingClientRect();
    if (bottom > innerHeight + 1 || top < innerHeight / 3) return [`it spans ${top} to ${bottom}`];
    return [left + 2, (left + right) / 2, right - 2]
      .flatMap((x) => [top + 2, bottom - 2].flatMap((y) => document.elementsFromPoint(x, y)))
      .filter((one) => one.closest("main, nav") && !one.closest("dialog"))
      .map((one) => `${one.tagName}.${one.className}`);
  });
  assert.deepEqual(covered, [], `the phone on ${page.url()} at ${page.viewportSize().width}`);
}

/** What only admins may read, in English and German. */
export const JARGON =
  /\b(nodes?|Knotens?|cluster|callflows?|module?s?|(the|a|its|der|den|dem) switch)\b/i;

/**
 * axe-core finds nothing, wide and light, and 320 pixels narrow and dark. The phone covers nothing,
 * and an employee reads no jargon.
 */
export async function audit(page) {
  const role = await page.evaluate(async () => (await import("/console/session.js")).session?.role);
  if (role === "user") assert.doesNotMatch(await page.locator("body").innerText(), JARGON);
  await page.evaluate(`if (!window.axe) { ${axe.source} }; undefined`);
  for (const [size, colorScheme] of [
    [NARROW, "dark"],
    [WIDE, "light"],
  ]) {
    await page.setViewportSize(size);
    await page.emulateMedia({ colorScheme });
    const found = await page.evaluate(async () => {
      const rules = { "target-size": { enabled: true } };
      const { violations } = await window.axe.run({ rules, preload: false });
      const all = violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}`));
      const scrollers = [...document.querySelectorAll("html, .desk > *")];
      return scrollers.some((one) => one.scrollWidth > one.clientWidth)
        ? [...all, "the page scrolls sideways"]
        : all;
    });
    assert.deepEqual(found, [], `${page.url()} at ${size.width} pixels`);
    await coversNothing(page);
  }
}

export const sees = (page, text) => {
  // The buttons Save and Delete together contain "saved".
  const exact = text === "Saved";
  return page.getByText(text, { exact }).filter({ visible: true }).first().waitFor();
};

export const press = (page, name) => {
  const [button, link] = ["button", "link"].map((role) =>
    page.getByRole(role, { name, exact: true }),
  );
  return button.or(link).last().click();
};

/** Fills in fields by their labels. */
export async function fill(page, values) {
  for (const [label, value] of Object.entries(values)) {
    await page.getByLabel(label, { exact: true }).and(page.locator("input")).fill(value);
  }
}

export async function logIn(page, url, name, password) {
  await page.goto(url);
  await fill(page, { "Email or username": name, Password: password });
  await press(page, "Log in");
}

/** Chooses in lists by their labels. */
export async function choose(page, values) {
  for (const [label, text] of Object.entries(values)) {
    const list = page.getByLabel(label, { exact: true }).and(page.locator("select")).last();
    await list.selectOption({ label: text });
  }
}

/** Ticks boxes by the beginning of their labels. */
export async function tick(page, ...labels) {
  for (const label of labels) {
    await page.getByRole("checkbox", { name: label }).last().check();
  }
}

/** The pages that the navigation leaves out until they are in use. */
const RARE_PAGES = "Customers,Rate decks,Charges,Statements,Credit,Uptime,Machines".split(",");

export async function listAllPages(page) {
  await visit(page, "More settings");
  await page.getByLabel("List all pages").check();
}

/** Opens a page from the navigation, and then an entry of its list. */
export async function visit(page, name, entry) {
  const link = page.locator(".side").getByRole("link", { name, exact: true, includeHidden: true });
  if (RARE_PAGES.includes(name) && (await link.count()) === 0) await listAllPages(page);
  await link.waitFor({ state: "attached" });
  if (await link.isHidden()) await link.locator("xpath=../summary").click();
  await link.click();
  await page.getByRole("heading", { name, exact: true, level: 1 }).waitFor();
  if (entry) await page.locator("main .rows a", { hasText: entry }).first().click();
}

/** Types into the field with the focus and those after it, and presses Enter. */
export async function typeIn(page, ...texts) {
  for (const [place, text] of texts.entries()) {
    await page.keyboard.type(text);
    await page.keyboard.press(place < texts.length - 1 ? "Tab" : "Enter");
  }
}

/** The settings of a phone, as somebody reads them off the page. */
export async function phoneOn(page) {
  const value = (name) =>
    page
      .locator("dl > div", { hasText: new RegExp(`^${name}`) })
      .locator("code")
      .innerText();
  const [username, password, realm, server] = await Promise.all(
    ["Username", "Password", "Domain", "Outbound proxy"].map(value),
  );
  return { username, password, realm, server };
}

/** The status of a request that the page itself sends. */
export const statusOf = (page, path, method = "GET") =>
  page.evaluate(
    async ([path, method]) => {
      const body = method === "GET" ? undefined : '{"data":{}}';
      return (await fetch(path, { method, body })).status;
    },
    [path, method],
  );
