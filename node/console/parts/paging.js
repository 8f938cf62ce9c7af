// Shows a long list a page at a time.
import { html, useState } from "../ui.js";
import { locale, t } from "../words.js";

const PAGE_ROWS = 50;

/**
 * The rows of the current page, and the buttons for the others.
 * @template T @param {T[]} all @returns {{ rows: T[], pager: View, rewind: () => void }}
 */
export function usePaging(all) {
  const [wanted, setPage] = useState(0);
  const last = Math.max(0, Math.ceil(all.length / PAGE_ROWS) - 1);
  const page = Math.min(wanted, last);
  const rows = all.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS);
  const [from, to, count] = [page * PAGE_ROWS + 1, page * PAGE_ROWS + rows.length, all.length].map(
    (number) => number.toLocaleString(locale),
  );
  const pager =
    last > 0 &&
    html`
      <div class="buttons pager">
        <span role="status">${t`${from}–${to} of ${count}`}</span>
        <button type="button" disabled=${page === 0} onClick=${() => setPage(page - 1)}>
          ${t`Previous`}
        </button>
        <button type="button" disabled=${page === last} onClick=${() => setPage(page + 1)}>
          ${t`Next`}
        </button>
      </div>`;
  return { rows, pager, rewind: () => setPage(0) };
}
