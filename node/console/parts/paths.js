// How a node reaches the others, where that is not directly.
import { t } from "../words.js";

/** A line for each kind of path. @param {Member} node @param {Member[]} members */
export function pathsOf(node, members) {
  const nameOf = (/** @type {string} */ id) => members.find((one) => one.id === id)?.name ?? id;
  const names = (/** @type {string[]} */ ids) => ids.map(nameOf).join(", ");
  const lines = [];
  if (node.state !== "down" && !node.address && node.via?.length) {
    lines.push(t`Behind NAT, reached through ${names(node.via)}`);
  }

  /** @type {Map<string, string[]>} */
  const byRelays = new Map();
  const paths = node.paths ?? [];
  for (const { to, via } of paths.filter(({ state }) => state === "relayed")) {
    byRelays.set(names(via), [...(byRelays.get(names(via)) ?? []), to]);
  }
  for (const [relays, ends] of byRelays) {
    const through = relays || t`a relay`;
    lines.push(t`Reaches ${names(ends)} through ${through}`);
  }

  const blocked = paths.filter(({ state }) => state === "blocked").map(({ to }) => to);
  if (blocked.length) lines.push(t`No path to ${names(blocked)}`);
  return lines;
}
