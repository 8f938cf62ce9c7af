// A list that people filter, sort and page through, and change in bulk.
import { formatNumber } from "../phone-numbers.js";
import { html, useState } from "../ui.js";
import { compare, t } from "../words.js";
import { BulkChange } from "./bulk.js";
import { usePaging } from "./paging.js";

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

/**
 * `items` come in their usual order, whose name is `order` unless it is by name.
 * @template {{ id: string }} T
 * @param {{ items: T[], kind: string, order?: string, rowOf: (item: T) => Row,
 *   draw: (item: T, row: any) => View, actions?: import("./bulk.js").Action[] }} properties
 */
export function Listing({ items, kind, order, rowOf, draw, actions = [] }) {
  const [view, setView] = useState({ text: "", state: "", sort: "" });
  /** @type {[Set<string> | undefined, (ids?: Set<string>) => void]} */
  const [selected, select] = /** @type {any} */ (useState(undefined));
  const all = items.map((item) => ({ item, row: rowOf(item) }));
  const states = [...new Set([...all.map(({ row }) => row.state), view.state])].filter(Boolean);
  const fits = filterFor(view.text);
  const found = all.filter(
    ({ row }) =>
      (!view.state || row.state === view.state) && fits(`${row.name} ${row.about ?? ""}`),
  );
  if (view.sort) {
    const [field, sign] = view.sort === "state" ? ["state", 1] : ["name", Number(view.sort)];
    const key = (/** @type {Doc} */ row) => row[field] || "";
    found.sort((one, other) => Number(sign) * compare(key(one.row), key(other.row)));
  }
  const { rows, pager, rewind } = usePaging(found);
  const changed = (/** @type {Changed} */ { target }) => {
    setView({ ...view, [target.name]: target.value });
    rewind();
  };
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
  const hasControls = items.length > PLAIN_ROWS || Boolean(selected) || found.length < all.length;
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
          <select name="state" aria-label=${t`Show only`} onChange=${changed}>
            <option value="">${t`Any status`}</option>
            ${states.map((state) => html`<option key=${state} value=${state}>${state}</option>`)}
          </select>`
        }
        <select name="sort" aria-label=${t`Sort by`} value=${view.sort} onChange=${changed}>
          ${order && html`<option value="">${order}</option>`}
          <option value=${order ? "1" : ""}>${t`Name, A to Z`}</option>
          <option value="-1">${t`Name, Z to A`}</option>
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
    ${pager}`;
}
