// An office of twelve people is built with the console alone. On a real switch, calls then go
// through every part of it.
import { browserTest } from "./browser.mjs";
import { callEveryPart } from "./office-calls.mjs";
import { buildNumbers } from "./office-numbers.mjs";
import { buildPeople } from "./office-people.mjs";
import { runOffice } from "./office-running.mjs";

const MICROPHONE = ["--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream"];

browserTest("an office", async ({ lab, open, step, context }) => {
  const real = await lab.takeRealSwitch();
  await lab.start(["alpha"]);
  const page = await open({ launch: { args: MICROPHONE }, timezoneId: "Europe/Berlin" });
  const office = { lab, open, step, page, real, node: lab.nodes[0] };
  await buildPeople(office);
  await buildNumbers(office);
  if (real) await callEveryPart(office);
  else await context.test("calls through the office", { skip: "needs a real switch" });
  await runOffice(office);
});
