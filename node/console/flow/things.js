// What steps can name: people, mailboxes, greetings, hours.
import { useDocuments } from "../documents.js";
import { useTimes } from "../hours.js";
import { nameOf, usePeople } from "../lists.js";

const COLLECTIONS = [
  "callflows",
  "conferences",
  "devices",
  "groups",
  "media",
  "menus",
  "queues",
  "vmboxes",
];

/** Undefined until all have come. @returns {Things | undefined} */
export function useThings() {
  const lists = Object.fromEntries(COLLECTIONS.map((name) => [name, useDocuments(name)]));
  lists.people = usePeople()?.map((person) => ({ ...person, name: nameOf(person) }));
  lists.times = useTimes();
  if (Object.values(lists).includes(undefined)) return undefined;
  const all = new Map(Object.values(lists).flatMap((list) => list.map((one) => [one.id, one])));
  const get = (/** @type {string} */ id) => all.get(id);
  return { lists, get, name: (id) => get(id)?.name || get(id)?.numbers?.[0] || "…" };
}
