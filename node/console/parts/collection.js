// A page with a list of documents, and the chosen one beside it.
import { go } from "../address.js";
import { ask } from "../api.js";
import { pathOf, remove, useDocuments } from "../documents.js";
import { html, useState } from "../ui.js";
import { list, t } from "../words.js";
import { Icon } from "./icon.js";
import { Confirm, Panel, Waiting } from "./layers.js";
import { Listing } from "./listing.js";

/** @typedef {Omit<import("./listing.js").Row, "name">} Row */

/**
 * `adding` has a button for each kind of new document, by the last part of its address. `Details`
 * gets the chosen document, or none and that kind.
 * @param {{ path: string, id?: string, title: string, about?: string, empty: string,
 *   documents?: Doc[], adding?: Record<string, string>, rowOf: (document: any) => Row,
 *   actions?: import("./bulk.js").Action[], Details: (properties: any) => View,
 *   children?: View, below?: View }} properties
 */
export function Collection(properties) {
  const { path, id, title, about, empty, documents, adding = {}, rowOf, Details } = properties;
  if (!documents) return html`<${Waiting} />`;
  const chosen = documents.find((one) => one.id === id);
  const draw = (/** @type {Doc} */ one, /** @type {Row} */ { about: text, state }) => html`
    <a href="${path}/${one.id}" aria-current=${one === chosen}>
      <span class="who"><strong>${one.name}</strong><small>${text}</small></span>
      ${state && html`<span class="connection"><span class="dot" />${state}</span>`}
    </a>`;
  // Somebody may have gone to another page before the node answers.
  const saved = (/** @type {Doc} */ one) =>
    location.pathname === `${path}/${id}` && go(`${path}/${one.id}`, { replace: true });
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
        ${
          documents.length
            ? html`<${Listing} items=${documents} kind="documents" draw=${draw}
                actions=${properties.actions}
                rowOf=${(/** @type {Doc} */ one) => ({ name: one.name ?? "", ...rowOf(one) })} />`
            : html`<p class="empty">${empty}</p>`
        }
        ${properties.below}
      </div>
      ${
        id &&
        html`
        <${Panel} key=${id} title=${chosen?.name ?? adding[id] ?? title} back=${path}>
          ${
            chosen || adding[id]
              ? html`<${Details} document=${chosen} kind=${chosen?.kind ?? id} saved=${saved} />`
              : html`<p class="refused">${t`This was deleted.`}</p>`
          }
        </${Panel}>`
      }
    </div>`;
}

/** @param {string} collection @returns {import("./bulk.js").Action} */
export const bulkDeletion = (collection) => ({
  name: t`Delete`,
  warning: t`Call flows that use them will skip them. You cannot undo this.`,
  run: (id) => ask("DELETE", pathOf(collection, id)),
});

/** The callflows that name a document, also through a menu. @param {string} id */
export function useUsers(id) {
  const [callflows = [], menus = []] = [useDocuments("callflows"), useDocuments("menus")];
  const ids = [id, ...menus.filter((menu) => menu.media?.greeting === id).map((menu) => menu.id)];
  return callflows.filter(({ flow }) => ids.some((one) => JSON.stringify(flow).includes(one)));
}

/**
 * Asks, names the numbers that would lose a step, and deletes.
 * @param {{ collection: string, document?: Doc, back: string, about?: string,
 *   afterwards?: () => Promise<unknown> }} properties
 */
export function Deletion({ collection, document, back, about, afterwards }) {
  const [[isAsking, setAsking], users] = [useState(false), useUsers(document?.id)];
  if (!document) return undefined;
  const action = async () => {
    await remove(collection, document.id);
    await afterwards?.();
    go(back, { replace: true });
  };
  const names = list([...new Set(users.map((one) => one.name || one.numbers?.[0] || one.id))]);
  const warning = t`It is in use. Calls to ${names} will skip it.`;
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
 */
export const withDeletion = (Form, collection, back) => (/** @type {FormProperties} */ own) => {
  const deletion = html`<${Deletion} ...${{ collection, back }} document=${own.document} />`;
  return html`<${Form} ...${own} beside=${deletion} />`;
};
