// Times, in the zone of the account.
import { locale, t } from "./words.js";

/** Kazoo's documents count seconds from the year 0. */
const GREGORIAN_S = 62_167_219_200;

/** @type {Record<string, Intl.DateTimeFormat>} */
let formats;

/** Without a zone that the browser knows, its own counts. @param {string} [timeZone] */
export function showTimesIn(timeZone) {
  /** @param {Intl.DateTimeFormatOptions} parts */
  const format = (parts) => new Intl.DateTimeFormat(locale, { ...parts, timeZone });
  try {
    formats = {
      clock: format({ timeStyle: "short" }),
      day: format({ weekday: "short", day: "numeric", month: "short" }),
      date: format({ dateStyle: "long" }),
    };
  } catch {
    showTimesIn();
  }
}
showTimesIn();

/** @param {number} ms */
export const clock = (ms) => formats.clock.format(ms);
/** @param {number} ms */
export const date = (ms) => formats.date.format(ms);
/** @param {number} ms */
export const isToday = (ms) => date(ms) === date(Date.now());
/** @param {number} ms */
export const day = (ms) => (isToday(ms) ? t`Today` : formats.day.format(ms));
/** @param {number} seconds */
export const fromGregorian = (seconds) => (seconds - GREGORIAN_S) * 1000;

/** @param {number} ms */
export const toGregorian = (ms) => Math.floor(ms / 1000) + GREGORIAN_S;

/** A length as phones show it: 0:07, 12:40, 1:02:03. @param {number} ms */
export function span(ms) {
  const seconds = Math.max(0, Math.round(ms / 1000));
  const [hours, minutes] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60];
  const parts = hours ? [hours, minutes, seconds % 60] : [minutes, seconds % 60];
  return parts.map((part, place) => `${part}`.padStart(place ? 2 : 1, "0")).join(":");
}
