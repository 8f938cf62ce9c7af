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
export function periodsText(periods) {
  const text = periods.map((period) => period.map(timeText).join("–")).join(", ");
  return readPeriods(text) ? text : text.replace(/\b\d:/g, "0$&");
}

/** @param {string} text */
function readTime(text) {
  const [, hour, minute = 0, half] = /^(\d\d?)(?:[:.h]?(\d\d))? *(am|pm|h|uhr)?$/i.exec(text) ?? [];
  const offset = { am: 0, pm: 12 }[half?.toLowerCase()];
  const seconds = (offset === undefined ? +hour : (+hour % 12) + offset) * 3600 + +minute * 60;
  return +minute < 60 && seconds <= DAY_S ? seconds : NaN;
}

/** Whether it could be AM or PM, unlike `01:00` and `1am`. @param {string} text */
const isBare = (text) => /^[1-9]([:.]?[0-5]\d)?$/.test(text);

/** A period that starts earlier, and ends before noon, is more likely an afternoon. */
const EARLY_S = 7 * 3600;
const NOON_S = DAY_S / 2;

/**
 * Reads `9-12, 13.30-17` or `9am-5pm`. Undefined if it is something else, or if a morning hour
 * may be meant as PM: `9-5`, `1-5`, `12-5`, `7-9pm`, `9-12, 7-9`.
 * @param {string} text @returns {number[][] | undefined}
 */
export function readPeriods(text) {
  const written = text
    .split(/[,;]/)
    .filter((one) => one.trim())
    .map((one) => one.split(/[-–]|\bto\b|\bbis\b/).map((end) => end.trim()));
  const periods = written.map((ends) => ends.map(readTime));
  const isClear = (/** @type {string[]} */ [start, end], /** @type {number} */ place) => {
    const [from, until] = periods[place];
    if (from > until) return from >= NOON_S && !(isBare(end) && until + NOON_S > from);
    const mayBeLater =
      until < NOON_S
        ? !/am$/i.test(end) && (from < EARLY_S || from < periods[place - 1]?.[0])
        : /pm$/i.test(end) && from + NOON_S < until;
    return from < until && !(isBare(start) && mayBeLater);
  };
  return written.every((it, place) => it.length === 2 && isClear(it, place)) ? periods : undefined;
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
  if (kind !== "holidays") return t`a rule from another application`;
  const own = closures.length > 0 && t`${closures.length} closures of your own`;
  const parts = [region && regionName({ id: region, state: region.slice(3) }), own];
  return parts.filter(Boolean).join(", ") || t`never`;
}

/** @typedef {{ name: string, zone?: string, isRange?: boolean, value: string }} Property */

/** The properties of each event, without those of its alarms. @param {string} text */
function eventsIn(text) {
  const whole = text.replace(/\r?\n[ \t]/g, "").replace(/^BEGIN:VALARM.*?^END:VALARM/gims, "");
  const lines = /^([\w-]+)((?:;(?:[^:"\n]|"[^"\n]*")*)?):(.*)/gm;
  return [...whole.matchAll(/^BEGIN:VEVENT(.*?)^END:VEVENT/gims)].map(([, event]) =>
    [...event.matchAll(lines)].map(([, name, parameters, value]) => ({
      name: name.toUpperCase(),
      zone: /TZID="?([^;"]*)/i.exec(parameters)?.[1],
      isRange: /RANGE=/i.test(parameters),
      value: value.trim(),
    })),
  );
}

/**
 * What clocks in a zone show at a moment, as if that were UTC.
 * @param {number} ms @param {string} [timeZone]
 */
const wallClock = (ms, timeZone) =>
  Date.parse(`${new Date(ms).toLocaleString("sv", { timeZone }).replace(" ", "T")}Z`);

/**
 * A date or time of a calendar on the office's clock, as if that were UTC.
 * @param {Omit<Property, "name">} stamp @param {string | undefined} timezone
 * @param {(zone: string) => void} unknownZone
 */
function localTime({ zone, value }, timezone, unknownZone) {
  const [, ...parts] = /^(\d{4})(\d\d)(\d\d)(?:T(\d\d)(\d\d)\d*(Z?))?$/.exec(value) ?? [];
  const [year, month, day, hour, minute, utc] = parts;
  const written = Date.UTC(+year, +month - 1, +day, +(hour ?? 0), +(minute ?? 0));
  if (!hour || !(utc || zone)) return written;
  try {
    const offset = (/** @type {number} */ ms) => (utc ? 0 : wallClock(ms, zone) - ms);
    return wallClock(written - offset(written - offset(written)), timezone);
  } catch {
    unknownZone(zone);
    return written;
  }
}

/** @param {string} duration Such as P1DT2H. */
function durationMs(duration) {
  const units = /** @type {Record<string, number>} */ ({ W: 7 * DAY_S, D: DAY_S, H: 3600, M: 60 });
  const parts = [...duration.matchAll(/(\d+)([WDHM])/g)];
  return parts.reduce((sum, [, count, unit]) => sum + +count * units[unit] * 1000, 0);
}

