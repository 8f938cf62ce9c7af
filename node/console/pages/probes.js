// How well the paths work: a bar for each of 90 days, and what the test calls have found.
import { ProbeForm } from "../forms/probe.js";
import { useDocuments } from "../documents.js";
import { History } from "../parts/history.js";
import { Icon } from "../parts/icon.js";
import { Panel, Waiting } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { formatNumber } from "../phone-numbers.js";
import { account, below, isOperator } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { clock, toGregorian } from "../times.js";
import { html, useState } from "../ui.js";
import { locale, stated, t } from "../words.js";

const DAYS = 90;
const DAY_MS = 86_400_000;

/** Below this share of good calls, a day is bad. */
const BAD_SHARE = 0.95;

/** @param {number | null | undefined} number @param {string} unit */
const figure = (number, unit) =>
  typeof number === "number" ? `${number.toLocaleString(locale)}\u00a0${unit}` : "–";

/** The node's days are those of UTC. @param {number} ms */
const dayName = (ms) =>
  new Date(ms).toLocaleDateString(locale, { dateStyle: "medium", timeZone: "UTC" });

/** @param {Doc} probe */
const urlOf = ({ account_id, id }) =>
  account_id ? `/v2/accounts/${account_id}/probes/${id}` : `/v2/probes/${id}`;

/** @param {Doc} path @returns {[string, string]} A tone and a text. */
const stateOf = ({ state, last }) =>
  ({
    up: last?.verdict === "failed" ? ["warn", t`One call has failed`] : ["good", t`Up`],
    down: ["bad", t`Down`],
    paused: ["", t`Paused`],
  })[state] ?? ["", last ? t`Not tried` : t`No call yet`];

/** @param {Doc} call */
const findingOf = ({ reason, delay_ms }) => (reason ? stated(reason) : figure(delay_ms, "ms"));

/** @param {{ days: Doc[], choose?: (ms: number) => void }} properties */
function Bars({ days, choose }) {
  const today = Math.floor(Date.now() / DAY_MS) * DAY_MS;
  const bar = (/** @type {unknown} */ _, /** @type {number} */ place) => {
    const start = today - (DAYS - 1 - place) * DAY_MS;
    const { calls, good_calls } = days.find(({ start_ms }) => start_ms === start) ?? {};
    if (!calls) return html`<span title=${dayName(start)} />`;
    const share = good_calls / calls;
    const tone = share < BAD_SHARE ? "bad" : share < 1 ? "warn" : "good";
    const title = t`${dayName(start)}: ${good_calls} of ${calls} calls were good`;
    return html`<span class=${tone} title=${title} onClick=${() => choose?.(start)} />`;
  };
  const troubled = days.filter(({ calls, good_calls }) => good_calls < calls).length;
  return html`
    <span class="days" role="img" aria-label=${t`Days with failures: ${troubled}`}>
      ${Array.from({ length: DAYS }, bar)}
    </span>`;
}

