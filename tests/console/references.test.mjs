// The console shows what uses a person, asks for a successor, and lists what is left dangling.
import { audit, browserTest, press, sees } from "./browser.mjs";
import { smallOffice } from "./small-office.mjs";

browserTest("references", async ({ lab, open, step }) => {
  const { page, ask, go, people } = await smallOffice({ lab, open });
  const [, eva, jan] = people;
  const flow = { module: "transfer", data: { target: jan.extension } };
  await ask("PUT", "callflows", { name: "Hotline", numbers: ["777"], flow });
  const hotline = page.getByRole("link", { name: "Hotline", exact: true });
  async function askToRemove(person) {
    await go(`/people/${person.id}`);
    await hotline.waitFor();
    await press(page, "Remove the person");
    await sees(page, "Somebody else has to take over the callflow Hotline.");
  }

  await step("a successor takes over", async () => {
    await askToRemove(jan);
    await page.getByLabel("Successor").selectOption(eva.id);
    await sees(page, /Eva Roth .* takes over the callflow Hotline/);
    await audit(page);
    await press(page, "Remove");
    await sees(page, /Jan .* was removed/);
  });

  await step("without one, the preview says that calls fail", async () => {
    await askToRemove(eva);
    await press(page, "Remove");
    await sees(page, "Eva Roth was removed.");
    await go("/numbers");
    await sees(page, `Hotline dials ${eva.extension}, which nobody has.`);
    await hotline.click();
    await page.locator(".question strong", { hasText: "nobody has the extension" }).waitFor();
  });
});
