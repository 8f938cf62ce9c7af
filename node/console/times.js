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
      plain: new Intl.DateTimeFormat("sv", { dateStyle: "short", timeStyle: "short", timeZone }),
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
/** Such as 2026-12-24T18:00. @param {number} ms */
export const localTime = (ms) => formats.plain.format(ms).replace(" ", "T");

/** When a day begins, or one so many days later. @param {string} day Such as 2026-12-24. */
export function startOfDay(day, later = 0) {
  const inUtc = Date.parse(day) + later * 86_400_000;
  const ahead = (/** @type {number} */ ms) => Date.parse(`${localTime(ms)}Z`) - ms;
  // The clocks may change between the two.
  return inUtc - ahead(inUtc - ahead(inUtc));
}

/** @param {string} month Such as 2026-12. */
export const monthName = (month) =>
  new Date(`${month}-15`).toLocaleDateString(locale, { month: "long", year: "numeric" });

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
