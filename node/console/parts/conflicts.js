// What sites that were cut off from each other have left for somebody to decide.
import { ask } from "../api.js";
import { accounts } from "../session.js";
import { useData } from "../store.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Refused, useAction } from "./form.js";

/**
 * @typedef {{ database: string, document: string }} Place
 * @typedef {{ index: string, value: string, documents: Place[] }} Conflict
 * @typedef {(value: string, place: Place) => void} Decide
 */

/** @param {string} database */
const officeOf = (database) =>
  accounts.find(({ id }) => database === `account.${id}`)?.name ?? database;

/** @param {{ path: string }} properties The route that lists and decides them. */
export function Conflicts({ path }) {
  /** @type {Conflict[]} */
  const conflicts = useData(path, 15) ?? [];
  const { run, refusal } = useAction();
  const draw = (/** @type {Conflict} */ conflict) => {
    const { index, documents } = conflict;
    /** @type {Decide} */
    const decide = (value, { database, document }) =>
      run(() => ask("POST", path, { index, value, database, document }));
    const Card = index === "deletion" ? UndoneDeletion : Duplicate;
    const key = [index, conflict.value, documents[0].document].join(" ");
    return html`<${Card} key=${key} conflict=${conflict} decide=${decide} />`;
  };
  return html`${conflicts.map(draw)}<${Refused} refusal=${refusal} />`;
}

/** @param {{ conflict: Conflict, decide: Decide }} properties */
function Duplicate({ conflict: { value, documents }, decide }) {
  const button = (/** @type {Place} */ place) =>
    html`<${Claimant} ...${place} choose=${() => decide(value, place)} />`;
  return html`
    <section class="card">
      <header><h2>${t`${value} was given away twice. Who keeps it?`}</h2></header>
      <div class="buttons">${documents.map(button)}</div>
    </section>`;
}

/** @param {Place & { choose: () => void }} properties */
function Claimant({ database, document, choose }) {
  const fields = useData(`/v2/databases/${database}/documents/${encodeURIComponent(document)}`);
  const name = fields?.name ?? fields?.last_name ?? document;
  return html`<button onClick=${choose}>${name} (${officeOf(database)})</button>`;
}

/** @param {{ conflict: Conflict, decide: Decide }} properties */
function UndoneDeletion({ conflict: { value, documents }, decide }) {
  const [place] = documents;
  const name = `${value} (${officeOf(place.database)})`;
  return html`
    <section class="card">
      <header><h2>${t`${name} was deleted at one site and edited at another.`}</h2></header>
      <div class="buttons">
        <button onClick=${() => decide("keep", place)}>${t`Keep`}</button>
        <button onClick=${() => decide("delete", place)}>${t`Delete again`}</button>
      </div>
    </section>`;
}
