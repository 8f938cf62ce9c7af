// Only admins can act on how the system is built, so nobody else reads about it.
import { t } from "./words.js";

/** The verb "switch" does not count. */
const JARGON =
  /\b(nodes?|edge|cluster|(free)?switch(es)?(?! (it|this|off)\b)|callflows?|mod(ules?|_\w+))\b/gi;

/** @param {string} text */
const termsIn = (text) => text.match(JARGON)?.length ?? 0;

const lost = () => t`The connection is lost`;

/** What employees need to know anyway, by code. @type {Record<string, (who: string) => string>} */
const REWORDED = {
  the_switch_rings: (who) => t`The phone rings for ${who}`,
  callflow_or_application_ends_call: () => t`The phone system ends the call`,
  no_callflow_or_default_route: () => t`this number cannot be called`,
  switch_drops_call_because_no: lost,
  switch_ends_call_because_has: lost,
  switch_ends_call_because_no: lost,
  switch_stops_or_crashes_and: lost,
};

export const systemProblem = () =>
  t`The phone system cannot do this now. Try again, or tell your administrator.`;

/**
 * What an employee reads in place of a sentence of the node, if that has jargon. Its arguments do
 * not count: a caller can be named Node Ltd.
 * @param {string} text In English. @param {NodeMessage} [message]
 */
export function withoutJargon(text, { code, arguments: values } = { code: "", arguments: [] }) {
  if (termsIn(text) <= termsIn(values.join(" "))) return undefined;
  return REWORDED[code] ?? systemProblem;
}
