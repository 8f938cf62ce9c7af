// Lists that can be too long to read whole. The node then searches, sorts and pages them.
import { useAnswer } from "../store.js";
import { useEffect, useRef, useState } from "../ui.js";
import { PAGE_ROWS } from "./paging.js";

/** How long typing has to pause before the node is asked. */
const TYPING_MS = 250;

/** The most rows that the node sends unpaged, and in one page. */
const [UNPAGED_MAX, PAGE_MAX] = [10_000, 1000];

/**
 * `path` ends with the parameters of the list, and `sort` is its usual `sort_by`.
 * @typedef {{ path: string, sort?: string }} Source
 * @typedef {{ text: string, sort?: string, page?: number, needsAll?: boolean }} Wanted
 */

/** What has been typed, once the typing pauses. @param {string} typed */
export function useSettled(typed) {
  const [text, setText] = useState(typed.trim());
  useEffect(() => {
    const timer = setTimeout(() => setText(typed.trim()), TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return text;
}

/** @param {Source} source @param {Record<string, string>} parameters */
function pathWith({ path, sort = "name" }, parameters) {
  const query = new URLSearchParams({ sort_by: sort, ...parameters });
  return `${path}${path.includes("?") ? "&" : "?"}${query}`;
}

/** The answer with a list's first rows. @param {Source | undefined} source */
export const useFirstPage = (source) =>
  useAnswer(source && pathWith(source, { page_size: `${PAGE_ROWS}` }), 60);

/**
 * The rows of a list. If it is `isWhole`, nothing has been searched, sorted or cut off. Otherwise
 * `total` says how many rows the text has found, and with `needsAll` they come as one page.
 * @param {Source | undefined} source @param {Wanted} wanted
 * @returns {{ rows?: any[], total: number, isWhole: boolean, refusal?: Error }}
 */
export function useSearched(source, { text: typed, sort, page = 0, needsAll }) {
  const first = useFirstPage(source);
  const text = useSettled(typed);
  const count = first.answer?.total ?? 0;
  const isWhole = count <= PAGE_ROWS;
  /** @type {Record<string, string>} */
  const all = count > UNPAGED_MAX ? { page_size: `${PAGE_MAX}` } : { paginate: "false" };
  const one = { page_size: `${PAGE_ROWS}`, start_key: `${page * PAGE_ROWS}` };
  const isFirst = isWhole || !(text || sort || page || needsAll);
  const sorted = source && { ...source, sort: sort || source.sort };
  const other = useAnswer(
    !isFirst && sorted && pathWith(sorted, { text, ...(needsAll ? all : one) }),
    60,
  );
  const { answer, refusal } = isFirst ? first : other;
  // The previous rows stay until the next ones have come.
  const shown = useRef(answer);
  shown.current = answer ?? shown.current;
  return { rows: shown.current?.data, total: shown.current?.total ?? 0, isWhole, refusal };
}
