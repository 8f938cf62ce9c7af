// What happens to a call: the way through a callflow, and a sentence about it.
import { formatNumber } from "../phone-numbers.js";
import { capital, t } from "../words.js";
import { key } from "./edit.js";
import { armAt, armsOf, kindOf } from "./steps.js";

/**
 * `applying` has the time rules that apply, and `keys` the branch that the call takes at each
 * fork, such as a menu. `forks` has their labels and options.
 * @param {Step | undefined} flow @param {Things} things
 * @param {{ applying: string[], keys?: string[], isAnswered?: boolean }} call
 */
export function courseOf(flow, things, { applying, keys = [], isAnswered = true }) {
  const [places, forks, parts] = [new Set([""]), [], []];
  // The caller is named when the part before was about something else.
  let isCaller = false;
  const say = (/** @type {string} */ text, isOfCaller = false) => {
    parts.push(isOfCaller && !isCaller ? t`the caller ${text}` : text);
    isCaller = isOfCaller;
  };
  const fork = (/** @type {string} */ label, /** @type {string[][]} */ options) => {
    const chosen = options.find(([own]) => own === keys[forks.length]) ?? options[0];
    forks.push({ label, options, chosen: chosen[0] });
    return chosen;
  };
  for (let [step, place] = [flow, []]; step;) {
    const [kind, { children = {} }] = [kindOf(step), step];
    const arms = armsOf(step, things) ?? [];
    const rings = kind.after && !kind.ringsNobody?.(step, things);
    let branch = rings && children.NO_ANSWER ? "NO_ANSWER" : "_";
    const outcomes = [
      ["_", t`It succeeds`],
      ["failed", t`It cannot be played`],
    ];
    if (step.data.skip_module) {
      branch = "_";
    } else if (kind.unplayable && children.failed && fork(kind.name, outcomes)[0] === "failed") {
      branch = "failed";
      say(kind.unplayable);
    } else if (kind.id === "hours") {
      branch = armAt(arms, applying)?.branch ?? "_";
    } else if (kind.id === "menu") {
      const digits = arms.map((arm) => arm.branch).filter((one) => /^[\d*#]/.test(one));
      const options = digits.map((one) => [one, t`and presses ${one}`]);
      const [pressed] = fork(t`Key`, [["", t`and presses nothing`], ...options]);
      branch = pressed || (["timeout", "max_retries"].find((one) => children[one]) ?? "_");
      say(pressed ? t`presses ${pressed}` : t`hears the menu and presses nothing`, true);
    } else {
      say((kind.does ?? kind.says)(step, things), Boolean(kind.does));
      if (step.data.endless_playback) parts.push(t`it repeats`);
      if (kind.isLast || step.data.endless_playback || (rings && isAnswered)) break;
      if (kind.forks || kind.failure) {
        // The last branch is that of an ordinary call.
        const options = kind.forks
          ? arms.toReversed().map((arm) => [arm.branch, arm.label])
          : [
              ["", t`It succeeds`],
              ["_", kind.failure],
            ];
        const isCovered = options.some(([own]) => own === "nomatch");
        const [chosen, label] = fork(
          kind.name,
          options.filter(([own]) => !isCovered || own !== "_"),
        );
        if (!chosen) break;
        branch = chosen;
        parts.push(`${parts.pop()} (${label})`);
      }
    }
    places.add(key([...place, branch]));
    place = [...place, children[branch] ? branch : "_"];
    places.add(key(place));
    step = children[place.at(-1)];
    if (!step) say(t`the call ends`);
  }
  return {
    places,
    forks,
    sentence: `${capital(formatNumber(parts.join(" → ")) || t`the call ends`)}.`,
  };
}

/**
 * The time rules that decide calls through a flow now. An earlier rule overrides those after it.
 * @param {Step | undefined} step @param {Things} things @param {string[]} applying
 * @returns {string[]}
 */
export function decidingRules(step, things, applying) {
  if (!step) return [];
  const { children = {} } = step;
  const onward = (/** @type {Step} */ next) => decidingRules(next, things, applying);
  if (kindOf(step).id !== "hours") return Object.values(children).flatMap(onward);
  const { rule, branch = "_" } = armAt(armsOf(step, things) ?? [], applying) ?? {};
  return [...(rule ? [rule] : []), ...onward(children[branch] ?? children._)];
}
