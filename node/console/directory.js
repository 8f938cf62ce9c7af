// Whom the reader can call: colleagues with their presence, parked callers, and contacts.
import { useSearched } from "./parts/searched.js";
import { session } from "./session.js";
import { oncePerAnswer, useData } from "./store.js";
import { compare, t } from "./words.js";

/** How often presence is read, in seconds. */
const PRESENCE_S = 2;

/** An admin who looks at another office still calls in their own. @param {string} rest */
const own = (rest) => `/v2/accounts/${session?.account_id}/${rest}`;

/** @param {DirectoryEntry[]} all */
const byName = (all) => all.toSorted((one, other) => compare(one.name, other.name));

const sortedColleagues = oncePerAnswer(({ extensions }) => byName(extensions));

/** The numbers that people call. @param {Doc} contact @returns {string[]} */
export const numbersOf = ({ number, mobile, other_numbers }) =>
  [...new Set([number, mobile, other_numbers].flat())].filter((it) => it && typeof it === "string");

const contactNumbers = oncePerAnswer((/** @type {Doc[]} */ all) =>
  byName(
    all.flatMap(({ id, name, company, ...contact }) =>
      numbersOf(contact).map((extension) => ({
        id: `${id} ${extension}`,
        name: company ? `${name} (${company})` : name,
        extension,
      })),
    ),
  ),
);

/** Each number of each contact, or in a long list of those that a text finds. */
export const useContacts = (/** @type {string} */ text) =>
  contactNumbers(useSearched({ path: own("contacts") }, { text }).rows) ?? [];

/**
 * @returns {{ colleagues?: DirectoryEntry[], reader?: DirectoryEntry,
 *   codes: Record<string, string | undefined>,
 *   parked: { slot: string, name: string | null, number: string | null }[] }}
 */
export function useColleagues() {
  const all = useData(own("colleagues"), 15);
  const { busy = {}, parked = [] } = useData(own("colleagues/presence"), PRESENCE_S) ?? {};
  const everybody = sortedColleagues(all)?.map((one) =>
    busy[one.id] ? { ...one, status: busy[one.id] } : one,
  );
  const reader = everybody?.find(({ id }) => id === session?.owner_id);
  const colleagues = everybody?.filter((one) => one !== reader);
  return { colleagues, reader, codes: all?.codes ?? {}, parked };
}

/** A tone and a text. @param {DirectoryEntry} entry */
export const presenceOf = ({ status }) =>
  status
    ? {
        available: ["good", t`Available`],
        ringing: ["warn", t`Ringing`],
        talking: ["bad", t`On the phone`],
        dnd: ["bad", t`Do not disturb`],
        forwarded: ["warn", t`Calls are forwarded`],
        offline: ["", t`Offline`],
      }[status]
    : ["", ""];
