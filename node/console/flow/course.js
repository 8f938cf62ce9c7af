// What happens to a call: the way through a callflow, and a sentence about it.
import { capital, t } from "../words.js";
import { key } from "./edit.js";
import { armsOf, kindOf } from "./steps.js";

/**
 * `applying` has the time rules that apply, and `keys` what the caller presses in each menu.
 * `menus` tells which keys those menus have.
 * @param {Step | undefined} flow @param {Things} things
 * @param {{ applying: string[], keys?: string[], isAnswered?: boolean }} call
 */
export function courseOf(flow, things, { applying, keys = [], isAnswered = true }) {
  const [places, menus, parts] = [new Set([""]), [], []];
  // The caller is named when the part before was about something else.
  let isCaller = false;
  const say = (/** @type {string} */ text, isOfCaller = false) => {
    parts.push(isOfCaller && !isCaller ? t`the caller ${text}` : text);
    isCaller = isOfCaller;
  };
  for (let [step, place] = [flow, []]; step;) {
    const [kind, { children = {} }] = [kindOf(step), step];
    const arms = armsOf(step, things) ?? [];
    let branch = kind.after && children.NO_ANSWER ? "NO_ANSWER" : "_";
    if (step.data.skip_module) {
      branch = "_";
    } else if (kind.id === "hours") {
      branch = arms.find(({ rule }) => applying.includes(rule))?.branch ?? "_";
    } else if (kind.id === "menu") {
      const pressed = children[keys[menus.length]] && keys[menus.length];
      menus.push(arms.map((arm) => arm.branch).filter((one) => /^[\d*#]/.test(one)));
      branch = pressed || (["timeout", "max_retries"].find((one) => children[one]) ?? "_");
      say(pressed ? t`presses ${pressed}` : t`hears the menu and presses nothing`, true);
    } else {
      say((kind.does ?? kind.says)(step, things), Boolean(kind.does));
      if (kind.isLast || (kind.after && isAnswered)) break;
    }
    places.add(key([...place, branch]));
    place = [...place, children[branch] ? branch : "_"];
    places.add(key(place));
    step = children[place.at(-1)];
    if (!step) say(t`the call ends`);
  }
  return { places, menus, sentence: `${capital(parts.join(" → ") || t`the call ends`)}.` };
}
