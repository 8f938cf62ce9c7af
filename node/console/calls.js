// Calls in words.
import { formatNumber } from "./phone-numbers.js";
import { list, t } from "./words.js";

/** What a supervisor's call has in place of a number: see fipple_eavesdrop.lua. */
const MONITORING = "eavesdrop";

/** A party's name or number, as people read it. @param {string} party */
export const formatParty = (party) =>
  party === MONITORING ? t`Call monitoring` : formatNumber(party);

/** @param {Leg} leg */
export const partyOf = (leg) => formatParty(leg.name || leg.number) || t`Unknown caller`;

/** @param {Leg[]} legs */
const namesOf = (legs) => list([...new Set(legs.map(partyOf))]);

/** @param {Call} call */
export const answeredLegs = (call) => call.legs.slice(1).filter((leg) => leg.has_talked);

/** Who has answered. A queue's callback also rings the caller. @param {Call} call */
const answeredBy = (call) =>
  namesOf(
    answeredLegs(call).filter(
      (leg, place) =>
        !place || leg.device_id || lastDigits(leg.number) !== lastDigits(call.legs[0].number),
    ),
  );

/** Who has answered, or else what the caller has dialled. @param {Call} call */
export const calledOf = (call) =>
  answeredBy(call) || formatParty(call.dialled_name || call.dialled);

/** What the switch does with a caller who talks to nobody. */
const activities = () => ({
  play_and_get_digits: t`is in a menu of`,
  playback: t`listens to`,
  record: t`leaves a message for`,
  fifo: t`waits for`,
  conference: t`is in the conference`,
  valet_park: t`is parked at`,
});

/**
 * The middle and the end of a sentence about a call that is up: Ada *talks to* *Ben*.
 * @param {Call} call
 */
export function stateOf(call) {
  const [[caller, ...others], talking] = [call.legs, answeredLegs(call)];
  if (talking.length) {
    const since = Math.max(...talking.map((leg) => leg.answered_at_ms));
    return { verb: t`talks to`, tone: "good", other: namesOf(talking), since };
  }
  const since = caller.started_at_ms;
  if (others.length) return { verb: t`rings`, tone: "warn", other: namesOf(others), since };
  return { verb: activities()[caller.application] ?? t`calls`, other: calledOf(call), since };
}

/** What a number has in common with and without its country code. @param {string} number */
export const lastDigits = (number) => number.replace(/[ ()/-]/g, "").slice(-8);

/** @param {Leg} caller */
const isOutside = (caller) => !caller.device_id;

/**
 * Missed calls from callers with whom nobody has spoken since. By default, outside ones.
 * @param {Call[]} calls The latest first. @param {(caller: Leg) => boolean} [counts]
 * @returns {Call[]}
 */
export function notCalledBack(calls, counts = isOutside) {
  const isOffice = counts === isOutside;
  const digits = (/** @type {Leg} */ leg) => lastDigits(leg.number);
  const [settled, waiting] = [new Set(), []];
  for (const call of calls) {
    const [caller] = call.legs;
    // Somebody who was lost in a transfer is waiting too.
    const isMissed = call.result === "missed" || (isOffice && call.missed_by?.length > 0);
    if (isMissed && counts(caller) && !settled.has(digits(caller))) waiting.push(call);
    if (isMissed) settled.add(digits(caller));
    else if (answeredLegs(call).length) call.legs.forEach((leg) => settled.add(digits(leg)));
  }
  return waiting;
}
