// The kinds of steps that follow from the schema.
import { choicesOf, prose, schemas } from "../schema/all.js";
import { MODULE, settingsOf } from "../schema/read.js";
import { t, translated } from "../words.js";
import { phraseOf } from "./phrases.js";

/** The icon and tone of each category, in the palette's order. @type {Record<string, string[]>} */
export const LOOKS = {
  Dial: ["call", "people"],
  "Talk to the caller": ["sound", "talk"],
  Branch: ["route", "choose"],
  "Caller ID and variables": ["me", "choose"],
  "Change the caller's settings": ["key", "choose"],
  "End the call": ["hangup", "end"],
};

/** @param {string} module @returns {Schema | undefined} */
export const schemaOf = (module) => schemas[MODULE + module];

/** `offnet` is another name for `resources`. */
export const modules = () =>
  Object.keys(schemas)
    .flatMap((name) => (name.startsWith(MODULE) ? name.slice(MODULE.length) : []))
    .filter((name) => name !== "offnet");

/** The labels of a module's fixed branches. @param {string} module */
export const branchesOf = (module) =>
  Object.fromEntries(
    (schemaOf(module)?.["x-branches"] ?? []).map(({ key, title }) => [key, translated(title)]),
  );

/** Such as "Call forwarding: Turn on". @param {Step} step */
function titleOf({ module, data }) {
  const { title = module, properties } = schemaOf(module) ?? {};
  const action = choicesOf(properties?.action ?? {}).find(([own]) => own === data?.action)?.[1];
  const name = module === "voicemail" ? t`Voicemail` : translated(title);
  return action && action !== name ? `${name}: ${action}` : name;
}

/** The names of standard star codes are stored in English. @param {Doc} callflow */
export const featureOf = ({ featurecode, name, flow }) =>
  (featurecode || !name) && flow ? titleOf(flow) : name;

/** @param {Step} step @returns {Kind} */
export function generatedKind(step) {
  const schema = schemaOf(step.module) ?? {};
  const [icon, tone] = LOOKS[schema["x-category"] ?? ""] ?? ["more", "end"];
  const [branches, settings] = [branchesOf(step.module), settingsOf(schema)];
  const keys = schema["x-branch-keys"];
  const forks = keys === "value" || (!keys && Object.keys(branches).length > 1);
  const rings = keys === "hangup_cause";
  const lacking = settings.find(
    ([name]) => schema.required?.includes(name) && `${step.data[name] ?? ""}` === "",
  );
  const ids = settings.flatMap(([name, one]) => (one["x-refers-to"] && step.data[name]) || []);
  return {
    modules: [step.module],
    icon,
    tone,
    name: translated(schema.title ?? step.module),
    about: prose(schema.description),
    title: titleOf,
    detail: (_, things) => ids.flatMap((id) => things.get(id)?.name ?? []).join(", "),
    wrong: () => Boolean(lacking) && t`Fill in “${translated(lacking?.[1].title)}”.`,
    after: rings ? branches._ : undefined,
    failure: !keys && !forks && branches._ !== t`Then` ? branches._ : undefined,
    forks,
    isLast: schema["x-branches"]?.length === 0,
    says: () => t`the unsupported step “${step.module}” is skipped`,
    ...phraseOf(step),
  };
}
