// An operator turns on HTTPS, looks after people, and keeps his page while nodes die.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import jsQR from "jsqr";
import { selfSigned, startAuthority } from "./authority.mjs";
import { CHROMIUM, audit, browserTest, fill, phoneOn, press, sees, visit } from "./browser.mjs";
import { eventually, freePort, kill } from "./lab.mjs";

const NAME = "phones.test";
const ADDRESSES = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
const PASSWORD = "a long password";

/** Starts Chromium with a hosts file of its own, in which the name has all addresses. */
function withName(lab) {
  const [hosts, program] = ["hosts", "chromium"].map((name) => join(lab.folder, name));
  writeFileSync(hosts, ADDRESSES.map((address) => `${address} ${NAME}\n`).join(""));
  const inside = `mount --bind ${hosts} /etc/hosts && RESOLV_MULTI=on exec ${CHROMIUM} "$@"`;
  writeFileSync(program, `#!/bin/sh\nexec unshare -rm sh -c '${inside}' sh "$@"\n`, {
    mode: 0o755,
  });
  // Its own resolver takes only the first address of a name from that file.
  return { executablePath: program, args: ["--disable-features=AsyncDns", "--no-proxy-server"] };
}

async function certificateAt(host, port) {
  const socket = connect({ host, port, servername: NAME, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const certificate = socket.getPeerCertificate();
  socket.destroy();
  return certificate;
}

/** What a camera reads in the QR code. */
async function scan(page) {
  const pixels = await page.getByAltText("QR code for Linphone").evaluate(async (image) => {
    await image.decode();
    const canvas = new OffscreenCanvas(440, 440).getContext("2d");
    canvas.drawImage(image, 0, 0, 440, 440);
    return [...canvas.getImageData(0, 0, 440, 440).data];
  });
  return jsQR(Uint8ClampedArray.from(pixels), 440, 440).data;
}

browserTest("an operator", async ({ lab, open, step }) => {
  const port = await freePort();
  const { directory, root } = await startAuthority(lab, ADDRESSES[1], port);
  const settings = (place) => ["--https", `${ADDRESSES[place]}:${port}`];
  await lab.start(["alpha", "beta", "gamma"], { settings, env: { SSL_CERT_FILE: root } });
  const [alpha] = lab.nodes;
  const office = alpha.run(
    "account",
    "create",
    "Harbour",
    "--realm",
    "h.example",
    "--timezone",
    "Europe/London",
  );
  const below = (rest) => `/v2/accounts/${office.id}/${rest}`;
  const [ada, cleo] = ["Ada Lindqvist", "Cleo Marsh"].map((name) =>
    alpha.run("person", "add", "Harbour", name),
  );
  const page = await open({ launch: withName(lab), ignoreHTTPSErrors: true });
  const url = `https://${NAME}:${port}`;
  const allShow = (check) => () =>
    Promise.all(ADDRESSES.map((address) => certificateAt(address, port))).then((all) =>
      all.every((one) => check(one) && one.fingerprint === all[0].fingerprint),
    );

  await step("no password goes over the network without HTTPS", async () => {
    await page.goto(alpha.url.replace("127.0.0.1", NAME));
    await sees(page, "This connection is not encrypted");
    await audit(page);
    await page.goto(alpha.run("console").link);
    await fill(page, { Name: "root", Password: PASSWORD });
    await press(page, "Continue");
  });

  await step("two files give all nodes a certificate", async () => {
    await visit(page, "HTTPS");
    await press(page, "Upload a certificate");
    const { certificate, key } = selfSigned(lab, NAME);
    await page.getByLabel("Certificate", { exact: true }).setInputFiles(certificate);
    await page.getByLabel("Private key").setInputFiles(key);
    await fill(page, { "Domain name": "other.test" });
    await press(page, "Use these files");
    await sees(page, "The certificate is not for other.test");
    await fill(page, { "Domain name": NAME });
    await press(page, "Use these files");
    await sees(page, "Upload new files before then.");
    await eventually(
      "all nodes show it",
      allShow(({ issuer }) => issuer.CN === NAME),
    );
  });

  await step("ACME gives them one, and says why if it cannot", async () => {
    await press(page, "Get a free certificate");
    await page.getByLabel("I agree").check();
    await fill(page, { "ACME directory": `https://localhost:${await freePort()}/dir` });
    await press(page, "Get the certificate");
    await sees(page, "Cannot reach the certificate authority");
    await audit(page);
    await fill(page, { "ACME directory": directory });
    await press(page, "Get the certificate");
    await eventually(
      "all nodes show it",
      allShow(({ issuer }) => issuer.CN.startsWith("Pebble")),
    );
    await sees(page, "is renewed in time");
    await press(page, url);
    await fill(page, { "Email or username": "root", Password: PASSWORD });
    await press(page, "Log in");
    await sees(page, "Machines");
    assert.equal(await page.evaluate(() => fetch("/metrics").then(({ status }) => status)), 403);
  });

  let ben;
  await step("one form adds a person, whose app scans a code", async () => {
    await visit(page, "People");
    await press(page, "Add a person");
    const person = {
      "First name": "Ben",
      "Last name": "Okafor",
      "Outside numbers": "020 7946 0120",
    };
    await fill(page, { ...person, Extension: "101" });
    await press(page, "Add");
    await sees(page, "101 belongs to Ada Lindqvist");
    await audit(page);
    await fill(page, { Extension: "120" });
    await press(page, "Add");
    ben = await phoneOn(page);
    await sees(page, "020 7946 0120");
    await audit(page);
    const file = await page.evaluate(async (link) => (await fetch(link)).text(), await scan(page));
    assert.ok(file.includes(`>${ben.password}<`) && file.includes("sip:120@h.example"), file);
    await lab.connectPhones([ada.phone, cleo.phone, ben]);
    await sees(page, /^Connected/);
  });

  await step("the same form changes him, and removes him from his group", async () => {
    await fill(page, { Extension: "121" });
    await page.getByLabel("May call").selectOption("Within the country");
    await press(page, "Save");
    await sees(page, "Extension 121");
    const { id, may_call } = await eventually("alpha has it", () =>
      alpha.run("people", "Harbour").find(({ extension }) => extension === "121"),
    );
    assert.equal(may_call, "national");
    const endpoints = { [id]: { type: "user" }, [ada.id]: { type: "user" } };
    const group = await alpha.ask("PUT", below("groups"), { name: "Front desk", endpoints });
    await press(page, "Remove the person");
    await sees(page, "The person leaves the group Front desk.");
    await audit(page);
    await press(page, "Remove");
    await sees(page, "Ben Okafor was removed.");
    await eventually(
      "his phone is logged out",
      async () => (await alpha.ask("GET", below("registrations"))).length === 2,
    );
    assert.deepEqual(Object.keys((await alpha.ask("GET", below(`groups/${group.id}`))).endpoints), [
      ada.id,
    ]);
    assert.equal((await alpha.ask("GET", below("audit")))[0].by.name, "root");
  });

  await step("the keyboard finds the other pages", async () => {
    for (const [typed, heading] of [
      ["settings", "Main number"],
      ["oper", "That is you."],
    ]) {
      await page.keyboard.press("Control+k");
      await page.getByRole("dialog").waitFor();
      await page.keyboard.type(`${typed}\n`);
      await sees(page, heading);
      await audit(page);
    }
  });

  const serving = async () =>
    (await page.getByText("root at the node").innerText()).split(" ").at(-1);
  await step("the node of the page dies with a call, and both go on", async () => {
    await press(page, "Calls");
    const name = await serving();
    const [dying, other] = [true, false].map((is) =>
      lab.nodes.find((node) => (node.name === name) === is),
    );
    const { id } = (await other.ask("GET", "/v2/cluster/members")).find((one) => one.name === name);
    await eventually(
      "that node owns a call",
      async () => {
        await other.ask("POST", "/v2/cluster/switches/fs1/api", { command: "hupall" });
        await other.ask("POST", below(`devices/${ada.phone.id}/quickcall/102`), {});
        const talking = async () =>
          (await other.ask("GET", "/v2/channels")).find((one) => one.bridged_to && one.owner);
        return (await eventually("they talk", talking)).owner === id;
      },
      120,
    );
    await page.getByText("talks to").click();
    await kill(dying.process);
    await eventually("another node serves the page", async () => (await serving()) !== name);
    await eventually("another node has the call", async () =>
      (await other.ask("GET", "/v2/channels")).some(({ owner }) => owner && owner !== id),
    );
    await press(page, "Hang up");
    await sees(page, /Node \w+ took over the call/);
    await audit(page);
    await press(page, "Home");
    await eventually(
      "Home names the node",
      () => page.getByText(`Node ${name} does not answer`).count(),
      90,
    );
    await audit(page);
  });

  await step("without any node, the page keeps what it has", async () => {
    await visit(page, "People");
    await sees(page, "Cleo Marsh");
    await Promise.all(lab.nodes.map((node) => kill(node.process)));
    await sees(page, "The phone system has not answered since");
    await sees(page, "Cleo Marsh");
    await audit(page);
  });
});
