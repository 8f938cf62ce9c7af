// All that the search finds: pages, labels, settings, steps, star codes and named objects.
import { titleOf, useDocuments } from "../documents.js";
import { featureOf, schemaOf } from "../flow/modules.js";
import { isStarCode, numbersOf } from "../flow/numbers.js";
import { palette } from "../flow/steps.js";
import { usePeople } from "../lists.js";
import { Single } from "../pages/generated.js";
import { useSearched } from "../parts/searched.js";
import { formatNumber } from "../phone-numbers.js";
import { choicesOf, schemas, useSchemas, writable } from "../schema/all.js";
import { MODULE, allSettings } from "../schema/read.js";
import { below } from "../session.js";
import { useData } from "../store.js";
import { useEffect, useMemo, useState } from "../ui.js";
import { t, translated } from "../words.js";
import { readLabels } from "./labels.js";
import { SYNONYMS } from "./synonyms.js";

/** @typedef {import("../navigation.js").Page} Page */

/** Which of equally good matches comes first. A setting loses DEPTH for each group around it. */
const [PAGE, OBJECT, STEP, LABEL, DEPTH] = [1.2, 0.6, -0.05, -0.1, 0.2];

/** The English label counts in every language. @param {string} label */
const termsOf = (label) => [label, ...(SYNONYMS[label]?.split(", ") ?? [])];

/**
 * @param {string} name Of the schema. @param {Schema} schema
 * @param {{ name: string, path: string, icon: string }} home @returns {Result[]}
 */
const settingsIn = (name, schema, home, weight = 0) =>
  allSettings(schema).map(({ setting, path, around }) => ({
    ...home,
    name: translated(setting.title),
    terms: [...termsOf(setting.title ?? ""), ...choicesOf(setting).map(([, text]) => text)],
    hint: [home.name, ...around.map(({ title }) => translated(title))].join(" › "),
    setting: [name, ...path].join(":"),
    weight: weight - DEPTH * around.length,
  }));

/** @param {Page} page @param {[string, number][]} labels @returns {Result[]} */
function onPage({ name, path, icon, collection }, labels = []) {
  const names = collection === "lists" ? [collection, "list_entries"] : [collection];
  const settings = names.flatMap((own) =>
    schemas[own] ? settingsIn(own, writable(own), { name, path, icon }) : [],
  );
  const taken = new Set([name, ...settings.map((one) => one.name)]);
  const others = [...new Map(labels.toSorted(([, one], [, other]) => other - one))].filter(
    ([label]) => !taken.has(translated(label)),
  );
  // The fields of Me are in a panel.
  const shared = { path: path === "/me" ? "/me/settings" : path, icon, hint: name, setting: "" };
  return [
    ...settings,
    ...others.map(([label, distance]) => ({
      ...shared,
      name: translated(label),
      terms: termsOf(label),
      weight: LABEL * (1 + distance),
    })),
  ];
}

/** @returns {Result[]} */
const steps = () =>
  palette().flatMap(({ name, icon, terms, modules: [module] }, place) => {
    const home = { name, icon, path: `/numbers?step=${place}` };
    return [
      { ...home, path: `/numbers/new?step=${place}`, terms, hint: t`Call flow step`, weight: STEP },
      ...settingsIn(MODULE + module, schemaOf(module) ?? {}, home, -DEPTH),
    ];
  });

/** @param {Page} page @param {Doc} one @returns {Result} */
function objectOn({ path, icon, name, collection }, one) {
  const isFlow = collection === "callflows";
  const isCode = isFlow && isStarCode(one);
  const numbers = isFlow ? numbersOf(one) : collection === "users" ? one.numbers : [];
  const { extension, mailbox, number, mobile, company, email, mac_address, sip } = one;
  const details = [extension, ...numbers, mailbox, number, mobile, company].filter(Boolean);
  return {
    path: `${path}/${encodeURIComponent(one.id)}`,
    icon,
    name: isCode ? `${numbers} ${featureOf(one)}` : titleOf(one),
    hint: isCode ? t`Star code` : formatNumber([name, ...details].join(" · ")),
    terms: [...details, email, mac_address, sip?.username].filter(Boolean).map(String),
    // A person comes before their phone, mailbox and callflow.
    weight: one.owner_id || isCode ? 0 : OBJECT,
  };
}

/** @param {Page} page @param {string} text @returns {Doc[] | undefined} */
function useObjects({ path, collection, Content }, text) {
  if (collection === "contacts") return useSearched({ path: below(collection) }, { text }).rows;
  if (collection === "users") return usePeople();
  if (path === "/customers") return useData(below("children?paginate=false"));
  if (path === "/probes") return useData(below("probes"));
  if (path === "/machines") return useData("/v2/cluster/members");
  const isSingle = ["accounts", "speech"].includes(collection) || Content === Single;
  return collection && !isSingle ? useDocuments(collection) : undefined;
}

/**
 * `pages` must stay the same while this is in use. Only the node can search all contacts.
 * @param {Page[]} pages @param {string} text @returns {Result[]}
 */
export function useEntries(pages, text) {
  const [[labels, setLabels], isReady] = [useState({}), useSchemas()];
  // While the node is silent, the rest is still found.
  useEffect(() => void readLabels().then(setLabels, () => {}), []);
  const fixed = useMemo(
    () => [
      ...pages.map((it) => ({
        ...it,
        hint: it.topics,
        terms: it.topics.split(", "),
        weight: PAGE,
      })),
      ...pages.flatMap((page) =>
        onPage(page, page.isListed ? labels[page.Content?.name ?? ""] : []),
      ),
      ...(isReady ? steps() : []),
    ],
    [labels, isReady],
  );
  const objects = pages.flatMap((page) => {
    const all = useObjects(page, text);
    return useMemo(() => all?.map((one) => objectOn(page, one)) ?? [], [all, isReady]);
  });
  return [...fixed, ...objects];
}
