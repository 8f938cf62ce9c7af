// Finds the texts that need a translation: those of the pages, and those that the node sends them.
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const NODE = fileURLToPath(new URL("../../node/", import.meta.url));

/** The node's files whose sentences the console shows. */
const SOURCES = [
  "../callflow/src/holidays.rs",
  "../callflow/src/policy/denial.rs",
  "../fax/src/omissions.rs",
  "../fax/src/rendering.rs",
  "../rates/src/import/amounts.rs",
  "../rates/src/import/dates.rs",
  "../rates/src/import/list.rs",
  "../rates/src/import/merging.rs",
  "../rates/src/import/prefixes.rs",
  "../rates/src/import/preview.rs",
  "../rates/src/import/rows.rs",
  "../sheet/src/importer.rs",
  "../sheet/src/text.rs",
  "../sheet/src/workbook.rs",
  "api/calls/dry_run/caller.rs",
  "api/calls/dry_run/refusal.rs",
  "api/calls/dry_run/report.rs",
  "api/console/trunk_test.rs",
  "api/crossbar/tasks/columns.rs",
  "api/crossbar/tasks/people.rs",
  "api/crossbar/tasks/sheet.rs",
  "api/data/erasure_status.rs",
  "base/pem.rs",
  "base/rejection.rs",
  "control/switch/handwritten.rs",
  "pbx/accounts/blocking.rs",
  "pbx/accounts/caller_ids.rs",
  "pbx/accounts/customers.rs",
  "pbx/accounts/effects.rs",
  "pbx/accounts/enrollment.rs",
  "pbx/accounts/links.rs",
  "pbx/accounts/operators.rs",
  "pbx/accounts/passwords.rs",
  "pbx/accounts/people/list.rs",
  "pbx/accounts/people/saving.rs",
  "pbx/accounts/ratedecks.rs",
  "pbx/accounts/recurrence.rs",
  "pbx/accounts/validation.rs",
  "pbx/accounts/zones.rs",
  "pbx/carriers/state.rs",
  "pbx/emergency_numbers.rs",
  "pbx/location.rs",
  "pbx/media/converting.rs",
  "pbx/timelines/telling.rs",
  "pbx/timelines/wording.rs",
  "services/backup/target/mod.rs",
  "services/backup_schedule/jobs.rs",
  "services/backup_schedule/setup.rs",
  "services/backup_schedule/status.rs",
  "services/credit/carried.rs",
  "services/https/acme.rs",
  "services/https/certificate.rs",
  "services/https/mod.rs",
  "services/https/schedule.rs",
  "services/https/stored.rs",
  "services/managed/pair.rs",
  "services/managed/problem.rs",
  "services/notices/audio_store.rs",
  "services/notices/backup.rs",
  "services/notices/branches.rs",
  "services/notices/callbacks.rs",
  "services/notices/callers.rs",
  "services/notices/clock.rs",
  "services/notices/collisions.rs",
  "services/notices/copies.rs",
  "services/notices/credit.rs",
  "services/notices/deliveries.rs",
  "services/notices/dropped_calls.rs",
  "services/notices/emergency.rs",
  "services/notices/fraud.rs",
  "services/notices/https.rs",
  "services/notices/machine.rs",
  "services/notices/managed.rs",
  "services/notices/members.rs",
  "services/notices/namesakes.rs",
  "services/notices/outages.rs",
  "services/notices/outbound.rs",
  "services/notices/scripts.rs",
  "services/notices/sip.rs",
  "services/notices/sound.rs",
  "services/notices/storage.rs",
  "services/notices/switches.rs",
  "services/notices/ties.rs",
  "services/notices/unalerted.rs",
  "services/notices/warnings.rs",
  "services/notices/web_certificates.rs",
  "services/what_if/calls.rs",
  "services/what_if/data.rs",
  "services/what_if/outage.rs",
  "services/what_if/phones.rs",
  "services/what_if/trunks.rs",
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
      .split(/#\[cfg\((?:all\()?test\b/)[0]
      .replace(/^\s*\/\/.*$/gm, "")
      // Neither the log nor commands for the switch reach the console.
      .replace(/tracing::\w+!\([^;]*\);|\bask\(.*/g, "")
      .replace(/"(sofia|global_getvar|hash|hash_dump|lua|uuid_kill) .*"/g, "")
      .replaceAll(`'"'`, "");
    return [...code.matchAll(/"((?:\\[^]|[^"\\])*)"/g)].map(([, text]) => {
      const plain = text.replace(/\\\n\s*/g, "").replaceAll('\\"', '"');
      const holes = numbered(plain.replaceAll("{{", "\0"), /\{[\w:.?]*\}/g);
      return holes.replaceAll("\0", "{").replace(/(?<!\{\d)\}\}/g, "}");
    });
  });
  return new Set(texts.filter((text) => /[a-z]{2}/.test(text) && /\S \S/.test(text)));
}
