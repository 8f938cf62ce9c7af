// A list that people filter, sort and page through, and change in bulk.
import { formatNumber } from "../phone-numbers.js";
import { html, useEffect, useState } from "../ui.js";
import { compare, t } from "../words.js";
import { BulkChange } from "./bulk.js";
import { Waiting } from "./layers.js";
import { Pager, pageWithin, rowsOn } from "./paging.js";
import { useSearched } from "./searched.js";

/** A list with so few rows is read at a glance, and has no controls. */
const PLAIN_ROWS = 5;

/**
 * @typedef {object} Row
 * @property {string} name
 * @property {string} [about] Further text that the filter looks at.
 * @property {string | false} [state] People can show only the rows with one state.
 * @property {string} [tone]
 */

/** In lower case, without accents. Müller, Mueller and Muller are the same. @param {string} text */
export const plain = (text) =>
  text
    .normalize("NFD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .replace(/([aou])e/g, "$1");

/**
 * What is looked for. A national number is the end of an international one.
 * @param {string} typed
 */
export const wordsIn = (typed) =>
  /^[0(][\d ()/-]{5,}$/.test(typed)
    ? [typed.replace(/^\(?0+|\D/g, "")]
    : plain(typed).split(" ").filter(Boolean);

/** @param {string} text */
const unpunctuated = (text) => text.replace(/[ ()./-]/g, "");

/** Whether a text has all typed words, or the typed number in any form. @param {string} typed */
export function filterFor(typed) {
  const words = wordsIn(typed);
  const digits = /^\+?\d{3,}$/.exec(unpunctuated(typed))?.[0];
  const number = unpunctuated(formatNumber(digits));
  return (/** @type {string} */ text) =>
    words.every((word) => plain(text).includes(word)) ||
    Boolean(number && unpunctuated(`${text},${formatNumber(text)}`).includes(number));
}

/** @typedef {{ text: string, state: string, sort: string, page: number }} Shown */

/**
 * What the browser can do with the rows that it has.
 * @template {{ row: Row }} T @param {T[]} all @param {Shown} view
 */
function sifted(all, { text, state, sort }) {
  const fits = filterFor(text);
  const found = all.filter(
    ({ row }) =>
      (!state || row.state === state) && (!text || fits(`${row.name} ${row.about ?? ""}`)),
  );
  const [field, sign] = sort === "state" ? ["state", 1] : ["name", sort === "name" ? 1 : -1];
  const key = (/** @type {Doc} */ row) => row[field] || "";
  return sort ? found.sort((one, other) => sign * compare(key(one.row), key(other.row))) : found;
}

/**
 * The list is `items`, or else a `source` on the node. It comes in its usual order, whose name is
 * `order` unless it is by name.
 * @template {{ id: string }} T
 * @param {{ items?: T[], source?: import("./searched.js").Source, kind: string, order?: string,
 *   empty?: string, rowOf: (item: T) => Row, draw: (item: T, row: any) => View,
 *   actions?: import("./bulk.js").Action[] }} properties
 */
export function Listing({ items: given, source, kind, order, empty, rowOf, draw, actions = [] }) {
  const [view, setView] = useState({ text: "", state: "", sort: "", page: 0 });
  /** @type {[Set<string> | undefined, (ids?: Set<string>) => void]} */
  const [selected, select] = /** @type {any} */ (useState(undefined));
  // Only the browser knows a row's status, so it needs all rows to offer each one.
  const [wantsStates, setWantsStates] = useState(false);
  const needsAll = Boolean(wantsStates || selected || view.state) || view.sort === "state";
  const sort = view.sort === "state" ? "" : view.sort;
  const { isWhole, total, refusal, ...read } = useSearched(source, { ...view, sort, needsAll });
  const items = given ?? read.rows;
  const all = (items ?? []).map((item) => ({ item, row: rowOf(item) }));
  const left = isWhole ? view : { ...view, text: "", sort: sort ? "" : view.sort };
  const found = sifted(all, left);
  const isOnePage = !isWhole && !needsAll;
  const count = isOnePage ? total : found.length;
  const page = pageWithin(view.page, count);
  const turn = (/** @type {number} */ next) => setView({ ...view, page: next });
  useEffect(() => void (page < view.page && turn(page)), [page, view.page]);
  if (!items) return html`<${Waiting} refusal=${refusal} />`;
  if (isWhole && !items.length && empty) return html`<p class="empty">${empty}</p>`;
  const rows = isOnePage ? found : rowsOn(found, page);
  const states = [...new Set([...all.map(({ row }) => row.state), view.state])].filter(Boolean);
  const changed = (/** @type {Changed} */ { target }) =>
    setView({ ...view, [target.name]: target.value, page: 0 });
  const toggle = (/** @type {string} */ id) => {
    const next = new Set(selected);
    select(next.delete(id) ? next : next.add(id));
  };
  const line = (/** @type {(typeof all)[0]} */ { item, row }) => html`
    <li key=${item.id} class="tone-${row.tone}">
      ${
        selected &&
        html`<input type="checkbox" aria-label=${t`Select ${row.name}`}
        checked=${selected.has(item.id)} onChange=${() => toggle(item.id)} />`
      }
      ${draw(item, row)}
    </li>`;
  const hasControls =
    !isWhole || items.length > PLAIN_ROWS || Boolean(selected) || found.length < all.length;
  return html`
    ${
      hasControls &&
      html`
      <div class="controls">
        <input type="search" name="text" placeholder=${t`Filter`} aria-label=${t`Filter`}
          onInput=${changed} />
        ${
          states.length > 0 &&
          html`
          <select name="state" aria-label=${t`Show only`} onChange=${changed}
            onFocus=${() => setWantsStates(true)}>
            <option value="">${t`Any status`}</option>
            ${states.map((state) => html`<option key=${state} value=${state}>${state}</option>`)}
          </select>`
        }
        <select name="sort" aria-label=${t`Sort by`} value=${view.sort} onChange=${changed}>
          ${order && html`<option value="">${order}</option>`}
          <option value=${order ? "name" : ""}>${t`Name, A to Z`}</option>
          <option value="-name">${t`Name, Z to A`}</option>
          ${states.length > 0 && html`<option value="state">${t`Status`}</option>`}
        </select>
        ${
          actions.length > 0 &&
          html`
          <button aria-pressed=${Boolean(selected)}
            onClick=${() => select(selected ? undefined : new Set())}>${t`Bulk edit`}</button>`
        }
      </div>`
    }
    ${
      selected &&
      html`
      <${BulkChange} actions=${actions} selected=${selected} select=${select}
        found=${found.map(({ item, row }) => ({ id: item.id, name: row.name }))} />`
    }
    ${
      rows.length > 0
        ? html`<ul class="rows ${kind} ${selected ? "selecting" : ""}">${rows.map(line)}</ul>`
        : html`<p class="empty">${t`Nothing matches this filter.`}</p>`
    }
    <${Pager} page=${page} count=${count} turn=${turn} />`;
}
