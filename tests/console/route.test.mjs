// An admin tests routes without placing calls.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { audit, browserTest, fill, press, sees, visit } from "./browser.mjs";

browserTest("an office that tests its routes", async ({ lab, open, step }) => {
  await lab.start(["alpha"]);
  const [alpha] = lab.nodes;
  const place = ["--realm", "h.example", "--timezone", "Europe/London"];
  const { id } = alpha.run("account", "create", "Harbour", ...place);
  alpha.run("person", "add", "Harbour", "Front Desk", "--number", "+442079460100");
  const ask = (path, data) => alpha.ask("PUT", `/v2/accounts/${id}/${path}`, data);
  for (const name of ["telco", "backup"])
    await ask("resources", { name, gateways: [{ server: "192.0.2.10" }] });
  await ask("callflows", { name: "Outside", numbers: ["no_match"], flow: { module: "resources" } });
  const rates = join(lab.folder, "rates.csv");
  writeFileSync(rates, "Destination,Prefix,Rate GBP,Increment\nUK,44,0.01,60/60\n");
  alpha.run("rates", "import", rates, "--deck", "cost", "--carrier", "telco", "--yes");
  const page = await open();
  await page.goto(alpha.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");
  await visit(page, "Route test");
  const test = async (caller, number) => {
    await fill(page, { Caller: caller, "Dialed number": number });
    await press(page, "Show the route");
  };

  await step("an outbound call lists its carriers in order", async () => {
    await test("front desk", "020 7946 0142");
    const first = /1\. telco.* \+442079460100 \+442079460142 GBP 0\.01 60\/60/;
    await page.getByRole("row", { name: first }).waitFor();
    await sees(page, "2. backup");
    await audit(page);
  });

  await step("a refused call says why", async () => {
    await test("front desk", "0909 879 0123");
    await sees(page, "has not allowed premium calls");
    await audit(page);
  });

  await step("an unknown caller is marked", async () => {
    await test("nobody", "020 7946 0142");
    await page.locator("#note-from.wrong").waitFor();
  });
});