const dayOf = (/** @type {number} */ ms) => new Date(ms).toJSON().slice(0, 10);
const clockOf = (/** @type {number} */ ms) =>
  ms % (DAY_S * 1000) ? new Date(ms).toJSON().slice(11, 16) : undefined;

/** @param {string} name @param {number} start @param {number} end @returns {Closure} */
function closureOf(name, start, end) {
  const [from, until] = [dayOf(start), dayOf(end - 1)];
  const days = { from, until: until > from ? until : undefined };
  return { name, ...days, start: clockOf(start), end: clockOf(end), yearly: false };
}

/**
 * The events of an iCalendar file as closures. `tell` hears what is left out or in doubt.
 * @param {string} text @param {string} [timezone] The office's.
 * @param {(remark: string) => void} [tell] @returns {Closure[]}
 */
export function readCalendar(text, timezone, tell = () => {}) {
  const events = eventsIn(text);
  const all = (/** @type {Property[]} */ event, /** @type {string} */ name) =>
    event.filter((one) => one.name === name);
  const field = (/** @type {Property[]} */ event, /** @type {string} */ name) =>
    all(event, name)[0]?.value ?? "";
  const changes = events.filter((event) => field(event, "RECURRENCE-ID"));
  if (events.length < (text.match(/^BEGIN:VEVENT/gim)?.length ?? 0)) {
    tell(t`The file is cut off: its last event is left out.`);
  }
  return events.flatMap((event) => {
    const name = field(event, "SUMMARY")
      .replace(/\\n/gi, " ")
      .replace(/\\(.)/g, "$1")
      .slice(0, 128);
    const leaveOut = (/** @type {string} */ why) => {
      tell(t`${name} is left out: ${why}`);
      return /** @type {Closure[]} */ ([]);
    };
    const local = (/** @type {Omit<Property, "name">} */ stamp) =>
      localTime(stamp, timezone, (zone) => tell(t`Times in ${zone} count as the office's time.`));
    const times = (/** @type {Property[]} */ properties) =>
      properties.flatMap(({ zone, value }) =>
        value.split(",").map((value) => local({ zone, value })),
      );
    if (/^CANCELL?ED/i.test(field(event, "STATUS"))) return leaveOut(t`it is canceled.`);
    const [[start], [given]] = [times(all(event, "DTSTART")), times(all(event, "DTEND"))];
    const isWholeDay = field(event, "DTSTART").length === 8;
    const written = given === undefined ? durationMs(field(event, "DURATION")) : given - start;
    const length = written || (isWholeDay ? DAY_S * 1000 : 0);
    // A repeat that was moved or canceled is an event of its own.
    const moved = field(event, "RECURRENCE-ID")
      ? []
      : changes
          .filter((other) => field(other, "UID") === field(event, "UID"))
          .flatMap((other) => all(other, "RECURRENCE-ID"));
    const [more, canceled] = [
      times(all(event, "RDATE")),
      times([...all(event, "EXDATE"), ...moved]),
    ];
    if ([start, written, ...more, ...canceled].some((ms) => !Number.isFinite(ms))) {
      return leaveOut(t`its dates cannot be read.`);
    }
    if (length <= 0) return leaveOut(t`it has no end.`);
    const [rule, ...others] = [...all(event, "RRULE"), ...all(event, "EXRULE")];
    const isShifted = dayOf(start).replaceAll("-", "") !== field(event, "DTSTART").slice(0, 8);
    const isOdd =
      others.length > 0 ||
      moved.some((one) => one.isRange) ||
      /HOUR|MINUTE|SECOND/.test(rule?.value);
    if (rule && (isOdd || isShifted)) return leaveOut(t`it repeats in a way that closures cannot.`);
    const closure = closureOf(name, start, start + length);
    const except = canceled.map(dayOf);
    const single = [...(rule ? [] : [start]), ...more].filter((ms) => !except.includes(dayOf(ms)));
    const singles = [...new Set(single)].map((ms) => closureOf(name, ms, ms + length));
    if (!rule) return singles;
    const lastDay = (/** @type {string} */ _, /** @type {string} */ value) => {
      const sinceMidnight = value.length > 8 ? start % (DAY_S * 1000) : 0;
      // Exchange ends a series of whole days with its last midnight, in UTC.
      const isMidnight = isWholeDay && value.endsWith("00Z");
      const ms = isMidnight
        ? local({ value: value.slice(0, -1) }) + (DAY_S / 2) * 1000
        : local({ value }) - sinceMidnight;
      return `UNTIL=${dayOf(ms).replaceAll("-", "")}`;
    };
    const repeats = /^FREQ=YEARLY(;INTERVAL=1)?$/.test(rule.value)
      ? { yearly: true }
      : { rrule: rule.value.replace(/UNTIL=(\d{8}(?:T\d{6}Z?)?)/, lastDay) };
    return [{ ...closure, ...repeats, except: except.length ? except : undefined }, ...singles];
  });
}
