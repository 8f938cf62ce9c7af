// Queue calls by hour, day, queue and agent.
import { useDocuments } from "../documents.js";
import { download } from "../download.js";
import { percent, time } from "../parts/board.js";
import { Chart } from "../parts/chart.js";
import { Refused, useAction } from "../parts/form.js";
import { Gaps, Waiting } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { below } from "../session.js";
import { useAnswer } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/**
 * Each column's heading and cell, and whether agents have it: they only get answered calls.
 * @returns {[string, (row: Doc) => View, boolean?][]}
 */
const columns = (hasCallbacks = false) => [
  [t`Offered`, (row) => row.offered],
  [t`Answered`, (row) => row.answered, true],
  [t`Abandoned`, (row) => row.abandoned],
  [t`Overflowed`, (row) => row.overflowed],
  ...(hasCallbacks ? callbackColumns() : []),
  [t`Average wait`, (row) => time(row.average_wait_seconds), true],
  [t`Longest wait`, (row) => time(row.longest_wait_seconds)],
  [t`Talk time`, (row) => time(row.talk_seconds), true],
  [t`Average talk time`, (row) => time(row.average_talk_seconds), true],
  [t`Service level`, (row) => percent(row.service_level)],
];

/** @returns {ReturnType<typeof columns>} */
const callbackColumns = () => [
  [t`Callbacks requested`, (row) => row.callbacks_requested],
  [t`Callbacks completed`, (row) => row.callbacks_completed, true],
];

export function QueueReport() {
  const [filter, setFilter] = useState({});
  const query = String(new URLSearchParams(Object.entries(filter).filter(([, value]) => value)));
  const { data: report, answer, refusal } = useAnswer(below(`queues/report?partial=true&${query}`));
  const queues = useDocuments("queues") ?? [];
  const choose = (/** @type {{ target: HTMLInputElement }} */ { target }) =>
    setFilter({ ...filter, [target.name]: target.value });
  /** @param {string} name @param {string} label */
  const day = (name, label) => html`
    <label class="field">
      ${label}
      <input type="date" name=${name} value=${filter[name] ?? report?.[name]} onChange=${choose} />
    </label>`;
  return html`
    <div class="page">
      <header class="head">
        <div><h1>${t`Queue reports`}</h1><p>${t`The queue calls that have ended.`}</p></div>
      </header>
      <div class="period">
        ${day("from", t`First day`)}${day("to", t`Last day`)}
        <label class="field">
          ${t`Queue`}
          <select name="queue_id" onChange=${choose}>
            <option value="">${t`All queues`}</option>
            ${queues.map(({ id, name }) => html`<option value=${id}>${name}</option>`)}
          </select>
        </label>
      </div>
      ${answer?.unanswered?.length > 0 && html`<${Gaps} />`}
      ${
        report && !refusal
          ? html`<${Results} report=${report} query=${query} />`
          : html`<${Waiting} refusal=${refusal} />`
      }
    </div>`;
}

/** @param {{ report: Doc, query: string }} properties */
function Results({ report, query }) {
  const { total, hours, days } = report;
  if (!days.length) return html`<p class="empty">${t`No queue had a call in this period.`}</p>`;
  const series = [
    [t`Answered`, "good"],
    [t`Overflowed`, "warn"],
    [t`Abandoned`, "bad"],
    ...(total.callbacks_requested ? [[t`Callbacks requested`, ""]] : []),
  ];
  /** @param {string} name @param {Doc} [row] */
  const column = (name, row) => ({
    name,
    values: ["answered", "overflowed", "abandoned", "callbacks_requested"]
      .slice(0, series.length)
      .map((field) => row?.[field] ?? 0),
  });
  const allHours = Array.from({ length: 24 }, (_, hour) =>
    column(
      String(hour),
      hours.find((/** @type {Doc} */ row) => Number.parseInt(row.name, 10) === hour),
    ),
  );
  const allDays = days.map((/** @type {Doc} */ row) => column(row.name.slice(5), row));
  return html`
    <div class="figures">
      <div><b>${total.offered}</b>${t`offered`}</div>
      <div><b>${total.answered}</b>${t`answered`}</div>
      <div><b>${total.abandoned}</b>${t`abandoned`}</div>
      <div><b>${time(total.average_wait_seconds)}</b>${t`average wait`}</div>
      <div><b>${percent(total.service_level)}</b>${t`service level`}</div>
    </div>
    <${Section} by="queue" heading=${t`Queue`} rows=${report.queues} query=${query} />
    <${Section} by="agent" heading=${t`Agent`} rows=${report.agents} query=${query} />
    <${Section} by="hour" heading=${t`Hour`} rows=${hours} query=${query}>
      <${Chart} label=${t`Calls by hour`} series=${series} columns=${allHours} />
    </${Section}>
    ${
      days.length > 1 &&
      html`
      <${Section} by="day" heading=${t`Day`} rows=${days} query=${query}>
        <${Chart} label=${t`Calls by day`} series=${series} columns=${allDays} />
      </${Section}>`
    }`;
}

/** @param {{ by: string, heading: string, rows: Doc[], query: string, children?: View }} own */
function Section({ by, heading, rows, query, children }) {
  const { run, refusal } = useAction();
  const hasCallbacks = rows.some((row) => row.callbacks_requested || row.callbacks_completed);
  const shown = columns(hasCallbacks).filter(([, , isForAgents]) => by !== "agent" || isForAgents);
  const save = () =>
    download(`queues/report?accept=csv&by=${by}&${query}`, `queue-calls-by-${by}.csv`);
  return html`
    <header class="head">
      <h2>${heading}</h2>
      <button onClick=${() => run(save)} aria-label=${`CSV: ${heading}`}>CSV</button>
    </header>
    <${Refused} refusal=${refusal} />
    ${children}
    <${Table} label=${heading} headings=${[heading, ...shown.map(([text]) => text)]}
      rows=${rows.map((row) => [row.name, ...shown.map(([, cell]) => cell(row))])}
      figuresFrom=${1} />`;
}
