// Saves a callflow without undoing what somebody else has changed meanwhile.
import { ask, exchange, Refusal } from "../api.js";
import { pathOf, save } from "../documents.js";
import { below } from "../session.js";
import { t } from "../words.js";
import { all, at, difference, put } from "./edit.js";
import { completed, faultOf } from "./steps.js";

/** The status of a refusal that only people can settle. */
export const CONFLICT = 409;

/** What the editor changes. @param {Doc} callflow @returns {Draft} */
export const draftOf = ({ name = "", numbers = [], flow, ...rest }) => ({
  ...rest,
  name,
  numbers,
  flow: flow?.module ? completed(flow) : undefined,
});

/** @param {object} one @param {object} other */
export const differs = (one, other) => Object.keys(difference(one, other)).length > 0;

/**
 * The greeting of a menu is in a document of its own. `keep` gets the draft that names it.
 * @param {Draft} draft @param {(draft: Draft) => void} keep
 */
async function saveMenus(draft, keep) {
  for (const [, place] of all(draft.flow).filter(([step]) => step.menu)) {
    const { menu, ...step } = at(draft.flow, place);
    const fields = { hunt: menu.hunt, media: { greeting: menu.greeting } };
    const name = step.data.id ? undefined : draft.name;
    const { id } = await save("menus", step.data.id, { name, ...fields });
    draft = { ...draft, flow: put(draft.flow, place, { ...step, data: { ...step.data, id } }) };
    keep(draft);
  }
  return draft;
}

/**
 * `base` is the draft as it was when the editor opened, and has no ID if the callflow is new.
 * @param {{ id?: string, base: Draft, draft: Draft, things: Things, overwrites?: boolean,
 *   keep: (draft: Draft) => void }} change
 * @returns {Promise<Doc>}
 */
export async function saveCallflow({ id, base, draft, things, overwrites, keep }) {
  if (!draft.name.trim()) throw new Error(t`Enter a name.`);
  if (!draft.flow) throw new Error(t`Add a step.`);
  if (all(draft.flow).some(([step]) => faultOf(step, things)))
    throw new Error(t`A step is not complete. It is marked below.`);
  const mine = await saveMenus(draft, keep);
  let saved;
  if (id) {
    const { data: latest, revision } = await exchange("GET", pathOf("callflows", id));
    const [ownChanges, otherChanges] = [mine, draftOf(latest)].map((one) => difference(base, one));
    const own = Object.keys(ownChanges);
    if (!overwrites && own.some((field) => field in otherChanges))
      throw new Refusal(t`Somebody else has changed this number meanwhile.`, CONFLICT);
    const wanted = { ...latest, ...Object.fromEntries(own.map((field) => [field, mine[field]])) };
    const [path, patch] = [pathOf("callflows", id), difference(latest, wanted)];
    saved = await ask("PATCH", path, patch, undefined, { "If-Match": revision });
  } else {
    saved = await ask("PUT", below("callflows"), mine);
  }
  return saved;
}
