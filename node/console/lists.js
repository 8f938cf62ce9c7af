// The lists that several pages show.
import { below, isAdmin, isOperator } from "./session.js";
import { isSoftphone } from "./softphone.js";
import { useAnswer, useData } from "./store.js";
import { fromGregorian, toGregorian } from "./times.js";

/** Events keep the lists of admins fresh. Users get none, so their pages ask more often. */
const interval = () => (isAdmin() ? 15 : 3);

/** @param {Person} person */
export const nameOf = (person) => `${person.first_name} ${person.last_name}`;

/** Sorted by extension. @returns {Person[] | undefined} */
export function usePeople() {
  /** @type {Person[] | undefined} */
  const people = useData(below("people?paginate=false"), 60);
  return people?.toSorted((a, b) =>
    a.extension.localeCompare(b.extension, "en", { numeric: true }),
  );
}

/** By the ID of the device. @returns {Map<string, PhoneState> | undefined} */
export function usePhoneStates(everySeconds = 15) {
  /** @type {PhoneState[] | undefined} */
  const states = useData(below("devices/status?with_unregistered=true"), everySeconds);
  // A closed browser is no fault.
  const counted = states?.filter(
    ({ device_id, registered }) => registered || !isSoftphone(device_id),
  );
  return counted && new Map(counted.map((state) => [state.device_id, state]));
}

/** @returns {{ calls?: Call[], hasGaps: boolean }} */
export function useLiveCalls() {
  const { data, answer } = useAnswer(below("calls/live"), Math.min(5, interval()));
  return { calls: data, hasGaps: Boolean(answer?.unanswered?.length) };
}

/** @param {string | false} query */
export const usePastCalls = (query) => useAnswer(query && below(`calls?${query}`), interval());

/** @returns {{ members?: Member[], switches?: Switch[] }} */
export const useMachines = () => ({
  members: useData(isOperator() && "/v2/cluster/members", 3)?.toSorted(
    (/** @type {Member} */ one, /** @type {Member} */ other) => one.name.localeCompare(other.name),
  ),
  switches: useData(isOperator() && "/v2/cluster/switches", 3),
});

/** @param {Sound[]} sounds */
const latestFirst = (sounds) => sounds.toSorted((a, b) => b.at_ms - a.at_ms);

/** The messages in all mailboxes that the reader may open. @returns {Sound[] | undefined} */
export function useMessages() {
  /** @type {[Record<string, any[]>] | undefined} */
  const all = useData(below("vmboxes/messages"), interval());
  /** @type {{ id: string, name: string }[]} */
  const boxes = useData(below("vmboxes?paginate=false")) ?? [];
  const messages = Object.entries(all?.[0] ?? {}).flatMap(([box, some]) =>
    some
      .filter((message) => message.folder !== "deleted")
      .map((message) => ({
        id: message.media_id,
        call: message.call_id,
        who: message.caller_id_name || message.caller_id_number,
        number: message.caller_id_number,
        mailbox: box,
        where: boxes.find(({ id }) => id === box)?.name ?? "",
        at_ms: fromGregorian(message.timestamp),
        is_new: message.folder === "new",
        transcript: message.transcription?.text,
        path: below(`vmboxes/${box}/messages/${message.media_id}/raw`),
      })),
  );
  return all && latestFirst(messages);
}

/** @param {any} recording @returns {Sound} */
export const soundOfRecording = (recording) => ({
  id: recording.id,
  call: recording.call,
  who: recording.caller_name || recording.caller_number,
  where: recording.dialled_number,
  at_ms: fromGregorian(recording.timestamp),
  is_new: false,
  path: below(`recordings/${recording.id}/raw`),
});

/** @param {Call} call @returns {Sound[]} */
export function useRecordings({ id, aliases, legs }) {
  const ids = encodeURIComponent(JSON.stringify([id, ...aliases]));
  // The index finds one ID only. The times keep a search for several short.
  const end = toGregorian(Math.max(...legs.map((leg) => leg.ended_at_ms ?? Date.now())) + 60_000);
  const times = `&created_from=${toGregorian(legs[0].started_at_ms)}&created_to=${end}`;
  const path = below(`recordings?paginate=false&filter_call=${ids}${aliases.length ? times : ""}`);
  return useData(isAdmin() && path)?.map(soundOfRecording) ?? [];
}
