// What refers to a document, and which references lead nowhere.
import { ask } from "../api.js";
import { pathOf } from "../documents.js";
import { homeOf } from "../homes.js";
import { below, isAdmin } from "../session.js";
import { useData } from "../store.js";
import { html, useEffect, useState } from "../ui.js";
import { t } from "../words.js";

/**
 * @typedef {{ collection: string, id: string, name: string, path: string, number?: string }} Usage
 */

/** @param {Usage} usage */
const link = ({ collection, id, name }) =>
  html`<a class="link" href="${homeOf(collection)}/${encodeURIComponent(id)}">${name}</a>`;

/** Each document once. @param {string} collection @param {string} [id] */
export function useUsedBy(collection, id) {
  /** @type {Usage[]} */
  const all = useData(id && isAdmin() && `${pathOf(collection, id)}/used_by`, 60) ?? [];
  const uses = all.filter(({ path }) => path !== "owner_id");
  return [...new Map(uses.map((one) => [one.id, one])).values()];
}

/** The IDs of those documents that anything uses. @returns {string[]} */
export function useInUse(/** @type {string} */ collection, /** @type {Doc[]} */ documents) {
  const [used, setUsed] = useState([]);
  const ids = documents.map(({ id }) => id);
  useEffect(() => {
    const idIfUsed = async (/** @type {string} */ id) => {
      /** @type {Usage[] | undefined} */
      const uses = await ask("GET", `${pathOf(collection, id)}/used_by`).catch(() => undefined);
      // Without an answer, it may be in use.
      return uses?.length === 0 ? [] : id;
    };
    Promise.all(ids.map(idIfUsed)).then((all) => setUsed(all.flat()));
  }, [`${ids}`]);
  return used;
}

/** @param {{ collection: string, id?: string, unused?: string, except?: string[] }} properties */
export function UsedBy({ collection, id, unused, except = [] }) {
  const users = useUsedBy(collection, id).filter((one) => !except.includes(one.id));
  const links = users.map((one, place) => html`${place ? ", " : " "}${link(one)}`);
  return users.length
    ? html`<p>${t`Used by:`}${links}</p>`
    : id && unused && html`<p>${unused}</p>`;
}

/** @returns {Usage[]} */
export const useDangling = () => useData(isAdmin() && below("dangling_references"), 60) ?? [];

export function Dangling() {
  const all = useDangling();
  const why = (/** @type {Usage} */ { number }) =>
    number
      ? t`dials ${number}, which nobody has.`
      : t`uses something that is empty or does not exist.`;
  const row = (/** @type {Usage} */ one) => html`<li>${link(one)}${` ${why(one)}`}</li>`;
  return all.length > 0 && html`<div class="card"><ul class="bullets">${all.map(row)}</ul></div>`;
}
