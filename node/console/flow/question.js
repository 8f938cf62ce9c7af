// Answers the question that people have: what happens if somebody calls?
import { WEEKDAYS, dayName, useApplying } from "../hours.js";
import { html, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { courseOf } from "./course.js";

const DAY_MS = 86_400_000;

/** The next date with a weekday. @param {string} today @param {number} day From 0 for Monday. */
function next(today, day) {
  const date = new Date(today);
  const ahead = (day + 8 - date.getUTCDay()) % 7;
  return new Date(date.getTime() + ahead * DAY_MS).toJSON().slice(0, 10);
}

/**
 * The way of the call that people ask about, and the line in which they ask.
 * @param {Step | undefined} flow @param {Things} things
 */
export function useQuestion(flow, things) {
  const first = { day: "now", date: "", time: "10:00", keys: [], isAnswered: true };
  const [question, setQuestion] = useState(first);
  const { day, time, keys, isAnswered } = question;
  const today = useApplying()?.at.slice(0, 10);
  const date = question.date || today;
  const asked = day !== "now" && today && `${day === "date" ? date : next(today, +day)}T${time}`;
  // The last answer stays until the next one has come.
  const [known, answer] = [useRef([]), useApplying(asked || undefined)];
  known.current = answer?.applying ?? known.current;
  const course = courseOf(flow, things, { applying: known.current, keys, isAnswered });
  const set = (/** @type {object} */ change) => setQuestion({ ...question, ...change });
  /** @type {(label: string, value: string, options: string[][], choose: Function) => any} */
  const choice = (label, value, options, choose) => html`
    <select aria-label=${label} value=${value} onChange=${(event) => choose(event.target.value)}>
      ${options.map(([own, text]) => html`<option value=${own}>${text}</option>`)}
    </select>`;
  const field = (/** @type {string} */ type, /** @type {string} */ label, value = "") => html`
    <input type=${type} aria-label=${label} value=${value} required
      onInput=${({ target }) => target.value && set({ [type]: target.value })} />`;
  const weekdays = WEEKDAYS.map((_, one) => [`${one}`, t`on ${dayName(one, "long")}`]);
  const days = [["now", t`now`], ...weekdays, ["date", t`on a date`]];
  const fork = ({ label, options, chosen }, /** @type {number} */ place) =>
    choice(label, chosen, options, (key) =>
      set({ keys: Object.assign(keys.slice(0, place), { [place]: key }) }),
    );
  const answers = [
    ["true", t`and somebody answers`],
    ["false", t`and nobody answers`],
  ];
  const line = html`
    <div class="question">
      ${t`If somebody calls`} ${choice(t`Day`, day, days, (chosen) => set({ day: chosen }))}
      ${day === "date" && field("date", t`Date`, date)}
      ${day !== "now" && field("time", t`Time`, time)}
      ${course.forks.map(fork)}
      ${choice(t`Answer`, `${isAnswered}`, answers, (is) => set({ isAnswered: is === "true" }))}
      <strong role="status">${answer ? course.sentence : "…"}</strong>
    </div>`;
  return { places: course.places, line };
}
