// Real nodes and a switch, all on loopback. The switch is emulated unless a test asks for a real
// one.
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

const { CONSOLE_FIPPLE, CONSOLE_SIMULATOR, FIPPLE_TEST_FREESWITCH } = process.env;

// fipple rejects it, because it is no setting.
delete process.env.FIPPLE_TEST_FREESWITCH;

// Below the ephemeral ports, which any other test may take before ours is bound, and below those of
// tests/phones. Above fipple's default ports, which other tests may use.
const [FIRST_PORT, PORTS] = [8500, 1500];
let nextPort = randomInt(PORTS);

export async function freePort() {
  for (let tried = 0; tried < PORTS; tried++) {
    const port = FIRST_PORT + (nextPort++ % PORTS);
    const server = createServer().listen(port, "127.0.0.1");
    if (await once(server, "listening").catch(() => false)) {
      await new Promise((resolve) => server.close(resolve));
      return port;
    }
  }
  throw new Error("no port is free");
}

/** Repeats a check until it returns something true, and returns that. */
export async function eventually(what, check, seconds = 40) {
  let last;
  for (const end = Date.now() + seconds * 1000; Date.now() < end; await sleep(150)) {
    try {
      if ((last = await check())) return last;
    } catch (error) {
      last = error;
    }
  }
  throw new Error(`it never happened that ${what}: ${last}`);
}

export class Lab {
  folder = mkdtempSync(join(tmpdir(), "fipple-console-"));
  nodes = [];
  /** What a test has started by itself, and has to end. */
  afterwards = [];
  #processes = [];
  #switch;
  #real;

  /** Starts a program. Its output goes into a file in the folder. */
  spawn(name, program, words, env = {}) {
    const log = openSync(join(this.folder, `${name}.log`), "a");
    const options = { stdio: ["ignore", log, log], env: { ...process.env, ...env } };
    this.#processes.push(spawn(program, words, options));
    return this.#processes.at(-1);
  }

  /**
   * Takes the switch in FIPPLE_TEST_FREESWITCH, if there is one. Returns its phones and its
   * carrier, with the methods of tests/rig/remote.py.
   */
  async takeRealSwitch() {
    if (!FIPPLE_TEST_FREESWITCH) return undefined;
    const cwd = fileURLToPath(new URL("..", import.meta.url));
    const env = { ...process.env, FIPPLE_TEST_FREESWITCH };
    const options = { stdio: ["pipe", "pipe", "inherit"], env, cwd };
    const python = spawn("python3", ["-B", "-m", "rig.remote"], options);
    this.#processes.push(python);
    const lines = createInterface({ input: python.stdout })[Symbol.asyncIterator]();
    const peers = async (...request) => {
      python.stdin.write(`${JSON.stringify(request)}\n`);
      const { result, error } = JSON.parse((await lines.next()).value);
      if (error) throw new Error(`${request.join(" ")}: ${error}`);
      return result;
    };
    this.#real = { ...(await peers("about")), peers };
    process.env.FIPPLE_SWITCH_PASSWORD = this.#real.password;
    return this.#real;
  }

