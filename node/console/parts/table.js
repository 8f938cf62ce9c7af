// A table that scrolls sideways on a narrow screen.
import { html } from "../ui.js";
import { usePaging } from "./paging.js";

/**
 * The columns from `figuresFrom` on are aligned to the right. A long one has pages, unless it
 * `isWhole`.
 * @param {{ label: string, headings: string[], rows: View[][], figuresFrom?: number,
 *   isWhole?: boolean }} properties
 */
export function Table({ label, headings, rows, figuresFrom = Infinity, isWhole }) {
  const page = usePaging(rows);
  const kind = (/** @type {number} */ place) => (place >= figuresFrom ? "figure" : undefined);
  const row = (/** @type {View[]} */ cells) =>
    html`<tr>${cells.map((cell, place) => html`<td class=${kind(place)}>${cell}</td>`)}</tr>`;
  return html`
    <div class="table" role="region" aria-label=${label} tabindex="0">
      <table>
        <thead>
          <tr>${headings.map((text, place) => html`<th class=${kind(place)}>${text}</th>`)}</tr>
        </thead>
        <tbody>${(isWhole ? rows : page.rows).map(row)}</tbody>
      </table>
    </div>
    ${!isWhole && page.pager}`;
}
