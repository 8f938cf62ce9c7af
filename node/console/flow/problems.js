// Finds the step that each of the node's objections is about.
import { t } from "../words.js";
import { all } from "./edit.js";

/**
 * `steps` is by a step's `data`, which stays when the step moves, and is replaced by an edit.
 * In it, "" is the step as a whole. `others` are about the callflow's other fields.
 * @param {Step | undefined} flow @param {string[][]} problems Each a path and a message.
 */
export function located(flow, problems) {
  /** @type {Map<Doc, Record<string, string>>} */
  const steps = new Map();
  /** @type {Record<string, string>} */
  const others = {};
  const start = (/** @type {string[]} */ place) => `${["flow", ...place].join(".children.")}.`;
  for (const [path, message] of problems) {
    const [step, place] = all(flow).find(([, own]) => `${path}.`.startsWith(start(own))) ?? [];
    if (step && place) {
      const field = /^data\.(.*)/.exec(path.slice(start(place).length))?.[1] ?? "";
      const text = message.replace(/`(.*?)`/g, (_, name) => t`“${name}”`);
      steps.set(step.data, { ...steps.get(step.data), [field]: text });
    } else others[path] = message;
  }
  return { steps, others };
}
