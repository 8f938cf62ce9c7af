// The kinds of steps that have a hand-made form. modules.js makes the others from the schema.
import { aboutTimes } from "../hours.js";
import { missedRulesOf, withExceptions } from "../parts/call-rules.js";
import { SYNONYMS } from "../search/synonyms.js";
import { account } from "../session.js";
import { list, t, translated } from "../words.js";
import { LOOKS, branchesOf, generatedKind, modules, schemaOf } from "./modules.js";
import { audio } from "./phrases.js";

export const KEYS = [..."123456789*0#"];

/** How long phones ring unless a step says otherwise, in seconds. */
export const RINGING_S = 20;

/** The modules that an office needs. The picker opens with these. */
const USUAL =
  `ring_group acdc_member resources voicemail receive_fax play conference record_call menu
  temporal_route callflow hangup`.split(/\s+/);

/** How many names a step lists. */
const NAMED_MAX = 3;

/** Whom a step rings, whichever module it has. @param {Step} step @returns {Doc[]} */
export function membersOf({ module, data }) {
  if (module === "ring_group") return data.endpoints ?? [];
  return data.id ? [{ id: data.id, endpoint_type: module }] : [];
}

/** @param {Step} step */
export const ringTime = (step) =>
  Number((step.data.endpoints?.[0] ?? step.data).timeout ?? RINGING_S);

/** @param {string[]} names */
function few(names) {
  if (names.length <= NAMED_MAX) return list(names) || t`nobody`;
  return t`${names.slice(0, 2).join(", ")} and ${names.length - 2} others`;
}

/** Whose settings apply, the nearest first. @param {Things} things @returns {Doc[]} */
function levelsOf(/** @type {string} */ id, things) {
  const own = things.get(id);
  return [own?.user ?? own, things.get(own?.owner_id)?.user, account].filter(Boolean);
}

/** Why a member does not ring. @param {Doc} member @param {Things} things */
function silenceOf({ id, endpoint_type }, things) {
  const name = things.name(id);
  if (endpoint_type === "group")
    return !Object.keys(things.get(id)?.endpoints ?? {}).length && t`${name} has no members`;
  return levelsOf(id, things).some((it) => it.do_not_disturb?.enabled) && t`${name} is on DND`;
}

/** What rings right now, after DND and forwarding. @param {Step} step @param {Things} things */
function ringing(step, things) {
  const applies = (/** @type {Doc} */ it) =>
    it?.enabled && it.number && !(it.direct_calls_only && step.module === "ring_group");
  const target = (/** @type {Doc} */ { id }) => {
    const [name, levels] = [things.name(id), levelsOf(id, things)];
    const forward = levels.map((it) => it.call_forward).find(applies) ?? {};
    const { number, failover, substitute } = forward;
    const later = step.module === "ring_group" ? "" : missedRulesOf(levels).join("; ");
    const own = later ? t`${name} (calls go ${later})` : name;
    if (!number || failover || things.isVacant(number)) return own;
    const both = t`${own} (also forwarded to ${number})`;
    return withExceptions(
      substitute === false ? both : t`${number} (forwarded from ${name})`,
      forward,
    );
  };
  const reasons = membersOf(step).map((one) => silenceOf(one, things));
  const names = membersOf(step).flatMap((one, place) => (reasons[place] ? [] : target(one)));
  return names.length || !reasons.length ? t`it rings ${few(names)}` : list(reasons.map(String));
}

/** The rules of a step in the order in which they count. @param {Step} step @returns {string[]} */
export function rulesIn({ data, children = {} }) {
  const named = Object.keys(children).filter((branch) => !["_", "rule_set"].includes(branch));
  return [...new Set([...(data.rules ?? []), ...named])];
}

/** The arm that a time condition takes, if any rule applies. */
export const armAt = (/** @type {Arm[]} */ arms, /** @type {string[]} */ applying) =>
  arms.find(({ rule }) => applying.includes(rule ?? ""));

