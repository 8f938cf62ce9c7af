// Finds things by typing.
import { go } from "../address.js";
import { useDocuments } from "../documents.js";
import { nameOf, usePeople } from "../lists.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";
import { Dialog } from "./layers.js";
import { plain, wordsIn } from "./listing.js";

const SHOWN_MAX = 12;

/** @param {string} text */
const joined = (text) => plain(text).replace(/[ -]/g, "");

/** @param {{ pages: import("../navigation.js").Page[], close: () => void }} properties */
export function Search({ pages, close }) {
  const people = (usePeople() ?? []).map((person) => ({
    path: `/people/${person.id}`,
    icon: "people",
    name: nameOf(person),
    hint: [person.extension, ...person.numbers].join(", "),
  }));
  const numbers = (useDocuments("callflows") ?? [])
    .filter(({ owner_id, featurecode }) => !owner_id && !featurecode)
    .map(({ id, name = "", numbers: own = [] }) => ({
      path: `/numbers/${id}`,
      icon: "route",
      name,
      hint: own.join(", "),
    }));
  const all = [...pages.map((page) => ({ ...page, hint: page.topics })), ...people, ...numbers];
  return html`<${Finder} label=${t`A person, a number, a page or a setting`} all=${all}
    close=${close}
    pick=${({ path }) => go(path)} />`;
}

/**
 * @template {{ icon: string, name: string, hint: string }} T
 * @param {{ label: string, all: T[], pick: (one: T) => void, close: () => void }} properties
 */
export function Finder({ label, all, pick, close }) {
  const [[text, chosen], setState] = useState(["", 0]);
  const wanted = joined(wordsIn(text).join(""));
  const found = all.filter((one) => joined(`${one.name},${one.hint}`).includes(wanted));
  const { true: named = [], false: others = [] } = Object.groupBy(found, (one) =>
    String(joined(one.name).includes(wanted)),
  );
  const shown = [...named, ...others].slice(0, SHOWN_MAX);
  const hintOf = (/** @type {T} */ { hint }) =>
    (text && hint.split(", ").find((part) => joined(part).includes(wanted))) || hint;
  const open = (/** @type {T} */ one) => {
    close();
    pick(one);
  };
  const pressed = (/** @type {KeyboardEvent} */ event) => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    if (step === undefined || !shown.length) return;
    event.preventDefault();
    if (step) setState([text, (chosen + step + shown.length) % shown.length]);
    else open(shown[chosen]);
  };
  return html`
    <${Dialog} label=${label} close=${close} kind="search">
      <input placeholder=${label} aria-label=${label} onKeyDown=${pressed}
        onInput=${(event) => setState([event.target.value, 0])} />
      <ul>
        ${shown.map(
          (one, place) => html`
          <li key=${one.name + one.hint}>
            <button aria-current=${place === chosen} onClick=${() => open(one)}>
              <${Icon} name=${one.icon} size="16" />${one.name}<small>${hintOf(one)}</small>
            </button>
          </li>`,
        )}
        ${!shown.length && html`<li class="none">${t`No results for “${text}”.`}</li>`}
      </ul>
    </${Dialog}>`;
}
