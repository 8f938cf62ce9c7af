// Finds the texts that need a translation: those of the pages, and those that the node sends them.
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const NODE = fileURLToPath(new URL("../../node/", import.meta.url));

/** The node's files whose sentences the console shows. */
const SOURCES = [
  "../callflow/src/holidays.rs",
  "../callflow/src/policy/denial.rs",
  "../rates/src/import/amounts.rs",
  "../rates/src/import/dates.rs",
  "../rates/src/import/merging.rs",
  "../rates/src/import/prefixes.rs",
  "../rates/src/import/preview.rs",
  "../rates/src/import/rows.rs",
  "accounts/operators.rs",
  "accounts/passwords.rs",
  "accounts/people/saving.rs",
  "accounts/ratedecks.rs",
  "rejection.rs",
  "accounts/validation.rs",
  "accounts/zones.rs",
  "api/crossbar/tasks/columns.rs",
  "api/crossbar/tasks/people.rs",
  "api/crossbar/tasks/sheet.rs",
  "api/dry_run/caller.rs",
  "api/dry_run/refusal.rs",
  "api/dry_run/report.rs",
  "api/erasure_status.rs",
  "backup/target/mod.rs",
  "backup_schedule/jobs.rs",
  "backup_schedule/setup.rs",
  "backup_schedule/status.rs",
  "carriers/state.rs",
  "credit/carried.rs",
  "emergency.rs",
  "failover/calls.rs",
  "failover/data.rs",
  "failover/outage.rs",
  "failover/phones.rs",
  "failover/trunks.rs",
  "https/acme.rs",
  "https/certificate.rs",
  "https/mod.rs",
  "https/schedule.rs",
  "https/stored.rs",
  "location.rs",
  "managed/problem.rs",
  "notices/audio_store.rs",
  "notices/backup.rs",
  "notices/branches.rs",
  "notices/callbacks.rs",
  "notices/clock.rs",
  "notices/collisions.rs",
  "notices/copies.rs",
  "notices/credit.rs",
  "notices/deliveries.rs",
  "notices/dropped_calls.rs",
  "notices/emergency.rs",
  "notices/fraud.rs",
  "notices/https.rs",
  "notices/machine.rs",
  "notices/managed.rs",
  "notices/members.rs",
  "notices/namesakes.rs",
  "notices/outbound.rs",
  "notices/sip.rs",
  "notices/sound.rs",
  "notices/storage.rs",
  "notices/ties.rs",
  "notices/switches.rs",
  "notices/warnings.rs",
  "sounds/converting.rs",
  "stories/telling.rs",
  "stories/wording.rs",
  "switch/handwritten.rs",
];

/** Numbers the holes of a text: "{0} calls {1}". */
function numbered(text, hole) {
  let count = 0;
  return text.replace(hole, () => `{${count++}}`);
}

export function ofPages() {
  const files = readdirSync(`${NODE}console`, { recursive: true }).filter((name) =>
    name.endsWith(".js"),
  );
  const code = files.map((name) => readFileSync(`${NODE}console/${name}`, "utf8"));
  const found = code
    .join("\n")
    .replace(/^\s*\/\/.*$/gm, "")
    .matchAll(/\bt`((?:\\`|[^`])*)`/g);
  const keyOf = (text) =>
    numbered(text, /\$\{[^}]*\}/g)
      .replaceAll("\\`", "`")
      .replace(/\s+/g, " ");
  return new Set([...found].map(([, text]) => keyOf(text)));
}

export function ofNode() {
  const texts = SOURCES.flatMap((source) => {
    const code = readFileSync(`${NODE}src/${source}`, "utf8")
      .split("#[cfg(test)]")[0]
      .replace(/^\s*\/\/.*$/gm, "")
      // Neither the log nor commands for the switch reach the console.
      .replace(/tracing::\w+!\([^;]*\);|\bask\(.*|"(sofia|hash|hash_dump|lua|uuid_kill) .*"/g, "")
      .replaceAll(`'"'`, "");
    return [...code.matchAll(/"((?:\\[^]|[^"\\])*)"/g)].map(([, text]) => {
      const plain = text.replace(/\\\n\s*/g, "").replaceAll('\\"', '"');
      const holes = numbered(plain.replaceAll("{{", "\0"), /\{[\w:.?]*\}/g);
      return holes.replaceAll("\0", "{").replace(/(?<!\{\d)\}\}/g, "}");
    });
  });
  return new Set(texts.filter((text) => /[a-z]{2}/.test(text) && /\S \S/.test(text)));
}