/** The ID of a menu's greeting. `menu` has what is not saved yet. @returns {string | undefined} */
export const greetingOf = (/** @type {Step} */ step, /** @type {Things} */ things) =>
  step.menu?.greeting ?? things.get(step.data.id)?.media?.greeting;

/** The name of what a step refers to. @param {Step} step @param {Things} things */
const named = (step, things) => things.name(step.data.id);

/** @param {Step} step @param {Things} things */
function waiting(step, things) {
  const waits = t`waits in the queue ${named(step, things)}`;
  if (things.get(step.data.id)?.enter_when_empty !== false) return waits;
  return step.children?._
    ? t`${waits} (if no agent is logged in, the call goes to the next step)`
    : t`${waits} (if no agent is logged in, the call ends)`;
}

/** @param {Step} step @param {Things} things @returns {Arm[]} */
function armsOfHours(step, things) {
  const arm = (/** @type {string} */ id, branch = id) => ({
    branch,
    rule: id,
    label: things.name(id),
    detail: things.get(id) ? aboutTimes(things.get(id)) : t`This was deleted.`,
    empty: t`As at any other time`,
  });
  const set = step.data.rule_set ? [arm(step.data.rule_set, "rule_set")] : [];
  const arms = [...rulesIn(step).map((id) => arm(id)), ...set];
  return [...arms, { branch: "_", label: arms.length ? t`Any other time` : t`Always` }];
}

