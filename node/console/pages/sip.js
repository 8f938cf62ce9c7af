// The SIP that managed switches have captured: recent dialogs, and the ladder of one call.
import { isDemo } from "../demo/mode.js";
import { download } from "../download.js";
import { Copy } from "../parts/copy.js";
import { Refused, useAction } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { useAnswer } from "../store.js";
import { clock, day } from "../times.js";
import { html, useRef, useState } from "../ui.js";
import { t } from "../words.js";

/**
 * @typedef {{ switch: string, reason: string }} Gap
 * @typedef {{ switch: string, call_id: string, peer: string }} Origin
 * @typedef {Origin & { at_ms: number, method: string, from: string, to: string,
 *   status: string }} SipDialog
 * @typedef {Origin & { at_us: number, is_sent: boolean, transport: string, summary: string,
 *   text: string }} SipMessage
 */

const PATH = "/v2/sip_traces";

const when = (/** @type {number} */ ms) => `${day(ms)}, ${clock(ms)}`;

/** @param {{ id?: string }} properties */
export function SipTraces({ id }) {
  return html`
    <div class="page">
      <header class="head">
        <div><h1>${t`SIP traces`}</h1>
          <p>${t`Kept for up to a day. Credentials, keys, DTMF and texts are masked.`}</p></div>
      </header>
      ${id ? html`<${Trace} key=${id} id=${id} />` : html`<${Dialogs} />`}
    </div>`;
}

/** @param {Gap} gap */
function warning({ switch: name, reason }) {
  if (isDemo) return html`<p class="hint">${t`Switch ${name} is emulated, and has no SIP.`}</p>`;
  const text =
    {
      not_managed: t`Switch ${name} captures no SIP: it was not started with “fipple up”.`,
      loses_via: t`SIP capture is off on switch ${name}: its FreeSWITCH would lose Via headers.`,
      off: t`SIP capture is off on switch ${name}.`,
    }[reason] ?? t`Switch ${name} does not answer, or needs an upgrade.`;
  return html`<p class="connection tone-warn"><span class="dot" />${text}</p>`;
}

function Dialogs() {
  const [filter, setFilter] = useState({ search: "", method: "INVITE" });
  /** @type {{ data?: { dialogs: SipDialog[], gaps: Gap[] }, refusal?: Error }} */
  const { data, refusal } = useAnswer(`${PATH}?${new URLSearchParams(filter)}`, 5);
  const changed = (/** @type {Changed} */ { target }) =>
    setFilter({ ...filter, [target.name]: target.value });
  const rows = data?.dialogs.map((one) => [
    html`<a class="link" href="/sip/${encodeURIComponent(one.call_id)}">${when(one.at_ms)}</a>`,
    `${one.method} ${one.from} → ${one.to}`,
    one.status,
    one.peer,
    one.switch,
  ]);
  const headings = [t`Time`, t`Request`, t`Status`, t`Address`, t`Switch`];
  const hint = t`Number, address or Call-ID`;
  const list = rows?.length
    ? html`<${Table} label=${t`SIP traces`} headings=${headings} rows=${rows} />`
    : html`<p class="empty">${t`Nothing matches this filter.`}</p>`;
  return html`
    <div class="controls">
      <input type="search" name="search" placeholder=${hint} aria-label=${hint}
        onInput=${changed} />
      <select name="method" aria-label=${t`Show only`} onChange=${changed}>
        <option value="INVITE">${t`Calls`}</option>
        <option value="REGISTER">${t`Registrations`}</option>
        <option value="">${t`All methods`}</option>
      </select>
    </div>
    ${data?.gaps.map(warning)}${data ? list : html`<${Waiting} refusal=${refusal} />`}`;
}

/** @param {{ id: string }} properties */
function Trace({ id }) {
  const [path, saving] = [`${PATH}/${encodeURIComponent(id)}`, useAction()];
  const [{ data: latest, refusal }, last] = [useAnswer(path, 5), useRef()];
  // A call that has just ended is unknown until its CDRs arrive.
  const data = (last.current = latest ?? last.current);
  if (!data) {
    return [404, 503].includes(refusal?.status ?? 0)
      ? html`<p class="empty">${t`No SIP trace was found for this call.`}</p><${Dialogs} />`
      : html`<${Waiting} refusal=${refusal} />`;
  }
  /** @type {{ messages: SipMessage[], omitted: number, gaps: Gap[] }} */
  const { messages, omitted, gaps } = data;
  const legs = new Map(messages.map((one) => [one.call_id, `${one.peer} · ${one.transport}`]));
  return html`
    ${gaps.map(warning)}
    <div class="card">
      <h2>${when(messages[0].at_us / 1000)}</h2>
      ${[...legs].map(([callId, peer]) => html`<p>${peer} <${Copy} text=${callId} /></p>`)}
      ${omitted > 0 && html`<p class="hint">${t`Messages left out: ${omitted}`}</p>`}
      <div class="buttons">
        <button onClick=${() => saving.run(() => download(`${path}/pcap`, `${id}.pcap`))}>
          ${t`Download pcap`}
        </button>
      </div>
      <${Refused} refusal=${saving.refusal} />
    </div>
    <${Ladder} messages=${messages} />`;
}

/** Each arrow opens its message. @param {{ messages: SipMessage[] }} properties */
function Ladder({ messages }) {
  const ends = (/** @type {SipMessage} */ one) =>
    one.is_sent ? [one.switch, one.peer] : [one.peer, one.switch];
  const columns = [...new Set(messages.flatMap(ends))];
  const share = (/** @type {number} */ count) => `${(100 * count) / columns.length}%`;
  const rung = (/** @type {SipMessage} */ one) => {
    const [from, to] = ends(one).map((end) => columns.indexOf(end));
    const style = {
      "margin-left": share(Math.min(from, to) + 0.5),
      width: share(Math.abs(from - to)),
    };
    const isFailure = /^(?!40[17])[4-6]/.test(one.summary);
    return html`
      <details key=${one.at_us + one.switch + one.summary}>
        <summary style=${{ "background-size": share(1) }}>
          <time>${((one.at_us - messages[0].at_us) / 1e6).toFixed(3)}</time>
          <span class="${from < to ? "right" : "left"} ${isFailure ? "failure" : ""}"
            style=${style}>${one.summary}</span>
          <small class="unseen">${ends(one).join(" → ")}</small>
        </summary>
        <pre>${one.text}</pre>
      </details>`;
  };
  return html`
    <div class="table">
      <div class="ladder" style=${{ "min-width": `${200 * columns.length}px` }}>
        <header>${columns.map((name) => html`<strong>${name}</strong>`)}</header>
        ${messages.map(rung)}
      </div>
    </div>`;
}
