// Moves a pair in the console. tests/network/test_pair_operations.py runs this on its standby.
import { audit, browserTest, press, sees, typeIn, visit } from "./browser.mjs";

const [link, active, standby, blockedPort] = process.argv.slice(2);

browserTest("the Move button", async ({ open }) => {
  const page = await open();
  await page.goto(link);
  await sees(page, "Welcome to fipple");
  await typeIn(page, "ada", "a long password");
  await sees(page, blockedPort ? "Machines" : "answered calls continue");
  await visit(page, "Machines");
  await press(page, `Move to ${standby}`);
  await audit(page);
  await press(page, "Move");
  if (blockedPort) {
    await sees(page, "Move anyway");
    await sees(page, blockedPort);
    await press(page, "Move anyway");
  }
  await sees(page, `Move to ${active}`);
});