/** @param {Step} step @returns {Arm[]} */
function armsOfMenu({ children = {} }) {
  const { timeout, ...others } = branchesOf("menu");
  const keys = Object.keys(children).filter((branch) => /^[\d*#]+$/.test(branch));
  const place = (/** @type {string} */ key) => KEYS.indexOf(key[0]);
  return [
    ...keys
      .toSorted((one, other) => place(one) - place(other))
      .map((branch) => ({ branch, label: t`Presses ${branch}` })),
    { branch: "timeout", label: timeout, empty: t`The menu repeats` },
    ...Object.keys(others)
      .filter((branch) => children[branch])
      .map((branch) => ({ branch, label: others[branch] })),
  ];
}

/** Where a program can hand the caller over to. @param {Step} step */
const handOversOf = ({ children = {} }) =>
  Object.keys(children).filter((branch) => !["_", "failed"].includes(branch));

/** @param {Step} step @returns {Arm[]} */
const armsOfStream = (step) => [
  ...handOversOf(step).map((branch) => ({ branch, label: t`Hands over to “${branch}”` })),
  { branch: "failed", label: t`It cannot be reached`, empty: t`As when it has finished` },
  { branch: "_", label: t`It has finished` },
];

/** @param {Step} step */
const wrongUrl = ({ data }) =>
  !/^wss?:\/\/\S+$/.test(data.url ?? "") && t`Enter an address that begins with wss://.`;

/** @type {Record<string, Omit<Kind, "name">>} */
const KINDS = {
  ring: {
    modules: ["ring_group", "user", "device"],
    data: { endpoints: [], timeout: RINGING_S },
    icon: "call",
    tone: "people",
    about: t`One or more phones, at once or in turn`,
    title: (step, things) => t`Ring ${few(membersOf(step).map((it) => things.name(it.id)))}`,
    detail: (step) =>
      ["single", "weighted_random"].includes(step.data.strategy)
        ? t`in turn, ${ringTime(step)} seconds each`
        : t`for ${ringTime(step)} seconds`,
    after: t`Nobody answers`,
    wrong(step, things) {
      if (!membersOf(step).length) return t`Choose who rings.`;
      return membersOf(step).some(({ id }) => !things.get(id)) && t`A member was deleted.`;
    },
    says: ringing,
    ringsNobody: (step, things) => membersOf(step).every((one) => silenceOf(one, things)),
  },
  queue: {
    modules: ["acdc_member"],
    refers: "queues",
    icon: "queue",
    tone: "people",
    about: t`Music until an agent is free`,
    title: (step, things) => t`Wait in the queue ${named(step, things)}`,
    after: t`Nobody is free`,
    does: waiting,
  },
  outside: {
    modules: ["resources", "offnet"],
    text: "to_did",
    icon: "outside",
    tone: "people",
    about: t`Such as a mobile phone`,
    title: ({ data }) => (data.to_did ? t`Call ${data.to_did}` : t`Call the dialled number`),
    after: t`Nobody answers`,
    says: ({ data }) => (data.to_did ? t`it rings ${data.to_did}` : t`it rings an outside number`),
  },
  voicemail: {
    modules: ["voicemail"],
    fits: ({ data }) => data.action !== "check" && "id" in data,
    data: { id: "" },
    refers: "vmboxes",
    icon: "voicemail",
    tone: "talk",
    isLast: true,
    about: t`Into a mailbox`,
    title: (step, things) => t`Voicemail for ${named(step, things)}`,
    does: (step, things) => t`leaves a message for ${named(step, things)}`,
  },
  fax: {
    modules: ["receive_fax"],
    data: { emails: [] },
    icon: "fax",
    tone: "talk",
    isLast: true,
    about: t`As a PDF, here and by email`,
    title: () => t`Receive a fax`,
    detail: ({ data }) => data.emails?.join(", "),
    says: () => t`a fax is received`,
  },
  echo: {
    modules: ["echo"],
    icon: "pulse",
    tone: "talk",
    isLast: true,
    about: t`For probes, and for testing a phone`,
    title: () => t`Send the audio back`,
    says: () => t`the caller hears an echo`,
  },
  play: {
    ...audio(),
    modules: ["play"],
    fits: ({ data }) => !data.id?.includes("://"),
    refers: "media",
    icon: "sound",
    tone: "talk",
    about: t`Such as “We are closed”`,
    title: (step, things) => t`Play “${named(step, things)}”`,
    does: (step, things) => t`hears “${named(step, things)}”`,
  },
  menu: {
    modules: ["menu"],
    icon: "menu",
    tone: "choose",
    about: t`Press 1 for this, 2 for that`,
    title: () => t`Menu (IVR)`,
    detail: (step, things) => t`“${things.name(greetingOf(step, things))}”`,
    arms: armsOfMenu,
    wrong(step, things) {
      if (!things.get(greetingOf(step, things))) return t`Choose a greeting.`;
      return (
        !armsOfMenu(step).some(({ branch }) => /^[\d*#]/.test(branch)) && t`Choose the digits.`
      );
    },
  },
  hours: {
    modules: ["temporal_route"],
    fits: ({ data }) => !data.action,
    data: { rules: [] },
    icon: "clock",
    tone: "choose",
    about: t`Opening hours, holidays, night service`,
    title: () => t`Time condition`,
    arms: armsOfHours,
  },
  conference: {
    modules: ["conference"],
    fits: ({ data }) => "id" in data,
    data: { id: "" },
    refers: "conferences",
    icon: "room",
    tone: "talk",
    isLast: true,
    about: t`A room where callers meet`,
    title: (step, things) => t`Join the conference ${named(step, things)}`,
    does: (step, things) => t`joins the conference ${named(step, things)}`,
  },
  record: {
    modules: ["record_call"],
    fits: ({ data }) => data.action !== "stop",
    data: { action: "start", announce: true },
    icon: "record",
    tone: "talk",
    about: t`From here on`,
    title: () => t`Record the call`,
    detail: ({ data }) => (data.announce ? t`and tell the caller` : ""),
    says: () => t`the recording begins`,
  },
  stream: {
    modules: ["stream"],
    data: { url: "" },
    icon: "hook",
    tone: "talk",
    about: t`Such as an AI agent`,
    title: () => t`Connect to an application`,
    detail: ({ data }) => data.url,
    arms: armsOfStream,
    forks: true,
    wrong: wrongUrl,
    says: () => t`the call goes to an application`,
  },
  listen: {
    modules: ["listen"],
    data: { url: "" },
    icon: "hook",
    tone: "talk",
    about: t`Such as for a transcript`,
    title: () => t`Stream audio to an application`,
    detail: ({ data }) => data.url,
    wrong: wrongUrl,
    says: () => t`an application starts listening`,
  },
  callflow: {
    modules: ["callflow"],
    refers: "callflows",
    icon: "route",
    tone: "choose",
    isLast: true,
    about: t`Use its steps`,
    title: (step, things) => t`Go to ${named(step, things)}`,
    says: (step, things) => t`the call continues with ${named(step, things)}`,
  },
  transfer: {
    modules: ["transfer"],
    fits: ({ data }) => "target" in data,
    data: { target: "" },
    text: "target",
    icon: "route",
    tone: "choose",
    isLast: true,
    about: t`As if the caller had dialled it`,
    title: ({ data }) => t`Dial ${data.target || "…"}`,
    wrong: ({ data }) => !data.target && t`Enter a number.`,
    says: ({ data }, things) =>
      things.isVacant(data.target)
        ? t`the call fails, because nobody has the extension ${data.target}`
        : t`the call continues with ${data.target || "…"}`,
  },
  hangup: {
    modules: ["hangup"],
    icon: "hangup",
    tone: "end",
    isLast: true,
    about: t`The call ends`,
    title: () => t`Hang up`,
    says: () => t`the call ends`,
  },
};

/** @param {Step} step @returns {Kind} */
export function kindOf(step) {
  const fits = ([, kind]) => kind.modules.includes(step.module) && (kind.fits?.(step) ?? true);
  const [id, kind] = Object.entries(KINDS).find(fits) ?? [];
  return id ? { ...kind, id, name: translated(schemaOf(step.module)?.title) } : generatedKind(step);
}

/** Every module by category, the common ones first. @returns {(Kind & Findable)[]} */
export function palette() {
  const common = new Map(Object.values(KINDS).map((kind) => [kind.modules[0], kind]));
  const entry = (/** @type {string} */ module, own = {}) => {
    const { title, "x-category": category } = schemaOf(module);
    const kind = { ...generatedKind({ module, data: {} }), ...own };
    const terms =
      kind.name === translated(title) ? [title, ...(SYNONYMS[title]?.split(", ") ?? [])] : [];
    const isRare = !USUAL.includes(module);
    return { ...kind, terms, category, isRare, heading: translated(category), hint: kind.about };
  };
  const all = [
    ...[...new Set([...common.keys(), ...modules()])].map((one) => entry(one, common.get(one))),
    entry("transfer", {
      name: t`Dial the extension at the end of the number`,
      about: t`For a block of DIDs`,
    }),
  ];
  return Object.keys(LOOKS).flatMap((own) => all.filter(({ category }) => category === own));
}

/** What a step lacks. @param {Step} step @param {Things} things */
export function faultOf(step, things) {
  const { refers, wrong } = kindOf(step);
  if (!refers || things.get(step.data.id)) return wrong?.(step, things);
  return step.data.id ? t`This was deleted.` : t`Choose which one.`;
}

/** The branches of a step side by side, if it has several. @returns {Arm[] | undefined} */
export function armsOf(/** @type {Step} */ step, /** @type {Things} */ things) {
  const [{ arms, after, forks }, { children = {} }] = [kindOf(step), step];
  if (arms) return arms(step, things);
  const { _: rest = t`Then`, ...fixed } = branchesOf(step.module);
  const labels = { NO_ANSWER: t`Nobody answers`, ...fixed };
  const others = Object.keys({ ...(forks && fixed), ...children }).filter((one) => one !== "_");
  const empty = children._ && t`As for “${rest}”`;
  const own = others.map((branch) => ({ branch, label: labels[branch] ?? branch, empty }));
  // Fixed branches, such as match and nomatch, cover every call.
  if (forks && Object.keys(fixed).length && !children._) return own;
  const last = { branch: "_", label: after ? t`Otherwise` : rest };
  return own.length || forks ? [...own, last] : undefined;
}

/** Programs leave out empty parts of a step. @param {Step} step @returns {Step} */
export function completed({ data = {}, children = {}, ...rest }) {
  const steps = Object.entries(children).filter(([, child]) => child?.module);
  const below = steps.map(([branch, child]) => [branch, completed(child)]);
  return { ...rest, data, children: Object.fromEntries(below) };
}
