// Scheduled backups: the latest result, the snapshots, and the schedule.
import { ask } from "../api.js";
import { ScheduleForm } from "../forms/backup.js";
import { WithCommands } from "../parts/copy.js";
import { Refused, useAction } from "../parts/form.js";
import { Confirm, Waiting } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { useAnswer } from "../store.js";
import { clock, date } from "../times.js";
import { html, useState } from "../ui.js";
import { locale, t, told } from "../words.js";

/**
 * @typedef {{ taken_at_ms: number, added_bytes: number, is_complete: boolean }} Snapshot
 * @typedef {Record<"documents" | "audio_files" | "audio_bytes" | "records", number>} Summary
 * @typedef {object} Status
 * @property {string | null} problem
 * @property {import("../forms/backup.js").Schedule | null} schedule
 * @property {{ at_ms: number, summary: Summary } | null} last
 * @property {"backup" | "verify" | null} job
 * @property {number | null} verified_at_ms
 * @property {Snapshot[]} snapshots
 */

/** The node gives a target 45 s to pass its test. */
const PATIENCE_S = 60;

/** @param {string} method @param {string} path @param {object} [data] */
const change = (method, path, data) => ask(method, `/v2/backup/${path}`, data, PATIENCE_S);

/** @param {number} ms */
const moment = (ms) => `${date(ms)}, ${clock(ms)}`;

/** @param {number} bytes */
function size(bytes) {
  const step = [1e6, 1e9].filter((limit) => bytes >= limit).length;
  const figure = (bytes / 1000 ** (step + 1)).toLocaleString(locale, { maximumFractionDigits: 1 });
  return `${figure} ${["kB", "MB", "GB"][step]}`;
}

export function Backups() {
  const { data, refusal } = useAnswer("/v2/backup/status", 2);
  const [isAsking, setAsking] = useState(false);
  if (!data) return html`<${Waiting} refusal=${refusal} />`;
  const { schedule, snapshots } = /** @type {Status} */ (data);
  const turnOff = html`
    <button type="button" class="danger" onClick=${() => setAsking(true)}>${t`Turn off`}</button>`;
  return html`
    <div class="page narrow">
      <header class="head">
        <div>
          <h1>${t`Backups`}</h1>
          <p>${t`Encrypted copies of all settings, audio, faxes, call records and balances.`}</p>
        </div>
      </header>
      <${Result} status=${data} />
      <section class="card fields">
        <h2>${t`Backup schedule`}</h2>
        <${ScheduleForm} schedule=${schedule} beside=${schedule && turnOff}
          save=${(/** @type {object} */ setup) => change("PUT", "schedule", setup)} />
      </section>
      ${snapshots.length > 0 && html`<${Snapshots} snapshots=${snapshots} />`}
      ${
        isAsking &&
        html`
        <${Confirm} title=${t`Turn backups off?`} button=${t`Turn off`}
          action=${() => change("DELETE", "schedule")} close=${() => setAsking(false)}>
          <p>${t`The snapshots stay. Keep the recovery key for as long as you keep them.`}</p>
        </${Confirm}>`
      }
    </div>`;
}

/** @param {{ status: Status }} properties */
function Result({ status: { problem, schedule, last, job, verified_at_ms } }) {
  const { run, refusal } = useAction();
  /** @param {string} path @param {string} text */
  const button = (path, text) => html`
    <button disabled=${Boolean(job)} onClick=${() => run(() => change("POST", path))}>
      ${text}
    </button>`;
  const facts = [
    last && contents(last.summary),
    verified_at_ms && t`Last verified: ${moment(verified_at_ms)}`,
    schedule && t`Next backup: ${moment(schedule.next_at_ms)}`,
  ];
  return html`
    <section class=${`card fields tone-${problem ? "bad" : last ? "good" : "warn"}`}>
      <div role="status">
        <p class="connection">
          <span class="dot" />${last ? t`Last backup: ${moment(last.at_ms)}` : t`No backup yet`}
        </p>
        ${facts.filter(Boolean).map((fact) => html`<p class="hint">${fact}</p>`)}
      </div>
      ${problem && html`<p class="refused"><${WithCommands} text=${told(problem)} /></p>`}
      ${
        schedule &&
        html`
        <div class="buttons">
          ${button("run", job === "backup" ? t`Backing up…` : t`Back up now`)}
          ${button("verify", job === "verify" ? t`Verifying…` : t`Verify`)}
        </div>`
      }
      <${Refused} refusal=${refusal} />
    </section>`;
}

/** @param {Summary} summary */
const contents = ({ documents, records, audio_files, audio_bytes }) =>
  t`Documents: ${documents} · Call records: ${records} ·
    Audio files and faxes: ${audio_files} (${size(audio_bytes)})`;

/** @param {{ snapshots: Snapshot[] }} properties */
function Snapshots({ snapshots }) {
  const rows = snapshots.map(({ taken_at_ms, added_bytes, is_complete }) => [
    moment(taken_at_ms),
    is_complete ? t`Complete` : t`Incomplete`,
    size(added_bytes),
  ]);
  const restore = t`To restore the latest one, run \`fipple restore TARGET --recovery-key FILE\`.`;
  return html`
    <section class="card fields">
      <h2>${t`Latest snapshots`}</h2>
      <${Table} label=${t`Latest snapshots`} rows=${rows} figuresFrom=${2}
        headings=${[t`Taken`, t`Contents`, t`New data`]} />
      <p class="hint"><${WithCommands} text=${restore} /></p>
    </section>`;
}
