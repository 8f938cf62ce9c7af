// Draws components again when something changes that they share.
import { useEffect, useState } from "./ui.js";

/** @type {Set<() => void>} */
const watchers = new Set();

export const announce = () => watchers.forEach((watcher) => watcher());

export function useChanges() {
  const [, redraw] = useState(0);
  useEffect(() => {
    const watcher = () => redraw((/** @type {number} */ count) => count + 1);
    watchers.add(watcher);
    return () => watchers.delete(watcher);
  }, []);
}

/** Draws again every second, for clocks that run. @returns {number} */
export function useNow() {
  const [now, setNow] = useState(Date.now());
  useEffect(() => {
    const ticking = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(ticking);
  }, []);
  return now;
}
