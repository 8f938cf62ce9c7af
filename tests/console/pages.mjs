// Photographs every page at laptop and phone width, and measures when it is usable: from following
// its link, with none of its data read yet, until its heading is there and nothing is loading.
//
//   CONSOLE_FIPPLE=… CONSOLE_SIMULATOR=… node tests/console/pages.mjs FOLDER PEOPLE
import { mkdirSync, writeFileSync } from "node:fs";
import { loadavg } from "node:os";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { CHROMIUM, fill, press, sees } from "./browser.mjs";
import { Lab } from "./lab.mjs";

/** The most rows of one import. */
const BATCH = 1000;
const SIZES = { laptop: { width: 1366, height: 768 }, phone: { width: 390, height: 844 } };

const [folder, count] = [process.argv[2], Number(process.argv[3])];
const [lab, browser] = [new Lab(), await chromium.launch({ executablePath: CHROMIUM })];
mkdirSync(folder, { recursive: true });

function addPeople(node) {
  const file = join(lab.folder, "people.csv");
  for (let first = 0; first < count; first += BATCH) {
    const row = (_, place) => `Ann,Smith ${first + place},${10_000 + first + place}`;
    const rows = Array.from({ length: Math.min(BATCH, count - first) }, row);
    writeFileSync(file, ["First name,Last name,Extension", ...rows].join("\n"));
    node.run("person", "import", "Office", file, "--yes");
  }
}

async function measure(page, url, path) {
  await page.goto(`${url}/contacts`);
  await sees(page, "No contacts.");
  return page.evaluate(async (path) => {
    const [{ go }, start] = [await import("/console/address.js"), performance.now()];
    const frame = () => new Promise(requestAnimationFrame);
    go(path);
    do await frame().then(frame);
    while (!document.querySelector("h1") || document.querySelector(".waiting"));
    return `${Math.round(performance.now() - start)} ms`;
  }, path);
}

try {
  await lab.start(["alpha"]);
  const [[node], page] = [lab.nodes, await browser.newPage({ locale: "en-GB" })];
  page.setDefaultTimeout(60_000);
  node.run(
    "account",
    "create",
    "Office",
    "--realm",
    "office.example",
    "--timezone",
    "Europe/London",
  );
  addPeople(node);
  await page.goto(node.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");
  await sees(page, "Log out");
  const links = await page.locator(".side a[href^='/']").all();
  const paths = await Promise.all(links.map((link) => link.getAttribute("href")));
  for (const path of [...paths, "/people/new", "/groups/new", "/queues/new", "/customers/new"]) {
    console.log(path.padEnd(18), await measure(page, node.url, path));
    // Statuses and charts come later.
    await page.waitForTimeout(count && 1000);
    for (const [name, size] of Object.entries(SIZES).toReversed()) {
      await page.setViewportSize(size);
      await page.screenshot({ path: join(folder, `${name}${path.replaceAll("/", "-")}.png`) });
    }
  }
  console.log(`${count} people, load ${loadavg()[0].toFixed(1)}`);
} finally {
  await browser.close();
  await lab.stop(true);
}