/** @param {{ id?: string }} properties */
export function Probes({ id }) {
  const { data, answer, refusal } = useAnswer(isOperator() ? "/v2/probes" : below("probes"), 10);
  const carriers = useDocuments("resources") ?? [];
  if (!data) return html`<${Waiting} refusal=${refusal} />`;
  const rows = data.flatMap((/** @type {Doc} */ probe) =>
    probe.paths.map((/** @type {Doc} */ path) => {
      const carrier = carriers.find((one) => one.id === probe.through)?.name;
      const way = carrier ? t`${probe.to} through ${carrier}` : probe.to;
      const name = path.switches?.join(" ↔ ") ?? (probe.name || formatNumber(way));
      return { key: [probe.id, path.path].filter(Boolean).join("~"), name, probe, path };
    }),
  );
  const row = (/** @type {Doc} */ { key, name, path }) => html`
    <li key=${key} class="tone-${stateOf(path)[0]}">
      <a href="/probes/${key}" aria-current=${key === id}>
        <span class="who">
          <strong>${name}</strong>
          <small>${findingOf(path.last ?? {})}</small>
        </span>
        <span class="connection"><span class="dot" />${stateOf(path)[1]}</span>
        <strong>${figure(path.uptime_percent, "%")}</strong>
        <${Bars} days=${path.days} />
      </a>
    </li>`;
  const isProbed = (/** @type {Doc} */ carrier) =>
    data.some((/** @type {Doc} */ it) => it.account_id === account.id && it.through === carrier.id);
  const offers = carriers.filter((one) => one.gateways?.length && !isProbed(one));
  const offer = (/** @type {string} */ way, /** @type {string} */ text) =>
    html`<a class="button" href="/probes/new~${way}">${text}</a>`;
  const hasPairs = data.some((/** @type {Doc} */ it) => !it.account_id && it.to === "*");
  const chosen = rows.find((/** @type {Doc} */ { key }) => key === id);
  const uptime = figure(answer.uptime_percent, "%");
  const about =
    typeof answer.uptime_percent === "number"
      ? t`Over all paths, ${uptime} of the test calls in 90 days were good.`
      : t`Test calls check that audio gets through, and how well.`;
  return html`
    <div class=${id ? "split open" : "split"}>
      <div class="page">
        <header class="head">
          <div><h1>${t`Uptime`}</h1><p>${about}</p></div>
          <a class="button main" href="/probes/new">
            <${Icon} name="plus" size="16" />${t`Add a probe`}
          </a>
        </header>
        ${rows.length > 0 && html`<ul class="rows documents probes">${rows.map(row)}</ul>`}
        <div class="buttons">
          ${offers.map((one) => offer(one.id, t`Test ${one.name}`))}
          ${isOperator() && !hasPairs && offer("switches", t`Test each pair of switches`)}
        </div>
      </div>
      ${
        id &&
        html`
        <${Panel} key=${id} title=${chosen?.name ?? t`Add a probe`} back="/probes">
          <${chosen ? Details : Addition} ...${chosen ?? { id, carriers }} />
        </${Panel}>`
      }
    </div>`;
}

/** @param {{ id: string, carriers: Doc[] }} properties */
function Addition({ id, carriers }) {
  const [kind, through = ""] = id.split("~");
  if (kind !== "new") return html`<p class="refused">${t`This was deleted.`}</p>`;
  return through === "switches"
    ? html`<${ProbeForm} url="/v2/probes" probe=${{ every_minutes: 1 }} />`
    : html`<${ProbeForm} url=${below("probes")} carriers=${carriers}
        probe=${{ account_id: account.id, through, every_minutes: 30 }} />`;
}

/** @param {{ probe: Doc, path: Doc }} properties */
function Details({ probe, path }) {
  const [day, setDay] = useState(path.days.at(-1)?.start_ms);
  const [url, own] = [urlOf(probe), `path=${encodeURIComponent(path.path)}`];
  const times = `created_from=${toGregorian(day)}&created_to=${toGregorian(day + DAY_MS - 1)}`;
  const hours = useData(day && `${url}/hours?${own}&${times}`, 60) ?? [];
  const carriers = useData(probe.account_id && `/v2/accounts/${probe.account_id}/resources`);
  const isLoaded = carriers || !probe.account_id;
  const hour = (/** @type {Doc} */ one) => [
    clock(one.start_ms),
    `${one.good_calls}/${one.calls}`,
    figure(one.delay_ms, "ms"),
    figure(one.lost_percent, "%"),
  ];
  const call = (/** @type {Doc} */ one) => [
    one.reason ? stated(one.reason) : t`Good`,
    figure(one.delay_ms, "ms"),
  ];
  const option = (/** @type {Doc} */ { start_ms }) =>
    html`<option value=${start_ms} selected=${start_ms === day}>${dayName(start_ms)}</option>`;
  const chose = (/** @type {{ target: HTMLSelectElement }} */ { target }) =>
    setDay(Number(target.value));
  return html`
    <${Bars} days=${path.days} choose=${setDay} />
    ${
      day &&
      html`
      <label class="field">
        ${t`Day (UTC)`}<select onChange=${chose}>${path.days.toReversed().map(option)}</select>
      </label>
      <${Table} label=${t`By the hour`} rows=${hours.map(hour)} figuresFrom=${1}
        headings=${[t`Hour`, t`Good calls`, t`Delay`, t`Packet loss`]} />`
    }
    <details>
      <summary>${t`Settings`}</summary>
      ${isLoaded && html`<${ProbeForm} url=${url} probe=${probe} carriers=${carriers} />`}
    </details>
    <${History} path="${url}/results?${own}&page_size=10" label=${t`Test calls`} rowOf=${call}
      headings=${[t`Result`, t`Delay`]} figuresFrom=${2} empty=${t`No call yet`} />`;
}
