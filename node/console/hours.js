// Opening hours, holidays and night service: time rules as people think of them.
import { byName, useDocuments } from "./documents.js";
import { below } from "./session.js";
import { useData } from "./store.js";
import { locale, t } from "./words.js";

export const WEEKDAYS = [
  "monday",
  "tuesday",
  "wednesday",
  "thursday",
  "friday",
  "saturday",
  "sunday",
];
export const DAY_S = 86_400;

/** @param {number} day From 0 for Monday. @param {"short" | "long"} weekday */
export const dayName = (day, weekday) =>
  new Date(2024, 0, 1 + day).toLocaleDateString(locale, { weekday });

/** @param {Doc} rule */
const isWeekly = (rule) => rule.cycle === "weekly" && (rule.interval ?? 1) === 1;

/**
 * The rules and sets that a callflow can choose from. The rules inside a set belong to it.
 * @returns {Times[] | undefined}
 */
export function useTimes() {
  const [rules, sets] = [useDocuments("temporal_rules"), useDocuments("temporal_rules_sets")];
  if (!rules || !sets) return undefined;
  const inner = new Set(sets.flatMap((set) => set.temporal_rules ?? []));
  const ofSet = (/** @type {Doc} */ set) => {
    const members = rules.filter(({ id }) => set.temporal_rules?.includes(id));
    const kind = members.every(isWeekly) ? "week" : "other";
    return { ...set, collection: "temporal_rules_sets", kind, members };
  };
  const ofRule = (/** @type {Doc} */ rule) => {
    const isNight = rule.cycle === "date" && !rule.start_date;
    const special = rule.cycle === "holidays" ? "holidays" : isNight ? "night" : "other";
    const kind = isWeekly(rule) ? "week" : special;
    const isInner = inner.has(rule.id);
    return { ...rule, collection: "temporal_rules", kind, members: [rule], isInner };
  };
  return [...sets.map(ofSet), ...rules.map(ofRule)].toSorted(byName);
}

/**
 * Which rules apply at a local time, or now. The node decides that, as it does for calls.
 * @param {string} [at] @returns {{ at: string, applying: string[] } | undefined}
 */
export const useApplying = (at) => useData(below(at ? `hours?at=${at}` : "hours"), 30);

/** The periods of each weekday, in seconds after midnight. @param {Doc[]} rules @returns {Week} */
export const weekOf = (rules) =>
  WEEKDAYS.map((day) =>
    rules
      // Monster UI writes "wensday".
      .filter(({ wdays }) => !wdays?.length || wdays.some((one) => day.startsWith(one.slice(0, 2))))
      .map((rule) => [rule.time_window_start ?? 0, rule.time_window_stop ?? DAY_S])
      .toSorted(([one], [other]) => one - other),
  );

/** One rule for each period, with all days that have it. @param {Week} week */
export function rulesOf(week) {
  const all = week.flatMap((periods, day) => periods.map((period) => ({ period, day })));
  return [...Map.groupBy(all, ({ period }) => `${period}`).values()].map((same) => ({
    cycle: "weekly",
    wdays: same.map(({ day }) => WEEKDAYS[day]),
    time_window_start: same[0].period[0],
    time_window_stop: same[0].period[1],
  }));
}

/** @param {number} seconds */
const timeText = (seconds) =>
  `${Math.floor(seconds / 3600)}:${`${Math.floor(seconds / 60) % 60}`.padStart(2, "0")}`;

/** 9:00–12:30, 13:30–17:00 @param {number[][]} periods */
export const periodsText = (periods) =>
  periods.map((period) => period.map(timeText).join("–")).join(", ");

/** @param {string} text */
function readTime(text) {
  const [, hour, minute = 0, half] = /^(\d\d?)(?:[:.h]?(\d\d))? *(am|pm|h|uhr)?$/i.exec(text) ?? [];
  const offset = { am: 0, pm: 12 }[half?.toLowerCase()];
  const seconds = (offset === undefined ? +hour : (+hour % 12) + offset) * 3600 + +minute * 60;
  return +minute < 60 && seconds <= DAY_S ? seconds : NaN;
}

/**
 * Reads `9-12, 13.30-17` or `9am-5pm`. Undefined if it is something else.
 * @param {string} text @returns {number[][] | undefined}
 */
export function readPeriods(text) {
  const periods = text
    .split(/[,;]/)
    .filter((one) => one.trim())
    .map((one) => one.split(/[-–]|\bto\b|\bbis\b/).map((end) => readTime(end.trim())));
  // "9-5" may mean until five in the afternoon, so only a period that begins after noon is a night.
  const isClear = (/** @type {number[]} */ [from, until]) =>
    from < until || (from > until && from >= DAY_S / 2);
  return periods.every((period) => period.length === 2 && isClear(period)) ? periods : undefined;
}

/** Mon–Fri 9:00–17:00 · Sat 9:00–12:00 @param {Week} week */
function weekText(week) {
  const texts = week.map(periodsText);
  const starts = [...texts.keys()].filter((day) => texts[day] && texts[day] !== texts[day - 1]);
  const parts = starts.map((first) => {
    const after = texts.findIndex((text, day) => day > first && text !== texts[first]);
    const days = new Set([first, (after < 0 ? texts.length : after) - 1]);
    return `${[...days].map((day) => dayName(day, "short")).join("–")} ${texts[first]}`;
  });
  return parts.join(" · ") || t`never`;
}

/** @param {{ id: string, state?: string }} region */
export function regionName({ id, state }) {
  const country = new Intl.DisplayNames(locale, { type: "region" }).of(id.slice(0, 2));
  return state ? `${country}: ${state}` : country;
}

/** When a rule applies, in a few words. @param {Times} times */
export function aboutTimes({ kind, members, region, closures = [] }) {
  if (kind === "week") return weekText(weekOf(members));
  if (kind === "night") return t`while it is switched on`;
  if (kind !== "holidays") return t`a rule from another program`;
  const own = closures.length > 0 && t`${closures.length} closures of your own`;
  const parts = [region && regionName({ id: region, state: region.slice(3) }), own];
  return parts.filter(Boolean).join(", ") || t`never`;
}

/**
 * The events of an iCalendar file, as days on which the office is closed.
 * @param {string} text @returns {Closure[]}
 */
export function readCalendar(text) {
  const events = text.replace(/\r?\n[ \t]/g, "").split("BEGIN:VEVENT");
  return events.slice(1).flatMap((event) => {
    const field = (/** @type {string} */ name) =>
      new RegExp(`^${name}(?:;[^:\\n]*)?:(.*)`, "m").exec(event)?.[1].trim() ?? "";
    const day = (/** @type {string} */ stamp, shift = 0) => {
      const [, year, month, date] = /^(\d{4})(\d\d)(\d\d)/.exec(stamp) ?? [];
      return year && new Date(Date.UTC(+year, +month - 1, +date + shift)).toJSON().slice(0, 10);
    };
    // An event of whole days ends on the day after its last one.
    const [end, from] = [field("DTEND"), day(field("DTSTART"))];
    const until = day(end, /^\d{8}(T000000Z?)?$/.test(end) ? -1 : 0);
    const name = field("SUMMARY").replace(/\\(.)/g, "$1").slice(0, 128);
    // A rule such as "the first Monday" does not fall on the same date each year.
    const yearly = /FREQ=YEARLY/.test(field("RRULE")) && !/BYDAY/.test(field("RRULE"));
    return from ? [{ name, from, until: until > from ? until : undefined, yearly }] : [];
  });
}
