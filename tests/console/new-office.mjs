// For the network lab: opens the link that `fipple up` has printed, adds two people, and changes
// the switch's codecs. Prints what the console says to enter on the two phones.
import { chromium } from "playwright-core";
import { audit, CHROMIUM, fill, phoneOn, press, sees } from "./browser.mjs";

const browser = await chromium.launch({ executablePath: CHROMIUM });
const page = await browser.newPage({ locale: "en-US", timezoneId: "America/Chicago" });
const phones = [];

async function submit(values, button = "Continue") {
  await fill(page, values);
  await press(page, button);
}

try {
  await page.goto(process.argv[2]);
  await submit({ Name: "ada", Password: "a long password" });
  await submit({ "Name of the office": "Office" });
  await submit({ "First name": "Ada", "Last name": "Lindqvist" });
  phones.push(await phoneOn(page));
  await press(page, "Add a colleague");
  await submit({ "First name": "Ben", "Last name": "Okafor" });
  await sees(page, "The phone of Ben Okafor");
  phones.push(await phoneOn(page));
  await press(page, "Done");

  await page.getByText("System", { exact: true }).click();
  await press(page, "Switch");
  await sees(page, /FreeSWITCH \S+ is running/);
  await submit({ Codecs: "opus" }, "Save");
  await sees(page, "emergency calls need G.711");
  await submit({ Codecs: "pcma, pcmu" }, "Save");
  await sees(page, "Saved");
  await audit(page);
  console.log(JSON.stringify(phones));
} finally {
  await page.screenshot({ path: "console.png", fullPage: true });
  await browser.close();
}
