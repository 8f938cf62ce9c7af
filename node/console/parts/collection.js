// A page with a list of documents, and the chosen one beside it.
import { go } from "../address.js";
import { pathOf, remove } from "../documents.js";
import { collectionAt } from "../homes.js";
import { formatNumber } from "../phone-numbers.js";
import { WithAdvanced } from "../schema/form.js";
import { below, isAdmin } from "../session.js";
import { useAnswer } from "../store.js";
import { html, useState } from "../ui.js";
import { list, t } from "../words.js";
import { Icon } from "./icon.js";
import { Confirm, Panel, Waiting } from "./layers.js";
import { Listing } from "./listing.js";
import { useFirstPage } from "./searched.js";
import { UsedBy, useUsedBy } from "./used-by.js";

/** @typedef {Omit<import("./listing.js").Row, "name">} Row */

/**
 * `adding` has a button for each kind of new document, by the last part of its address. `Details`
 * gets the chosen document, or none and that kind, and `details`. A collection that grows with the
 * office is named by `paged`, instead of coming as `documents`.
 * @param {{ path: string, id?: string, title: string, about?: string, empty: string,
 *   documents?: Doc[], paged?: string, adding?: Record<string, string>,
 *   rowOf: (document: any) => Row,
 *   actions?: import("./bulk.js").Action[], Details: (properties: any) => View,
 *   details?: object, children?: View, below?: View }} properties
 */
export function Collection(properties) {
  const { path, id, title, about, empty, paged, adding = {}, rowOf, Details } = properties;
  const source = paged ? { path: below(`${paged}?full_docs=true`) } : undefined;
  const first = useFirstPage(source);
  /** @type {Doc[] | undefined} */
  const documents = properties.documents ?? first.data;
  const listed = documents?.find((one) => one.id === id);
  const isElsewhere = first.answer?.next_start_key && id && !listed && !adding[id];
  const single = useAnswer(isElsewhere && pathOf(paged ?? "", id ?? ""), 60);
  if (!documents) return html`<${Waiting} refusal=${first.refusal} />`;
  const chosen = listed ?? single.data;
  const absent =
    isElsewhere && single.refusal?.status !== 404
      ? html`<${Waiting} refusal=${single.refusal} />`
      : html`<p class="refused">${t`This was deleted.`}</p>`;
  const draw = (/** @type {Doc} */ one, /** @type {Row} */ { about: text, state }) => html`
    <a href="${path}/${one.id}" aria-current=${one.id === id}>
      <span class="who">
        <strong>${formatNumber(one.name)}</strong><small>${formatNumber(text)}</small>
      </span>
      ${state && html`<span class="connection"><span class="dot" />${state}</span>`}
    </a>`;
  // Somebody may have gone to another page before the node answers.
  const saved = (/** @type {Doc} */ one) =>
    location.pathname === `${path}/${id}` && go(`${path}/${one.id}`, { replace: true });
  const collection = chosen && isAdmin() && (chosen.collection ?? collectionAt(path));
  const form = html`
    <${Details} document=${chosen} kind=${chosen?.kind ?? id} saved=${saved}
      ...${properties.details} />`;
  const details = collection
    ? html`
      ${collectionAt(path) && html`<${UsedBy} collection=${collection} id=${id} />`}
      <${WithAdvanced} collection=${collection} path=${pathOf(collection, id ?? "")}
        document=${chosen}>${form}</${WithAdvanced}>`
    : form;
  return html`
    <div class=${id ? "split open" : "split"}>
      <div class="page">
        <header class="head">
          <div><h1>${title}</h1><p>${about}</p></div>
          ${Object.entries(adding).map(
            ([kind, text], place) => html`
            <a class=${place ? "button" : "button main"} href="${path}/${kind}">
              <${Icon} name="plus" size="16" />${text}
            </a>`,
          )}
        </header>
        ${properties.children}
        <${Listing} items=${properties.documents} source=${source} kind="documents" draw=${draw}
          empty=${empty} actions=${properties.actions}
          rowOf=${(/** @type {Doc} */ one) => ({ name: one.name ?? "", ...rowOf(one) })} />
        ${properties.below}
      </div>
      ${
        id &&
        html`
        <${Panel} key=${id} title=${chosen?.name ?? adding[id] ?? title} back=${path}>
          ${chosen || adding[id] ? details : absent}
        </${Panel}>`
      }
    </div>`;
}

/** @param {string} collection @returns {import("./bulk.js").Action} */
export const bulkDeletion = (collection) => ({
  name: t`Delete`,
  warning: t`Call flows that use them will skip them. You cannot undo this.`,
  run: (id) => remove(collection, id),
});

/**
 * Asks, names what uses the document, and deletes.
 * @param {{ collection: string, document?: Doc, back: string, about?: string,
 *   afterwards?: () => Promise<unknown>, along?: string }} properties
 *   `along` is the ID of a document that `afterwards` deletes too.
 */
export function Deletion({ collection, document, back, about, afterwards, along }) {
  const [isAsking, setAsking] = useState(false);
  const users = useUsedBy(collection, document?.id).filter(({ id }) => id !== along);
  if (!document) return undefined;
  const action = async () => {
    await remove(collection, document.id);
    await afterwards?.();
    go(back, { replace: true });
  };
  const names = list([...new Set(users.map((one) => one.name || one.id))]);
  const warning = users.every((one) => one.collection === "callflows")
    ? t`It is in use. Calls to ${names} will skip it.`
    : t`It is in use by ${names}.`;
  return html`
    <button type="button" class="danger" onClick=${() => setAsking(true)}>${t`Delete`}</button>
    ${
      isAsking &&
      html`
      <${Confirm} title=${t`Delete ${document.name}?`} button=${t`Delete`} action=${action}
        close=${() => setAsking(false)}>
        ${names && html`<p><strong>${warning}</strong></p>`}
        <p>${about} ${t`You cannot undo this.`}</p>
      </${Confirm}>`
    }`;
}

/**
 * A form with a button that deletes its document.
 * @param {Function} Form @param {string} collection @param {string} back
 * @param {Function} [Button]
 */
export const withDeletion =
  (Form, collection, back, Button = Deletion) =>
  (/** @type {FormProperties} */ own) => {
    const deletion = html`<${Button} ...${{ collection, back }} document=${own.document} />`;
    return html`<${Form} ...${own} beside=${deletion} />`;
  };
