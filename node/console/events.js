// Events say that something has changed, and lists say what is true. So a lost event costs some
// seconds, and never leaves a wrong call on the screen.
import { refresh } from "./store.js";

/** Pages read a list four times a second at most. */
const GATHERING_MS = 250;

/** How often a stream that has ended is opened again. */
const RETRY_MS = 3000;

/** The paths that each event concerns. @type {Record<string, RegExp>} */
const CONCERNS = {
  notice: /\/(notices|emergency$)/,
  emergency_call: /\/emergency_calls/,
  call_record: /\/calls(?!\/live|\/today)|\/recordings|\/messages/,
  missed: /./,
};
for (const what of ["create", "answer", "bridge", "unbridge", "park", "destroy"]) {
  CONCERNS[`channel_${what}`] = /\/calls\/live/;
}
for (const what of ["registered", "unregistered"]) CONCERNS[`device_${what}`] = /\/devices\/status/;
for (const what of ["created", "edited", "deleted"]) {
  CONCERNS[`doc_${what}`] =
    /\/(people|users|devices|vmboxes|recordings|phone_numbers|hours)|full_docs/;
}

/**
 * Keeps the lists of an account fresh. Returns the function that stops this.
 * @param {string} account
 */
export function follow(account) {
  /** @type {Set<string>} */
  const waiting = new Set();
  /** @type {EventSource | undefined} */
  let stream;
  const flush = () => {
    refresh(new RegExp([...waiting].join("|")));
    waiting.clear();
  };
  const adjust = () => {
    // Browsers allow six connections to a server, for all tabs together.
    if (document.hidden) return stream?.close();
    if (stream && stream.readyState !== EventSource.CLOSED) return;
    if (stream) refresh();
    stream = new EventSource(`/v2/events?account=${account}&event=${Object.keys(CONCERNS)}`);
    stream.addEventListener("message", ({ data }) => {
      if (!waiting.size) setTimeout(flush, GATHERING_MS);
      waiting.add((CONCERNS[JSON.parse(data).event] ?? CONCERNS.missed).source);
    });
  };
  const timer = setInterval(adjust, RETRY_MS);
  document.addEventListener("visibilitychange", adjust);
  adjust();
  return () => {
    clearInterval(timer);
    document.removeEventListener("visibilitychange", adjust);
    stream?.close();
  };
}
