// Stacked columns. A table beside it has the same figures for screen readers.
import { html } from "../ui.js";

/**
 * Each series has a name and a tone, and each column a value for each series.
 * @param {{ label: string, series: [string, string][],
 *   columns: { name: string, values: number[] }[] }} properties
 */
export function Chart({ label, series, columns }) {
  const sum = (/** @type {number[]} */ values) => values.reduce((all, one) => all + one, 0);
  const highest = Math.max(1, ...columns.map(({ values }) => sum(values)));
  /** @param {number} value @param {number} place */
  const part = (value, place) => html`
    <rect class="tone-${series[place][1]}" width="1" height=${value} />`;
  /** @param {{ name: string, values: number[] }} column */
  const stack = ({ name, values }) => html`
    <div key=${name} title=${series.map(([text], place) => `${text}: ${values[place]}`).join(", ")}>
      <svg viewBox="0 0 1 ${highest}" preserveAspectRatio="none">
        ${values.map(
          (value, place) => html`
          <g transform="translate(0 ${highest - sum(values.slice(0, place + 1))})">
            ${part(value, place)}
          </g>`,
        )}
      </svg>
      <b>${sum(values) || ""}</b><small>${name}</small>
    </div>`;
  return html`
    <div class="chart" role="img" aria-label=${label} tabindex="0">
      <div class="stacks">${columns.map(stack)}</div>
      <figcaption>
        ${series.map(
          ([text, tone]) => html`<span class="tone-${tone}"><span class="dot" />${text}</span>`,
        )}
      </figcaption>
    </div>`;
}
