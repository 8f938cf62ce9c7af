// A table of what has happened, the latest first, a page at a time.
import { useAnswer } from "../store.js";
import { clock, day, fromGregorian } from "../times.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Waiting } from "./layers.js";
import { Table } from "./table.js";

/** How often the page is read again, in seconds. */
const INTERVAL_S = 3;

/**
 * The time comes before the columns of `rowOf`.
 * @param {{ path: string, label: string, headings: string[], rowOf: (entry: Doc) => View[],
 *   empty: string, figuresFrom?: number }} properties
 */
export function History({ path, label, headings, rowOf, empty, figuresFrom }) {
  const [start, setStart] = useState("");
  const query = start && `${path.includes("?") ? "&" : "?"}start_key=${encodeURIComponent(start)}`;
  const { data, answer, refusal } = useAnswer(path + query, INTERVAL_S);
  if (!data) return html`<${Waiting} refusal=${refusal} />`;
  const row = (/** @type {Doc} */ entry) => {
    const at = entry.created ? fromGregorian(entry.created) : entry.at_ms;
    return [`${day(at)}, ${clock(at)}`, ...rowOf(entry)];
  };
  const next = answer.next_start_key;
  const gaps = answer.unanswered && t`Some may be missing: a node does not answer.`;
  return html`
    <h2>${label}</h2>
    ${gaps && html`<p class="refused">${gaps}</p>`}
    ${
      data.length
        ? html`<${Table} label=${label} headings=${[t`When`, ...headings]} rows=${data.map(row)}
          figuresFrom=${figuresFrom} isWhole />`
        : html`<p class="empty">${empty}</p>`
    }
    <div class="buttons">
      ${start && html`<button onClick=${() => setStart("")}>${t`Show the latest`}</button>`}
      ${next && html`<button onClick=${() => setStart(next)}>${t`Show earlier ones`}</button>`}
    </div>`;
}
