// Finds the texts that need a translation: those of the pages, and those that the node sends them.
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const NODE = fileURLToPath(new URL("../../node/", import.meta.url));

/** The node's files whose sentences the console shows. */
const SOURCES = [
  "callflow/src/holidays.rs",
  "callflow/src/policy/denial.rs",
  "fax/src/omissions.rs",
  "fax/src/rendering.rs",
  "rates/src/import/amounts.rs",
  "rates/src/import/dates.rs",
  "rates/src/import/list.rs",
  "rates/src/import/merging.rs",
  "rates/src/import/prefixes.rs",
  "rates/src/import/preview.rs",
  "rates/src/import/rows.rs",
  "sheet/src/importer.rs",
  "sheet/src/text.rs",
  "sheet/src/workbook.rs",
  "layers/api/src/calls/dry_run/caller.rs",
  "layers/api/src/calls/dry_run/refusal.rs",
  "layers/api/src/calls/dry_run/report.rs",
  "layers/api/src/console/trunk_test.rs",
  "layers/api/src/crossbar/tasks/columns.rs",
  "layers/api/src/crossbar/tasks/people.rs",
  "layers/api/src/crossbar/tasks/sheet.rs",
  "layers/api/src/data/erasure_status.rs",
  "layers/base/src/pem.rs",
  "layers/base/src/rejection.rs",
  "layers/control/src/switch/handwritten.rs",
  "layers/pbx/src/accounts/blocking.rs",
  "layers/pbx/src/accounts/caller_ids.rs",
  "layers/pbx/src/accounts/customers.rs",
  "layers/pbx/src/accounts/effects.rs",
  "layers/pbx/src/accounts/enrollment.rs",
  "layers/pbx/src/accounts/links.rs",
  "layers/pbx/src/accounts/operators.rs",
  "layers/pbx/src/accounts/passwords.rs",
  "layers/pbx/src/accounts/people/list.rs",
  "layers/pbx/src/accounts/people/saving.rs",
  "layers/pbx/src/accounts/ratedecks.rs",
  "layers/pbx/src/accounts/recurrence.rs",
  "layers/pbx/src/accounts/validation.rs",
  "layers/pbx/src/accounts/zones.rs",
  "layers/pbx/src/carriers/state.rs",
  "layers/pbx/src/emergency_numbers.rs",
  "layers/pbx/src/location.rs",
  "layers/pbx/src/media/converting.rs",
  "layers/pbx/src/timelines/telling.rs",
  "layers/pbx/src/timelines/wording.rs",
  "layers/services/src/backup/target/mod.rs",
  "layers/services/src/backup_schedule/health.rs",
  "layers/services/src/backup_schedule/jobs.rs",
  "layers/services/src/backup_schedule/setup.rs",
  "layers/services/src/backup_schedule/status.rs",
  "layers/services/src/copies/health.rs",
  "layers/services/src/credit/carried.rs",
  "layers/services/src/credit/health.rs",
  "layers/services/src/https/acme.rs",
  "layers/services/src/https/certificate.rs",
  "layers/services/src/https/health.rs",
  "layers/services/src/https/mod.rs",
  "layers/services/src/https/schedule.rs",
  "layers/services/src/https/stored.rs",
  "layers/services/src/https/switches.rs",
  "layers/services/src/managed/health.rs",
  "layers/services/src/managed/pair.rs",
  "layers/services/src/managed/problem.rs",
  "layers/services/src/notices/audio_store.rs",
  "layers/services/src/notices/branches.rs",
  "layers/services/src/notices/callbacks.rs",
  "layers/services/src/notices/callers.rs",
  "layers/services/src/notices/clock.rs",
  "layers/services/src/notices/collisions.rs",
  "layers/services/src/notices/deliveries.rs",
  "layers/services/src/notices/dropped_calls.rs",
  "layers/services/src/notices/emergency.rs",
  "layers/services/src/notices/fraud.rs",
  "layers/services/src/notices/machine.rs",
  "layers/services/src/notices/members.rs",
  "layers/services/src/notices/namesakes.rs",
  "layers/services/src/notices/outages.rs",
  "layers/services/src/notices/outbound.rs",
  "layers/services/src/notices/scripts.rs",
  "layers/services/src/notices/sip.rs",
  "layers/services/src/notices/sound.rs",
  "layers/services/src/notices/storage.rs",
  "layers/services/src/notices/switches.rs",
  "layers/services/src/notices/ties.rs",
  "layers/services/src/notices/unalerted.rs",
  "layers/services/src/notices/warnings.rs",
  "layers/services/src/sms/health.rs",
  "layers/services/src/what_if/calls.rs",
  "layers/services/src/what_if/data.rs",
  "layers/services/src/what_if/outage.rs",
  "layers/services/src/what_if/phones.rs",
  "layers/services/src/what_if/trunks.rs",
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
    const code = readFileSync(`${NODE}${source}`, "utf8")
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
