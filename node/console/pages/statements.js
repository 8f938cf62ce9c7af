// What an account has been charged in one month, on a page that can be printed.
import { go } from "../address.js";
import { byName } from "../documents.js";
import { download } from "../download.js";
import { cents, money } from "../money.js";
import { Refused, useAction } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { account, below } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { date, fromGregorian, localTime, monthName } from "../times.js";
import { html, useState } from "../ui.js";
import { locale, t } from "../words.js";

/** How many months are offered. REST has the earlier ones. */
const MONTHS = 24;

/** The latest first, such as 2026-12. */
function months() {
  const [year, month] = localTime(Date.now()).split("-").map(Number);
  return Array.from({ length: MONTHS }, (_, ago) =>
    new Date(Date.UTC(year, month - 1 - ago)).toISOString().slice(0, 7),
  );
}

/** @param {{ id?: string }} properties The account, if it is a customer. */
export function Statements({ id = account?.id }) {
  const [[month, setMonth], saving] = [useState(months()[0]), useAction()];
  /** @type {Doc[]} */
  const customers = useData(below("children?paginate=false"))?.toSorted(byName) ?? [];
  const path = `/v2/accounts/${id}/statements/${month}`;
  const { data: statement, refusal } = useAnswer(path);
  const save = () => download(`${path}?accept=csv`, `${statement.account} ${month}.csv`);
  const isReady = statement && !refusal;
  return html`
    <div class="page">
      <header class="head unprinted">
        <div><h1>${t`Statements`}</h1></div>
        <button disabled=${!isReady} onClick=${() => saving.run(save)}>${t`Export CSV`}</button>
        <button disabled=${!isReady} onClick=${() => print()}>${t`Print`}</button>
      </header>
      <${Refused} refusal=${saving.refusal} />
      <div class="period unprinted">
        ${
          customers.length > 0 &&
          html`
          <label class="field">
            ${t`Account`}
            <select onChange=${(/** @type {Changed} */ { target }) =>
              go(`/statements/${target.value}`)}>
              ${[/** @type {Doc} */ (account), ...customers].map(
                (one) => html`
                <option value=${one.id} selected=${one.id === id}>${one.name}</option>`,
              )}
            </select>
          </label>`
        }
        <label class="field">
          ${t`Month`}
          <select onChange=${(/** @type {Changed} */ { target }) => setMonth(target.value)}>
            ${months().map((one) => html`<option value=${one}>${monthName(one)}</option>`)}
          </select>
        </label>
      </div>
      ${
        isReady
          ? html`<${Statement} ...${statement} from=${id !== account?.id && account?.name} />`
          : html`<${Waiting} refusal=${refusal} />`
      }
    </div>`;
}

/**
 * @param {{ account: string, from: string | false, month: string, is_final: boolean, lines: Doc[],
 *   totals: Doc[], payments: Doc[] }} properties
 */
function Statement({ account: name, from, month, is_final, lines, totals, payments }) {
  /** @type {Record<string, string>} */
  const items = { calls: t`Calls`, lost_calls: t`Calls lost with a switch`, sms: t`Text messages` };
  const row = (/** @type {Doc} */ line) => [
    items[line.item],
    line.account ?? line.account_id,
    line.quantity.toLocaleString(locale),
    line.item === "sms" ? "" : Number(line.billed_minutes).toLocaleString(locale),
    money(line.price, line.currency),
    money(line.tax, line.currency),
  ];
  const payment = (/** @type {Doc} */ { created, description, amount }) => [
    date(fromGregorian(created)),
    description,
    money(`${amount}`, totals[0]?.currency),
  ];
  const total = (/** @type {Doc} */ { price, tax, currency }) => html`
    <p class="total">${t`Total`} <strong>${money(cents([price, tax]), currency)}</strong></p>`;
  return html`
    <article class="card fields statement">
      <header>
        <h2>${t`Statement for ${name}, ${monthName(month)}`}</h2>
        ${from && html`<p>${t`Issued by ${from}`}</p>`}
        ${!is_final && html`<p class="hint">${t`This month has not ended yet.`}</p>`}
      </header>
      ${
        lines.length > 0
          ? html`<${Table} label=${t`Charges`} rows=${lines.map(row)} figuresFrom=${2} isWhole
            headings=${[
              t`Item`,
              t`Account`,
              t`Quantity`,
              t`Billed minutes`,
              t`Price`,
              t`Taxes`,
            ]} />`
          : html`<p class="empty">${t`Nothing was charged in this month.`}</p>`
      }
      ${totals.map(total)}
      ${
        payments.length > 0 &&
        html`
        <h3>${t`Payments`}</h3>
        <${Table} label=${t`Payments`} rows=${payments.map(payment)} figuresFrom=${2} isWhole
          headings=${[t`Date`, t`Details`, t`Amount`]} />`
      }
    </article>`;
}
