// What the preview says about the steps that have a generated form.
import { list, locale, t } from "../words.js";

/** @typedef {string | ((things: Things) => string)} Phrase */

/** @param {Phrase} phrase @returns {AboutStep<string>} */
const told = (phrase) => (_, things) => (typeof phrase === "string" ? phrase : phrase(things));

/** What happens. @param {Phrase} phrase @param {Partial<Kind>} [rest] */
const says = (phrase, rest) => ({ says: told(phrase), ...rest });

/** What the caller does. @param {Phrase} phrase @param {Partial<Kind>} [rest] */
const does = (phrase, rest) => ({ does: told(phrase), ...rest });

/** How many characters of a text or URL fit on a step. */
const DETAIL_MAX = 60;

/** These modules continue only if they fail. */
const LAST = { isLast: true };

/** @param {Things} things @param {string[]} ids */
const names = (things, ids = []) => list([ids].flat().filter(Boolean).map(things.name)) || "…";

/** @param {string} key @param {Record<string, string>} texts The first is the default. */
const by = (key, texts) => texts[key] ?? Object.values(texts)[0];

/** @param {string} action @param {string} what */
const switches = (action, what) =>
  by(action, {
    toggle: t`turns ${what} on or off`,
    activate: t`turns ${what} on`,
    enable: t`turns ${what} on`,
    deactivate: t`turns ${what} off`,
    disable: t`turns ${what} off`,
    reset: t`returns ${what} to its schedule`,
    update: t`changes the number for ${what}`,
  });

/** @param {string} action @param {string} where */
const agent = (action, where) =>
  by(action, {
    login: t`logs in to ${where}`,
    logout: t`logs out of ${where}`,
    pause: t`takes a break from ${where}`,
    resume: t`takes calls from ${where} again`,
  });

/** @param {(string | undefined)[]} parts */
function callerId(...parts) {
  const text = parts.filter(Boolean).join(" ");
  return says(text ? t`the caller ID becomes “${text}”` : t`the caller ID is restored`);
}

/** Such a step's branch `failed` is only drawn once it has a step. @param {string} [detail] */
export const audio = (detail) => ({
  forks: false,
  unplayable: t`the audio cannot be played`,
  ...(detail && {
    detail: () => (detail.length > DETAIL_MAX ? `${detail.slice(0, DETAIL_MAX)}…` : detail),
  }),
});

/** @type {Record<string, (data: Doc, step: Step) => Partial<Kind>>} */
const PHRASES = {
  acdc_agent: ({ action }) => does(agent(action, t`their queues`)),
  acdc_queue: ({ action, id }) => does((things) => agent(action, things.name(id))),
  answer: () => says(t`the call is answered`),
  branch_variable: ({ variable = "…" }) => says(t`the variable “${variable}” is checked`),
  call_forward: ({ action }) => does(switches(action, t`call forwarding`)),
  cidlistmatch: ({ id }) => says((things) => t`the caller is looked up in ${things.name(id)}`),
  collect_dtmf: ({ max_digits: most = 1 }) =>
    does(most > 1 ? t`enters up to ${most} digits` : t`enters a digit`),
  conference: () => does(t`enters the number of a conference and joins it`, LAST),
  dial: ({ to }) => says(t`it rings ${list([to].flat().filter(Boolean).map(String)) || "…"}`),
  directory: ({ id }) => does((things) => t`dials by name in ${things.name(id)}`),
  disa: () => does(t`enters the PIN and dials a number`),
  do_not_disturb: ({ action, id }) =>
    does((things) => switches(action, id ? t`DND for ${things.name(id)}` : t`DND`)),
  dynamic_cid: ({ caller_id }) => callerId(caller_id?.name, caller_id?.number),
  group_pickup: ({ device_id, user_id, group_id }) =>
    does((things) => t`picks up a call for ${things.name(device_id || user_id || group_id)}`),
  group_pickup_feature: () => does(t`picks up a call for the dialed extension`),
  hotdesk: ({ action }) =>
    does(
      by(action, {
        toggle: t`logs in or out at this phone`,
        login: t`logs in at this phone`,
        logout: t`logs out at this phone`,
      }),
    ),
  intercom: () => does(t`calls the dialed extension with auto-answer`),
  lookupcidname: ({ lists }) =>
    says((things) => t`the caller’s name is taken from ${names(things, lists)}`),
  noop: () => says(t`nothing happens`),
  page_group({ endpoints }) {
    const ids = [endpoints].flat().map((one) => one?.id);
    return does((things) => t`pages ${names(things, ids)}`, LAST);
  },
  park: ({ action }) =>
    says(
      by(action, {
        auto: t`the call is parked, or a parked call is retrieved`,
        park: t`the call is parked`,
        retrieve: t`a parked call is retrieved`,
      }),
      LAST,
    ),
  pivot: ({ voice_url = "…" }) => says(t`the next steps come from ${voice_url}`),
  play({ id = "" }) {
    if (!/^https?:/.test(id)) return does(t`hears a tone`, audio());
    const wrong = () => !URL.canParse(id) && t`Enter the whole URL.`;
    return does(t`hears the audio at ${id}`, { ...audio(id), wrong });
  },
  prepend_cid({ action, caller_id_name_prefix, caller_id_number_prefix }) {
    if (action === "reset") return says(t`the caller ID loses its prefixes`);
    const prefix = caller_id_name_prefix || caller_id_number_prefix || "…";
    return says(t`the caller ID gets the prefix “${prefix}”`);
  },
  privacy: (_, { children = {} }) =>
    Object.keys(children).length
      ? says(t`the caller ID is withheld`)
      : does(t`calls the dialed number anonymously`, LAST),
  record_call: () => says(t`the recording stops`),
  record_caller: () => does(t`records a message`),
  record_greeting: () => does(t`records a greeting`),
  response: ({ message, code = 486 }) => says(t`the call is rejected with ${message || code}`),
  say: ({ text, variable }) =>
    does(variable ? t`hears the value of “${variable}”` : t`hears “${text ?? "…"}”`, {
      ...audio(variable || text),
      wrong: () => !text && !variable && t`Enter a value or a variable.`,
    }),
  set_cid: (data) => callerId(data.caller_id_name, data.caller_id_number),
  set_variable: ({ variable = "…" }) => says(t`the variable “${variable}” is set`),
  set_variables: () => says(t`variables are set`),
  send_dtmf: ({ digits = "…" }) => says(t`the digits ${digits} are sent`),
  sleep({ duration = 0, unit: short }) {
    const unit = by(short, { s: "second", ms: "millisecond", m: "minute", h: "hour" });
    const time = (+duration).toLocaleString(locale, { style: "unit", unit, unitDisplay: "long" });
    return does(t`waits ${time}`);
  },
  temporal_route: ({ action, rules }) => does((things) => switches(action, names(things, rules))),
  transfer: () => says(t`the call continues with the last digits of the dialed number`),
  tts: ({ text }) => does(t`hears “${text ?? "…"}”`, audio(text)),
  voicemail({ action, id }) {
    if (action !== "check") return does(t`leaves a message in the dialed mailbox`, LAST);
    if (!id) return does(t`checks voicemail`, LAST);
    return does((things) => t`checks the mailbox ${things.name(id)}`, LAST);
  },
};

/** @param {Step} step */
export const phraseOf = (step) => PHRASES[step.module]?.(step.data, step);
