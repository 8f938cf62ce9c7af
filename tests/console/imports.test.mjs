// An admin imports contacts, and a list of people that raises questions.
import assert from "node:assert/strict";
import { audit, browserTest, fill, press, sees, visit } from "./browser.mjs";

browserTest("an office that brings its lists", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  alpha.run("account", "create", "Mill", "--realm", "m.example", "--timezone", "Europe/Berlin");
  alpha.run("person", "add", "Mill", "Front Desk");
  const page = await open();
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");
  const preview = async (name, text) => {
    const file = { name, mimeType: "text/plain", buffer: Buffer.from(text) };
    await page.locator("#field-csv").setInputFiles(file);
    await press(page, "Show how it is read");
  };

  await step("contacts come from a vCard file, and can be edited", async () => {
    await visit(page, "Contacts");
    await press(page, "Import contacts");
    const cards = ["FN:Eva Roth\nTEL:030 5550111\nTEL:040 5550177", "FN:Tom Berg"];
    await preview("all.vcf", cards.map((it) => `BEGIN:VCARD\n${it}\nEND:VCARD\n`).join(""));
    await sees(page, "Contacts in the file: 1, new: 1, updated: 0.");
    await sees(page, "are left out: 1 (rows 6 Tom Berg)");
    await audit(page);
    await press(page, "Import");
    await sees(page, "Contacts added: 1, updated: 0.");
    await page.getByRole("link", { name: "Eva Roth" }).click();
    await fill(page, { "Other numbers": "040 5550177, 089 5550144" });
    await press(page, "Save");
    await sees(page, "Call 089 5550144");
  });

  await step("a list of people asks about its extensions, and shows them", async () => {
    await visit(page, "People");
    await press(page, "Import a list");
    await preview("staff.csv", "Name,Desk,Room\nAnn Lee,1201,14\nBob Ray,1202,15\n");
    await sees(page, '"Room" may have the extensions');
    assert.equal(await page.getByRole("alert").locator("p").count(), 2);
    await audit(page);
    await press(page, "Ignore the unused columns");
    await page.getByRole("row", { name: "Ann Lee 102 (new)" }).waitFor();
    await page.getByLabel("Read Desk as").selectOption("extension");
    await page.getByRole("row", { name: "Ann Lee 1201" }).waitFor();
    await press(page, "Import");
    await sees(page, "2 of 2 people were added.");
  });
});
