// The lists that several pages show.
import { formatNumber } from "./phone-numbers.js";
import { below, isAdmin, isOperator } from "./session.js";
import { isSoftphone } from "./softphone.js";
import { oncePerAnswer, useAnswer, useData } from "./store.js";
import { fromGregorian, toGregorian } from "./times.js";
import { compare } from "./words.js";

/** Events keep the lists of admins fresh. Users get none, so their pages ask more often. */
const interval = () => (isAdmin() ? 15 : 3);

/** @param {Person} person */
export const nameOf = (person) => `${person.first_name} ${person.last_name}`;

const byExtension = oncePerAnswer((/** @type {Person[]} */ all) =>
  all.toSorted((one, other) => compare(one.extension, other.extension)),
);

/** Sorted by extension. */
export const usePeople = () => byExtension(useData(below("people?paginate=false"), 60));

const byDevice = oncePerAnswer((/** @type {PhoneState[]} */ all) => {
  // A closed browser is no fault.
  const counted = all.filter(({ device_id, registered }) => registered || !isSoftphone(device_id));
  return new Map(counted.map((state) => [state.device_id, state]));
});

/** By the ID of the device. */
export const usePhoneStates = (everySeconds = 15) =>
  byDevice(useData(below("devices/status?with_unregistered=true"), everySeconds));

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
  /** @type {{ id: string, name: string }[] | undefined} */
  const boxes = useData(Object.keys(all?.[0] ?? {}).length > 0 && below("vmboxes?paginate=false"));
  const names = new Map(boxes?.map(({ id, name }) => [id, name]));
  const messages = Object.entries(all?.[0] ?? {}).flatMap(([box, some]) =>
    some
      .filter((message) => message.folder !== "deleted")
      .map((message) => ({
        id: message.media_id,
        call: message.call_id,
        who: formatNumber(message.caller_id_name || message.caller_id_number),
        number: message.caller_id_number,
        mailbox: box,
        where: names.get(box) ?? "",
        at_ms: fromGregorian(message.timestamp),
        length_ms: message.length,
        is_new: message.folder === "new",
        transcription: message.transcription,
        path: below(`vmboxes/${box}/messages/${message.media_id}/raw`),
      })),
  );
  return all && latestFirst(messages);
}

/** @param {any} recording @returns {Sound} */
export const soundOfRecording = (recording) => ({
  id: recording.id,
  call: recording.call,
  who: formatNumber(recording.caller_name || recording.caller_number),
  where: formatNumber(recording.dialled_number),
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
