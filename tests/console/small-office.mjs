// An office of three people with the example's main number, and its operator's window.
import { join } from "node:path";
import { fill, press, sees } from "./browser.mjs";

export async function smallOffice({ lab, open, hasExample = true }) {
  await lab.start(["alpha"]);
  const [[node], page] = [lab.nodes, await open()];
  const office = { name: "Office", realm: "office.example", timezone: "Europe/Berlin" };
  const { id } = await node.ask("PUT", "/v2/accounts", office);
  const ask = (method, rest, data) => node.ask(method, join("/v2/accounts", id, rest), data);
  const people = [];
  for (const name of ["Ute Lind", "Eva Roth", "Jan Weber"]) {
    const [first_name, last_name] = name.split(" ");
    people.push(await ask("PUT", "people", { first_name, last_name }));
  }
  if (hasExample) await ask("PUT", "example", {});
  await page.goto(node.run("console").link);
  await fill(page, { Name: "root", Password: "a long password" });
  await press(page, "Continue");
  await sees(page, "Log out");
  const go = (path) =>
    page.evaluate(async (to) => {
      (await import("/console/address.js")).go(to);
      await new Promise(requestAnimationFrame);
    }, path);
  return { node, page, ask, go, people };
}
