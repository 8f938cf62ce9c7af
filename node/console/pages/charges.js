// Adds up the prices, taxes and costs of calls.
import { exchange } from "../api.js";
import { millionths, money } from "../money.js";
import { Gaps, Waiting } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { account, below } from "../session.js";
import { monthName, span } from "../times.js";
import { html, useEffect, useState } from "../ui.js";
import { locale, t } from "../words.js";

/** How long the node may take for one page, in seconds. */
const PAGE_S = 60;

const AMOUNTS = ["price", "tax", "cost"];

/** The sums of all records, as far as they have come. */
function useCharges() {
  const [state, setState] = useState({ entries: [] });
  useEffect(() => {
    let isShown = true;
    const read = async (path = below("charges"), entries = [], hasGaps = false, start = "") => {
      const page = await exchange("GET", `${path}?start_key=${start}`, undefined, PAGE_S);
      const [all, next] = [[...entries, ...page.data], page.next_start_key];
      const isIncomplete = hasGaps || Boolean(page.unanswered);
      setState({ entries: all, hasGaps: isIncomplete, isComplete: !next });
      if (next && isShown) await read(path, all, isIncomplete, encodeURIComponent(next));
    };
    read().catch((refusal) => setState({ entries: [], refusal }));
    return () => (isShown = false);
  }, []);
  return state;
}

/** Adds entries with the same ID in a field. Currencies stay apart. */
function added(/** @type {Doc[]} */ entries, /** @type {string} */ field) {
  const sums = new Map();
  for (const entry of entries) {
    const key = [entry[field], entry.currency, entry.cost_currency].join();
    const sum = sums.get(key) ?? {
      ...entry,
      calls: 0,
      seconds: 0,
      billed: 0,
      price: 0n,
      tax: 0n,
      cost: 0n,
    };
    sum.calls += entry.calls;
    sum.seconds += entry.seconds;
    sum.billed += entry.charged_seconds ?? 0;
    for (const name of AMOUNTS) sum[name] += millionths(entry[name]);
    sums.set(key, sum);
  }
  return [...sums.values()];
}

export function Charges() {
  const { entries: all, isComplete, hasGaps, refusal } = useCharges();
  // What a reseller pays for its customers' calls is their cost here.
  const isResold = (/** @type {Doc} */ one) =>
    one.account_id === account.id && one.calling_account_id;
  const isBought = (/** @type {Doc} */ one) => one.seller_id !== account.id;
  const sells = !all.every(isBought);
  // A reseller's own calls earn it nothing.
  const asCost = (/** @type {Doc} */ one) => ({
    ...one,
    price: "0",
    cost: one.price,
    cost_currency: one.currency,
  });
  const entries = all
    .filter((one) => !isResold(one))
    .map((one) => (sells && isBought(one) ? asCost(one) : one));
  const [chosen, choose] = useState();
  const months = [...new Set(entries.map(({ month }) => month))].toSorted().toReversed();
  const month = chosen ?? months[0];
  const ofMonth = entries.filter((entry) => entry.month === month);
  const isEmpty = isComplete && !hasGaps && !month;
  /** @param {string} heading @param {Doc[]} sums @param {(sum: Doc) => string} nameOf */
  const table = (heading, sums, nameOf) => {
    const headings = [
      heading,
      t`Calls`,
      t`Talk time`,
      t`Billed minutes`,
      t`Price`,
      t`Taxes`,
      t`Cost`,
    ];
    const row = (/** @type {Doc} */ sum) => [
      nameOf(sum),
      sum.calls.toLocaleString(locale),
      span(sum.seconds * 1000),
      (sum.billed / 60).toLocaleString(locale, { maximumFractionDigits: 1 }),
      money(sum.price, sum.currency),
      money(sum.tax, sum.currency),
      ...(sells ? [money(sum.cost, sum.cost_currency)] : []),
    ];
    return html`<${Table} label=${heading} headings=${headings.slice(0, sells ? 7 : 6)}
      rows=${sums.map(row)} figuresFrom=${1} />`;
  };
  /** @param {string} heading @param {Doc[]} own @param {string} id @param {string} name */
  const byName = (heading, own, id, name) => {
    const nameOf = (/** @type {Doc} */ sum) => sum[name] ?? sum[id];
    const sums = added(own, id).toSorted((a, b) => nameOf(a).localeCompare(nameOf(b), locale));
    return sums.length > 0 && table(heading, sums, nameOf);
  };
  const byMonth = added(entries, "month").toSorted((a, b) => b.month.localeCompare(a.month));
  const sold = ofMonth.filter((entry) => entry.resource_id);
  return html`
    <div class="page">
      <header class="head">
        <div><h1>${t`Charges`}</h1><p>${t`The sums of all calls that have records.`}</p></div>
      </header>
      ${hasGaps && html`<${Gaps} />`}
      ${!isComplete && html`<${Waiting} refusal=${refusal} />`}
      ${isEmpty && html`<p class="empty">${t`No call has a price or a cost.`}</p>`}
      ${
        month &&
        html`
        ${table(t`Month`, byMonth, (sum) => monthName(sum.month))}
        <label class="field">
          ${t`Details of`}
          <select value=${month} onChange=${({ target }) => choose(target.value)}>
            ${months.map((one) => html`<option value=${one}>${monthName(one)}</option>`)}
          </select>
        </label>
        ${byName(t`Customer`, ofMonth, "account_id", "account")}
        ${byName(t`Carrier`, sold, "resource_id", "carrier")}`
      }
    </div>`;
}
