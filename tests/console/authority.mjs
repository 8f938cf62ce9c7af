// A certificate authority on loopback: pebble, with a DNS server of its own.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "./lab.mjs";

/** Two files for a name, signed by themselves. */
export function selfSigned(lab, name) {
  const [certificate, key] = ["pem", "key"].map((ending) => join(lab.folder, `${name}.${ending}`));
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30".split(" ");
  words.push("-subj", `/CN=${name}`, "-addext", `subjectAltName=DNS:${name}`);
  words.push("-addext", "basicConstraints=CA:FALSE", "-out", certificate, "-keyout", key);
  execFileSync("openssl", words, { stdio: "pipe" });
  return { certificate, key };
}

/** It finds every name at `address`, and checks it on `tlsPort`. Nodes have to trust `root`. */
export async function startAuthority(lab, address, tlsPort) {
  const local = async () => `127.0.0.1:${await freePort()}`;
  const [dns, listenAddress, { certificate, key }] = [
    await local(),
    await local(),
    selfSigned(lab, "localhost"),
  ];
  const unused = ["-http01", "-https01", "-tlsalpn01", "-defaultIPv6"].flatMap((flag) => [
    flag,
    "",
  ]);
  const names = ["-dns01", dns, "-management", await local(), "-defaultIPv4", address];
  lab.spawn("dns", "pebble-challtestsrv", [...names, ...unused]);
  const settings = join(lab.folder, "pebble.json");
  const pebble = {
    listenAddress,
    certificate,
    privateKey: key,
    tlsPort,
    httpPort: await freePort(),
  };
  writeFileSync(settings, JSON.stringify({ pebble }));
  lab.spawn("pebble", "pebble", ["-config", settings, "-dnsserver", dns], {
    PEBBLE_VA_NOSLEEP: "1",
  });
  return { directory: `https://localhost:${listenAddress.split(":")[1]}/dir`, root: certificate };
}
