// What steps can name: people, mailboxes, greetings, hours.
import { useDocuments } from "../documents.js";
import { useTimes } from "../hours.js";
import { nameOf, usePeople } from "../lists.js";
import { useDangling } from "../parts/used-by.js";
import { useSchemas } from "../schema/all.js";

const COLLECTIONS = [
  "callflows",
  "conferences",
  "devices",
  "directories",
  "groups",
  "lists",
  "media",
  "menus",
  "queues",
  "users",
  "vmboxes",
];

/** Undefined until all have come. @returns {Things | undefined} */
export function useThings() {
  const lists = Object.fromEntries(COLLECTIONS.map((name) => [name, useDocuments(name)]));
  const users = new Map(lists.users?.map((user) => [user.id, user]));
  lists.people = usePeople()?.map((person) => ({
    ...person,
    user: users.get(person.id),
    name: nameOf(person),
  }));
  lists.times = useTimes();
  const dangling = useDangling();
  if (!useSchemas() || Object.values(lists).includes(undefined)) return undefined;
  const all = new Map(Object.values(lists).flatMap((list) => list.map((one) => [one.id, one])));
  const get = (/** @type {string} */ id) => all.get(id);
  const isVacant = (/** @type {string} */ number) =>
    dangling.some((one) => one.number === number && /^(flow|call_forward)/.test(one.path));
  return { lists, get, isVacant, name: (id) => get(id)?.name || get(id)?.numbers?.[0] || "…" };
}