  /** Starts a node for each name, and the switch. `settings` gives each further flags. */
  async start(names, { settings = () => [], env } = {}) {
    this.switchAddress = this.#real?.address ?? `127.0.0.1:${await freePort()}`;
    for (const [place, name] of names.entries()) {
      const api = (place === 0 && this.#real?.api) || `127.0.0.1:${await freePort()}`;
      const node = new Node(name, join(this.folder, name), api, await freePort());
      const words = [...node.words(), ...settings(place)];
      const isEdge = words.includes("edge");
      // An edge is in another zone than the switch.
      if (!isEdge) words.push("--switch", `fs1=${this.switchAddress}`);
      const [seed] = this.nodes;
      if (seed) {
        const role = isEdge ? ["--role", "edge"] : [];
        words.push("--seed", seed.listen, "--token", seed.run("token", "create", ...role).token);
      } else {
        execFileSync(CONSOLE_FIPPLE, ["init", "--data-dir", node.folder, "--name", name]);
      }
      node.process = this.spawn(name, CONSOLE_FIPPLE, words, env);
      await eventually(`${name} runs`, async () => (await fetch(`${node.url}/ready`)).ok);
      this.nodes.push(node);
    }
    await this.connectPhones([]);
  }

  /**
   * Connects phones that have these settings. They answer by themselves. `flags` are for the
   * emulated switch.
   */
  async connectPhones(phones, flags = []) {
    if (this.#real) for (const phone of phones) await this.#real.peers("register", phone);
    else await this.#restartSwitch(phones, flags);
    const status = () =>
      this.nodes[0].ask("POST", "/v2/cluster/switches/fs1/api", { command: "status" });
    // CI keeps no files, so the error has to say why.
    await eventually("a node is attached", status).catch((error) => {
      const names = this.#real ? [this.nodes[0].name] : [this.nodes[0].name, "switch"];
      throw new Error([error.message, ...names.map((name) => this.#endOfLog(name))].join("\n"));
    });
  }

  #endOfLog(name) {
    return `${name}: ${readFileSync(join(this.folder, `${name}.log`), "utf8").slice(-1000)}`;
  }

  async #restartSwitch(phones, flags) {
    if (this.#switch) await kill(this.#switch);
    const words = ["switch", "--listen", this.switchAddress, ...flags];
    words.push(...this.nodes.flatMap((node) => ["--node", node.api]));
    words.push(
      ...phones.flatMap((one) => ["--phone", `${one.username}:${one.password}@${one.realm}`]),
    );
    this.#switch = this.spawn("switch", CONSOLE_SIMULATOR, words);
  }

  /** Dials every number of a backup in the simulator, and returns the report. */
  rehearse() {
    const file = join(this.folder, "backup.jsonl");
    this.nodes[0].run("backup", file);
    const words = ["rehearse", file, "--no-faults", "--json"];
    const { stdout, stderr } = spawnSync(CONSOLE_SIMULATOR, words, { encoding: "utf8" });
    if (!stdout) throw new Error(stderr);
    return JSON.parse(stdout);
  }

  /** The node that has a TCP connection from this port. */
  nodeWithPort(port) {
    const hex = port.toString(16).toUpperCase().padStart(4, "0");
    const rows = readFileSync("/proc/net/tcp", "utf8").split("\n");
    const own = rows.map((row) => row.trim().split(/\s+/)).filter((row) => row[1]?.endsWith(hex));
    return this.nodes.find(({ process: { pid } }) => {
      const files = execFileSync("ls", ["-l", `/proc/${pid}/fd`]).toString();
      return own.some((row) => files.includes(`socket:[${row[9]}]`));
    });
  }

  /** After a failure, the logs stay. */
  async stop(hasPassed) {
    this.afterwards.forEach((end) => end());
    await Promise.all(this.#processes.map(kill));
    if (hasPassed) rmSync(this.folder, { recursive: true });
    else console.log(`logs and pictures: ${this.folder}`);
  }
}

export async function kill(child) {
  if (child.exitCode === null && child.signalCode === null) {
    child.kill("SIGKILL");
    await once(child, "exit");
  }
}

class Node {
  constructor(name, folder, api, port) {
    Object.assign(this, { name, folder, api, listen: `127.0.0.1:${port}` });
    this.url = `http://${this.api}`;
  }

  words() {
    const { name, folder, api, listen } = this;
    return ["node", "--data-dir", folder, "--name", name, "--api", api, "--listen", listen];
  }

  /** Runs a command, and returns its JSON. */
  run(...words) {
    const all = ["--data-dir", this.folder, "--json", ...words];
    return JSON.parse(execFileSync(CONSOLE_FIPPLE, all, { stdio: "pipe" }));
  }

  /** Sends a request with the admin key, and returns its `data`. */
  async ask(method, path, data) {
    const key = readFileSync(join(this.folder, "admin.key"), "utf8").trim();
    const body = data && JSON.stringify({ data });
    const response = await fetch(this.url + path, {
      method,
      body,
      headers: { "X-Auth-Token": key },
    });
    const answer = await response.json();
    if (!response.ok) throw new Error(`${method} ${path}: ${JSON.stringify(answer)}`);
    return answer.data;
  }
}
