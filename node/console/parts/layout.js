// Shows how a spreadsheet is read, and lets the user change that.
import { html } from "../ui.js";
import { stated, t, told } from "../words.js";
import { Table } from "./table.js";

/** How long the node may take for a file, with its upload, in seconds. */
export const IMPORT_S = 180;

export const SPREADSHEETS = ".csv,.txt,.tsv,.psv,.xlsx";

const UNUSED = "not used";

/** @typedef {{ sheets: string[], columns: Record<string, string> }} Choices */

/** @type {Choices} */
export const NO_CHOICES = { sheets: [], columns: {} };

/** @param {Partial<Choices>} choices */
export const queryOf = ({ sheets, columns }) => ({
  sheets: JSON.stringify(sheets),
  columns: JSON.stringify(columns),
});

/**
 * A paragraph for each question. They name the command's flags, for which `labels` has the fields.
 * @param {string} problem @param {Record<string, string>} labels
 */
export function withLabels(problem, labels = {}) {
  /** @type {Record<string, string>} */
  const all = { column: t`Read as`, sheet: t`Read this sheet`, ...labels };
  const labeled = (/** @type {string} */ line) =>
    stated(line).replace(/--([\w-]+)/g, (flag, name) => t`“${all[name] ?? flag}”`);
  return problem.split("\n").map((line) => html`<p>${labeled(line)}</p>`);
}

/** @param {{ layout: Doc, choices: Choices, choose: (choices: Choices) => void }} properties */
export function Layout({ layout: { sheets, meanings, problem }, choices, choose }) {
  const isRead = (/** @type {Doc} */ { name, state }) =>
    choices.sheets.length > 0 ? choices.sheets.includes(name) : state === "read";
  const toggle = (/** @type {Doc} */ sheet) => {
    const chosen = sheets.filter((/** @type {Doc} */ one) => isRead(one) !== (one === sheet));
    choose({ ...choices, sheets: chosen.map((/** @type {Doc} */ { name }) => name) });
  };
  /** @param {Doc} sheet @param {Doc} column */
  const row = (sheet, { letter, heading, meaning, example }) => {
    const changed = (/** @type {{ target: HTMLSelectElement }} */ { target }) => {
      const columns = { ...choices.columns, [`${sheet.name}!${letter}`]: target.value };
      choose({ ...choices, columns });
    };
    const option = (/** @type {string} */ one) =>
      html`<option value=${one} selected=${one === meaning}>${stated(one)}</option>`;
    const label = t`Read ${heading || letter} as`;
    return [
      heading || letter,
      example,
      html`<select aria-label=${label} onChange=${changed}>${meanings.map(option)}</select>`,
    ];
  };
  // A select cannot confirm what it already shows.
  const confirm = () => {
    const columns = { ...choices.columns };
    for (const sheet of sheets.filter(isRead))
      for (const { letter, meaning, example } of sheet.columns)
        if (meaning === UNUSED && example) columns[`${sheet.name}!${letter}`] = UNUSED;
    choose({ ...choices, columns });
  };
  const sections = sheets.map(
    (/** @type {Doc} */ sheet) => html`
    <section key=${sheet.name}>
      ${
        sheets.length > 1 &&
        html`
        <h3>${sheet.name} (${told(sheet.state)})</h3>
        <label class="field box">
          ${t`Read this sheet`}
          <input type="checkbox" checked=${isRead(sheet)} onChange=${() => toggle(sheet)} />
        </label>`
      }
      ${
        sheet.columns.length > 0 &&
        (isRead(sheet) || sheets.length === 1) &&
        html`<${Table} label=${t`Columns`} headings=${[t`Column`, t`Example`, t`Read as`]}
          rows=${sheet.columns.map((/** @type {Doc} */ column) => row(sheet, column))} />`
      }
    </section>`,
  );
  const button = html`<button onClick=${confirm}>${t`Ignore the unused columns`}</button>`;
  return html`
    ${sections}
    ${problem?.includes(`"${UNUSED}"`) && html`<div class="buttons">${button}</div>`}`;
}
