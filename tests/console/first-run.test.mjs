// From the printed link to two phones that talk to each other.
import assert from "node:assert/strict";
import { audit, browserTest, fill, phoneOn, press, sees, typeIn } from "./browser.mjs";

browserTest("the first run", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [[node], page, phones] = [lab.nodes, await open(), []];
  const { link } = node.run("console");

  await step("the link makes an operator, by keyboard alone", async () => {
    await page.goto(link);
    await sees(page, "Welcome to fipple");
    await typeIn(page, "ada", "short");
    await sees(page, "Needs at least 10 characters");
    await audit(page);
    await typeIn(page, " and longer");
    await sees(page, "Your office");
    assert.equal(await page.getByLabel("Time zone").inputValue(), "Europe/London");
    await typeIn(page, "Harbour Dental");
  });

  await step("two people get their phones", async () => {
    await sees(page, "Who gets the first phone?");
    await typeIn(page, "Ada", "Lindqvist", "999");
    await sees(page, "999 is an emergency number");
    await fill(page, { Extension: "" });
    await press(page, "Continue");
    await sees(page, "Not connected yet");
    phones.push(await phoneOn(page));
    const { username, realm, server } = phones[0];
    assert.deepEqual(
      [username, realm, server],
      ["101", "harbour-dental.internal", "127.0.0.1:5060"],
    );
    assert.equal(await page.getByAltText("QR code").count(), 0, "it needs HTTPS");
    await press(page, "Add a colleague");
    await fill(page, { "First name": "Ben", "Last name": "Okafor" });
    await press(page, "Continue");
    await sees(page, "The phone of Ben Okafor");
    phones.push(await phoneOn(page));
    await lab.connectPhones(phones);
    await sees(page, /^Connected/);
    await audit(page);
  });

  await step("one calls the other", async () => {
    await press(page, "Call Ada Lindqvist from it");
    await sees(page, "Answered. The phone works.");
    await press(page, "Done");
    await sees(page, "Ben Okafor → Ada Lindqvist");
    // An office with one machine has no cluster to worry about.
    assert.equal(await page.getByText("Single point of failure").count(), 0);
    await audit(page);
    await page.getByText("Ben Okafor → Ada Lindqvist").click();
    await sees(page, "talks to");
    await press(page, "Hang up");
    await sees(page, "Ada Lindqvist (101) answers after");
    await audit(page);
  });

  await step("the link works only once", async () => {
    const other = await open();
    await other.goto(link);
    await fill(other, { Name: "mallory", Password: "another password" });
    await press(other, "Continue");
    await sees(other, "This link was used");
    assert.deepEqual(node.run("operators"), [{ name: "ada" }]);
  });
});
