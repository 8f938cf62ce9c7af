// Changes to a callflow. A place is the list of branches that lead to a step: [] is the first step,
// and ["_", "2"] the one after key 2 of the menu that comes second. No function changes its input.

/** @param {Step | undefined} flow @param {string[]} place @returns {Step | undefined} */
export const at = (flow, place) => place.reduce((step, branch) => step?.children?.[branch], flow);

/** @param {string[]} place */
export const key = (place) => place.join("/");

/** The callflow with another step, or none, at a place. @returns {Step | undefined} */
export function put(
  /** @type {Step} */ flow,
  /** @type {string[]} */ place,
  /** @type {Step=} */ step,
) {
  if (!place.length) return step;
  const [branch, ...rest] = place;
  const { [branch]: below, ...others } = flow.children ?? {};
  const next = put(below, rest, step);
  return { ...flow, children: next ? { ...others, [branch]: next } : others };
}

/**
 * Puts a step in front of what is at a place.
 * @param {Step} flow @param {string[]} place @param {Step} step
 */
export function insert(flow, place, step) {
  const next = at(flow, place);
  return put(flow, place, next ? { ...step, children: { ...step.children, _: next } } : step);
}

/**
 * Takes a step out. What comes after it moves up, and its other branches go with it.
 * @param {Step} flow @param {string[]} place
 */
export const remove = (flow, place) => put(flow, place, at(flow, place)?.children?._);

/**
 * Moves a step in front of another place. Its other branches go with it.
 * @param {Step} flow @param {string[]} from @param {string[]} to
 */
export function move(flow, from, to) {
  const isBelow = key(to.slice(0, from.length)) === key(from);
  if (isBelow && to[from.length] !== "_") return flow;
  const step = at(flow, from);
  // The steps after it move up, and so does a target among them.
  const target = isBelow ? to.toSpliced(from.length, 1) : to;
  return insert(remove(flow, from), target, put(step, ["_"], undefined));
}

/**
 * All steps with their places, the deepest first.
 * @param {Step | undefined} flow @param {string[]} place @returns {[Step, string[]][]}
 */
export function all(flow, place = []) {
  const below = Object.entries(flow?.children ?? {});
  const others = below.flatMap(([branch, child]) => all(child, [...place, branch]));
  return flow ? [...others, [flow, place]] : [];
}

/** @param {unknown} value */
const isObject = (value) => value instanceof Object && !Array.isArray(value);

/** What turns one object into another, as a JSON merge patch. @returns {Record<string, any>} */
export function difference(/** @type {object} */ before, /** @type {object} */ after) {
  const changes = Object.keys({ ...before, ...after }).flatMap((field) => {
    const [old, next] = [before[field], after[field]];
    if (isObject(old) && isObject(next)) {
      const inner = difference(old, next);
      return Object.keys(inner).length ? [[field, inner]] : [];
    }
    return JSON.stringify(old) === JSON.stringify(next) ? [] : [[field, next ?? null]];
  });
  return Object.fromEntries(changes);
}

/**
 * `latest` with the changes from `base` to `draft`. Where both have changed, the draft wins.
 * @param {any} base @param {any} draft @param {any} latest @returns {any}
 */
export function rebased(base, draft, latest) {
  const isBase = (/** @type {unknown} */ one) => JSON.stringify(one) === JSON.stringify(base);
  if (isBase(draft)) return latest;
  if (isBase(latest)) return draft;
  if (isObject(draft ?? base) && isObject(latest)) {
    const field = (/** @type {string} */ it) => [it, rebased(base?.[it], draft?.[it], latest[it])];
    return Object.fromEntries(Object.keys({ ...latest, ...draft }).map(field));
  }
  if (![base, draft, latest].every(Array.isArray) || base.length !== latest.length) return draft;
  // Such as a trunk's gateways. An entry may have moved, or else have been edited in its place.
  return draft.map((/** @type {unknown} */ one, /** @type {number} */ place) => {
    if (base.includes(one)) return latest[base.indexOf(one)];
    const isInPlace = draft.length >= base.length && !draft.includes(base[place]);
    return isInPlace ? rebased(base[place], one, latest[place]) : one;
  });
}
