// Sends requests to the node, and notices when it falls silent.
import { announce } from "./changes.js";
import { learn, stated, t } from "./words.js";

/** After this time without an answer, a node counts as silent. */
const PATIENCE_S = 8;

/** Since when the node has not answered, in Unix milliseconds; 0 while it does. */
export let silentSince = 0;

/** What the node has said about the last write. */
export let warned = { page: "", path: "", warnings: /** @type {Warning[]} */ ([]) };

/** The requests that look like writes, but change nothing that pages show. */
const LEAVES_PAGES =
  /dry_run|validation|preview=true|^\/v2\/session|\/(preview|browser_phone|speech\/test)\b/;

/** What reads the pages' data again, given the path of a write. @type {Reloader[]} */
const reloaders = [];

/** @typedef {(path: string) => Promise<unknown>} Reloader */

/** The path of the latest write, if pages do not show it yet. */
let unshown = "";

/** How many calls of `inBulk` are running. */
let bulks = 0;

/** Has a cache follow every write, so that no writer needs to know it. @param {Reloader} reload */
export const afterWrites = (reload) => reloaders.push(reload);

async function showWrites() {
  if (bulks || !unshown) return;
  const path = unshown;
  unshown = "";
  await Promise.allSettled(reloaders.map((reload) => reload(path)));
}

/** Reloads the pages' data once for many writes. @param {() => Promise<unknown>} writes */
export async function inBulk(writes) {
  bulks++;
  await writes().finally(() => {
    bulks--;
    return showWrites();
  });
}

/** Why a request has failed. */
export class Refusal extends Error {
  /** @param {string} message @param {number} status @param {Record<string, string>} fields */
  constructor(message, status = 0, fields = {}) {
    super(message);
    this.status = status;
    /** What is wrong with each field. */
    this.fields = fields;
    /** The node's word for the reason. */
    this.code = "";
  }
}

/** @param {boolean} isSilent */
function note(isSilent) {
  if (isSilent === Boolean(silentSince)) return;
  silentSince = isSilent ? Date.now() : 0;
  announce();
}

/** @param {number} status @param {any} answer */
function refusal(status, answer) {
  const details = Object.entries(answer.data ?? {}).filter(([, rules]) => rules instanceof Object);
  const fields = (status === 400 ? details : []).map(([field, rules]) => {
    const messages = Object.values(rules).map(
      (rule) => stated(rule.message ?? "") + (rule.cause ? `: ${rule.cause}` : ""),
    );
    // An entry of a list is wrong in the field with the whole list.
    return [field.replace(/\.\d+$/, ""), messages.join(" ")];
  });
  const text = answer.data?.message ?? answer.message ?? t`The phone system has refused this.`;
  const message = fields.map(([, why]) => why).join(" ") || stated(text);
  const code = answer.error === `${status}` ? answer.message : answer.error;
  return Object.assign(new Refusal(message, status, Object.fromEntries(fields)), { code });
}

/**
 * Sends a request, and returns the whole answer. `data` can be a file. Writes are strict, unless
 * the path says otherwise. When one returns, the pages show its effects.
 * @param {string} method @param {string} path @param {unknown} [data] @param {number} [seconds]
 * @param {Record<string, string>} [headers]
 * @returns {Promise<any>}
 */
export async function exchange(method, path, data, seconds = PATIENCE_S, headers = {}) {
  const file = data instanceof Blob && data;
  const isWrite = method !== "GET" && path.startsWith("/v2/accounts");
  const joint = path.includes("?") ? "&" : "?";
  const strict = isWrite && !path.includes("strict=") ? `${joint}strict=true` : "";
  let response, text;
  try {
    response = await fetch(path + strict, {
      method,
      cache: "no-store",
      headers: {
        ...(!file && { "Content-Type": "application/json" }),
        Prefer: "message-codes",
        ...headers,
      },
      body: file || (data === undefined ? undefined : JSON.stringify({ data })),
      signal: AbortSignal.timeout(seconds * 1000),
    });
    text = await response.text();
  } catch {
    note(true);
    throw new Refusal(t`The phone system does not answer. Check the result before you try again.`);
  }
  // A proxy whose node is gone answers with a page of its own.
  const isFromNode = response.headers.get("Content-Type") === "application/json";
  note(!isFromNode);
  const answer = isFromNode ? JSON.parse(text) : {};
  learn(answer.messages);
  // A refused request may have done a part of its work.
  if (isFromNode && method !== "GET" && !LEAVES_PAGES.test(path)) {
    unshown = path;
    await showWrites();
  }
  if (!response.ok || !isFromNode) throw refusal(response.status, answer);
  if (isWrite && !/dry_run|validation/.test(path) && (answer.warnings || path === warned.path)) {
    warned = { page: location.pathname, path, warnings: answer.warnings ?? [] };
    announce();
  }
  return answer;
}

/** Sends a request, and returns the `data` of the answer. @type {typeof exchange} */
export const ask = async (...request) => (await exchange(...request)).data;
