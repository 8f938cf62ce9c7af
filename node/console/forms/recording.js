// Call recording as one choice. Whatever else the schema allows is an exception.
import { t } from "../words.js";

/** The choice for rules that none of the others describes. */
export const OWN = "own";

const DIRECTIONS = ["any", "inbound", "outbound"];
const NETWORKS = ["any", "onnet", "offnet"];

/** Each choice is the direction and the network of its one rule. */
const choices = () => [
  ["", t`Default`],
  ["off", t`No calls`],
  ["any any", t`All calls`],
  ["any offnet", t`Outside calls`],
  ["inbound offnet", t`Inbound outside calls`],
  ["outbound offnet", t`Outbound outside calls`],
];

/** @param {Doc | undefined} recording @returns {[string, Doc][]} */
const rulesIn = (recording) =>
  Object.entries(recording ?? {}).flatMap(([direction, networks]) =>
    Object.entries(networks ?? {}).map(
      ([network, rule]) => /** @type {[string, Doc]} */ ([`${direction} ${network}`, rule ?? {}]),
    ),
  );

/** What a `call_recording` amounts to, and the options for it. @param {Doc} [recording] */
export function recordingOf(recording) {
  const rules = rulesIn(recording);
  const [[place, rule] = ["", {}]] = rules;
  const word = rule.enabled || !place ? place : place === "any any" && "off";
  const known = rules.length < 2 && choices().find(([own]) => own === word);
  const options = known ? choices() : [...choices(), [OWN, t`As the exceptions say`]];
  return { choice: known ? known[0] : OWN, rule, options };
}

/**
 * The `call_recording` for a choice. It keeps the other settings of the present rule.
 * @param {string} choice @param {Doc} [present] @param {object} [settings]
 */
export function recordingFor(choice, present, settings) {
  if (choice === OWN) return present;
  if (!choice) return undefined;
  const [direction, network] = choice === "off" ? ["any", "any"] : choice.split(" ");
  const rule = { ...recordingOf(present).rule, ...settings, enabled: choice !== "off" };
  return { [direction]: { [network]: rule } };
}

/** A patch that leaves only these rules. @param {Doc} [recording] */
export function recordingPatch(recording) {
  const networks = (/** @type {string} */ direction) =>
    recording?.[direction] && NETWORKS.map((one) => [one, recording[direction][one] ?? null]);
  const directions = [...DIRECTIONS, "account", "endpoint"].map((direction) => [
    direction,
    networks(direction) ? Object.fromEntries(networks(direction)) : null,
  ]);
  return recording ? Object.fromEntries(directions) : null;
}
