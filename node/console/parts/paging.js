// Shows a long list a page at a time.
import { html, useState } from "../ui.js";
import { locale, t } from "../words.js";

export const PAGE_ROWS = 50;

/** The page that is shown, since a list can shrink. @param {number} page @param {number} count */
export const pageWithin = (page, count) =>
  Math.max(0, Math.min(page, Math.ceil(count / PAGE_ROWS) - 1));

/** @param {{ page: number, count: number, turn: (page: number) => void }} properties */
export function Pager({ page, count, turn }) {
  const end = Math.min(count, (page + 1) * PAGE_ROWS);
  const [from, to, all] = [page * PAGE_ROWS + 1, end, count].map((number) =>
    number.toLocaleString(locale),
  );
  return (
    count > PAGE_ROWS &&
    html`
      <div class="buttons pager">
        <span role="status">${t`${from}–${to} of ${all}`}</span>
        <button type="button" disabled=${page === 0} onClick=${() => turn(page - 1)}>
          ${t`Previous`}
        </button>
        <button type="button" disabled=${end === count} onClick=${() => turn(page + 1)}>
          ${t`Next`}
        </button>
      </div>`
  );
}

/** @template T @param {T[]} all @param {number} page */
export const rowsOn = (all, page) => all.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS);

/**
 * The rows of the current page, and the buttons for the others.
 * @template T @param {T[]} all @returns {{ rows: T[], pager: View }}
 */
export function usePaging(all) {
  const [wanted, turn] = useState(0);
  const page = pageWithin(wanted, all.length);
  const pager = html`<${Pager} page=${page} count=${all.length} turn=${turn} />`;
  return { rows: rowsOn(all, page), pager };
}
