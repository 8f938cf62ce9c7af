// Applies one change to the selected rows of a list.
import { inBulk } from "../api.js";
import { html, useEffect, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { Confirm } from "./layers.js";

/** How many of the selected rows are named, and how many failures. */
const NAMED_MAX = 10;

/** @typedef {{ name: string, warning?: string, run: (id: string) => Promise<unknown> }} Action */

/**
 * Only the selected rows that the filter has found are changed.
 * @param {{ actions: Action[], found: { id: string, name: string }[], selected: Set<string>,
 *   select: (ids: Set<string>) => void }} properties
 */
export function BulkChange({ actions, found, selected, select }) {
  const [[place, setPlace], [isAsking, setAsking]] = [useState(0), useState(false)];
  const [[progress, setProgress], isStopped] = [useState(undefined), useRef(false)];
  useEffect(() => () => (isStopped.current = true), []);
  const [action, chosen] = [actions[place], found.filter(({ id }) => selected.has(id))];
  const apply = async () => {
    /** @type {string[]} */
    const failures = [];
    const left = new Set(chosen.map(({ id }) => id));
    const show = (/** @type {boolean} */ isRunning) =>
      setProgress({ done: chosen.length - left.size, count: chosen.length, failures, isRunning });
    isStopped.current = false;
    await inBulk(async () => {
      for (const { id, name } of chosen) {
        if (isStopped.current) break;
        show(true);
        await action.run(id).then(
          () => left.delete(id),
          (refusal) => failures.push(`${name}: ${refusal.message}`),
        );
      }
    });
    select(left);
    show(false);
  };
  const { done, count, failures = [], isRunning } = progress ?? {};
  const isAll = chosen.length === found.length;
  return html`
    <div class="controls card">
      <button onClick=${() => select(new Set(isAll ? [] : found.map(({ id }) => id)))}>
        ${isAll ? t`Select none` : t`Select all ${found.length}`}
      </button>
      <select aria-label=${t`Change`}
        onChange=${(/** @type {Changed} */ { target }) => setPlace(target.selectedIndex)}>
        ${actions.map(({ name }) => html`<option>${name}</option>`)}
      </select>
      ${
        isRunning
          ? html`<button onClick=${() => (isStopped.current = true)}>${t`Stop`}</button>`
          : html`<button class="main" disabled=${!chosen.length} onClick=${() => setAsking(true)}>
            ${t`Apply to ${chosen.length}`}</button>`
      }
      <span role="status">${progress && t`${done} of ${count} done`}</span>
    </div>
    ${
      failures.length > 0 &&
      html`
      <div class="refused" role="alert">
        <p>${t`Failed, and still selected: ${failures.length}`}</p>
        <ul class="bullets">
          ${failures.slice(0, NAMED_MAX).map((/** @type {string} */ one) => html`<li>${one}</li>`)}
        </ul>
      </div>`
    }
    ${
      isAsking &&
      html`
      <${Confirm} title=${action.name} button=${t`Apply`} close=${() => setAsking(false)}
        action=${async () => void apply()}>
        <p>${chosen
          .slice(0, NAMED_MAX)
          .map(({ name }) => name)
          .join(", ")}
          ${chosen.length > NAMED_MAX && ` ${t`and ${chosen.length - NAMED_MAX} more`}`}</p>
        <p>${action.warning}</p>
      </${Confirm}>`
    }`;
}
