// Price lists: what carriers charge, and what customers pay.
import { ask, inBulk } from "../api.js";
import { byName, pathOf } from "../documents.js";
import { rateText } from "../money.js";
import { Collection, Deletion } from "../parts/collection.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { account, below, isOperator, session } from "../session.js";
import { useData } from "../store.js";
import { date } from "../times.js";
import { html, useRef } from "../ui.js";
import { list, locale, t } from "../words.js";
import { PriceImport } from "./price-import.js";

/** The carriers and accounts that can have a list. @returns {Doc[] | undefined} */
const useUsers = () => useData(below("ratedecks/users"), 60);

/** @param {{ id?: string }} properties */
export function Prices({ id }) {
  const [decks, users = []] = [useData(below("ratedecks?paginate=false"), 60), useUsers()];
  const rowOf = (/** @type {Doc} */ deck) => {
    const names = users.filter((one) => one.ratedeck_id === deck.id).map(({ name }) => name);
    const count = deck.prefixes.toLocaleString(locale);
    return {
      about: deck.currency && t`Prefixes: ${count}, in ${deck.currency}`,
      state: names.length ? list(names) : t`Not in use`,
      tone: names.length ? "good" : "",
    };
  };
  return html`
    <${Collection} path="/prices" id=${id} title=${t`Rate decks`} rowOf=${rowOf} Details=${Details}
      about=${t`What your carriers charge, and what your customers pay.`}
      documents=${decks?.toSorted(byName)} adding=${{ new: t`Import a rate deck` }}
      empty=${t`Without a rate deck, calls have no price and no cost.`} />`;
}

/** @param {FormProperties} properties */
function Details({ document: deck, saved }) {
  const users = useUsers();
  if (!deck) return html`<${PriceImport} saved=${saved} />`;
  if (!users) return html`<${Waiting} />`;
  return html`
    ${deck.imported_at_ms && html`<p>${t`Imported on ${date(deck.imported_at_ms)}.`}</p>`}
    <${Lookup} key=${deck.imported_at_ms} deck=${deck} />
    <${Users} deck=${deck} users=${users} />
    <h3>${t`New prices`}</h3>
    <${PriceImport} key=${deck.imported_at_ms} deck=${deck} saved=${saved} />`;
}

/** @param {{ deck: Doc }} properties */
function Lookup({ deck }) {
  const [number, { run, result, refusal }] = [useRef(), useAction()];
  const look = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const digits = encodeURIComponent(number.current.value.replace(/\(0\)|[^+\d]/g, ""));
    run(() => ask("GET", `${pathOf("ratedecks", deck.id)}/number/${digits}`));
  };
  const isMissing = refusal?.status === 404;
  const found = result && `${result.name} ${rateText(result.rate)} ${result.currency}`;
  return html`
    <form class="fields" onSubmit=${look}>
      <label class="field">${t`Called number`}<input type="tel" ref=${number} required /></label>
      <div class="buttons">
        <button>${t`Show its price`}</button>
        <span role="status">${isMissing ? t`This rate deck has no price for it.` : found}</span>
      </div>
      <${Refused} refusal=${isMissing ? undefined : refusal} />
    </form>`;
}

/** @param {{ deck: Doc, users: Doc[] }} properties */
function Users({ deck, users }) {
  // Nobody chooses their own prices.
  const allowed = users.filter(({ id }) => isOperator() || id !== session.account_id);
  const submit = (/** @type {Doc} */ _, /** @type {Record<string, boolean>} */ chosen) =>
    inBulk(async () => {
      for (const { kind, id } of allowed.filter((user) => user.id in chosen)) {
        const path = kind === "carrier" ? pathOf("resources", id) : `/v2/accounts/${id}/limits`;
        await ask("PATCH", path, { ratedeck_id: chosen[id] ? deck.id : null });
      }
    });
  const box = (/** @type {Doc} */ { id, name, ratedeck_id }) => html`
    <${Field} key=${id} name=${id} type="checkbox" initial=${ratedeck_id === deck.id}
      label=${id === account.id ? t`${name}, and its sub-accounts without a rate deck` : name} />`;
  const boxes = (/** @type {string} */ kind, /** @type {string} */ legend) => {
    const own = allowed.filter((one) => one.kind === kind).toSorted(byName);
    return (
      own.length > 0 &&
      html`<fieldset class="choices"><legend>${legend}</legend>${own.map(box)}</fieldset>`
    );
  };
  return html`
    <${Form} submit=${submit} button=${t`Save`} isMain
      beside=${html`<${Deletion} collection="ratedecks" document=${deck} back="/prices" />`}>
      ${boxes("carrier", t`Trunks that cost these rates`)}
      ${boxes("account", t`Customers that pay these rates`)}
    </${Form}>`;
}
