// How stored numbers are shown: 2500 milliseconds as 2.5 seconds, 32400 as 09:00.
import { fromGregorian, localTime, startOfDay, toGregorian } from "../times.js";
import { t } from "../words.js";

/**
 * @typedef {object} Unit
 * @property {string} type Of the input.
 * @property {string} [name]
 * @property {(stored: number) => string | number} show
 * @property {(typed: string) => number} read
 */

/** @param {string} [name] @returns {Unit} */
const counted = (name) => ({ type: "number", name, show: Number, read: Number });

/** @param {string} [unit] @returns {Unit} */
export function unitOf(unit = "") {
  /** @type {Record<string, Unit>} */
  const all = {
    days: counted(t`days`),
    percent: counted("%"),
    seconds: counted(t`seconds`),
    milliseconds: {
      ...counted(t`seconds`),
      show: (ms) => ms / 1000,
      read: (typed) => Math.round(+typed * 1000),
    },
    seconds_after_midnight: {
      type: "time",
      show: (seconds) => new Date(seconds * 1000).toJSON().slice(11, 16),
      read: (typed) => Date.parse(`1970-01-01T${typed}Z`) / 1000,
    },
    unix_milliseconds: {
      type: "datetime-local",
      show: localTime,
      read: (typed) => startOfDay(`${typed}Z`),
    },
    gregorian_seconds: {
      type: "datetime-local",
      show: (seconds) => localTime(fromGregorian(seconds)),
      read: (typed) => toGregorian(startOfDay(`${typed}Z`)),
    },
  };
  return all[unit] ?? counted();
}
