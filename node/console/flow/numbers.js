// A callflow's numbers and patterns as people write them: +4989123456XX is a block of DIDs.

/** Calls arrive in E.164, so a longer block needs its +. */
const BLOCK = /^(?=[+*]|[1-9].{1,5}$)([+*\d]+)(X+)$/i;

/** The pattern for a block, which captures the digits at its Xs. @param {string} typed */
export function patternOf(typed) {
  const [, start, digits] = BLOCK.exec(typed.replace(/\(0\)|[ ()/-]/g, "")) ?? [];
  return start && `^${start.replace(/[+*]/g, "\\$&")}(\\d{${digits.length}})$`;
}

/** Such as *72… or 2XX. A more complex pattern stays as it is. @param {string} pattern */
export function patternText(pattern) {
  const simple = /^\^((?:\\[+*]|\d)+)\((?:\\d|\[0-9\])(?:\{(\d\d?)\}|[+*])\)\$$/.exec(pattern);
  if (!simple) return pattern;
  return simple[1].replaceAll("\\", "") + (simple[2] ? "X".repeat(+simple[2]) : "…");
}

/** @param {string} pattern */
export const isBlock = (pattern) => patternOf(patternText(pattern)) === pattern;

/** All that reaches a callflow. @param {Doc} callflow @returns {string[]} */
export const numbersOf = ({ numbers = [], patterns = [] }) => [
  ...numbers,
  ...patterns.map(patternText),
];

/** @param {Doc} callflow */
export const isStarCode = (callflow) =>
  Boolean(callflow.featurecode) || numbersOf(callflow).some((one) => one.startsWith("*"));
