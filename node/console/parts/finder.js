// Finds things by typing.
import { rank } from "../search/rank.js";
import { html, useEffect, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";
import { Dialog } from "./layers.js";

/** More than there are kinds of steps, which are all listed until something is typed. */
const SHOWN_MAX = 60;

/**
 * @template {Findable} T
 * @param {{ label: string, all: T[], pick: (one: T) => void, close: () => void }} properties
 */
export function Finder({ label, all, pick, close }) {
  const [[[text, chosen], setState], list] = [useState(["", 0]), useRef(undefined)];
  const shown = rank(all, text).slice(0, SHOWN_MAX);
  useEffect(() => {
    list.current.children[chosen]?.scrollIntoView({ block: "nearest" });
  }, [text, chosen]);
  const open = (/** @type {T} */ one) => {
    close();
    pick(one);
  };
  const pressed = (/** @type {KeyboardEvent} */ event) => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    if (step === undefined || !shown.length) return;
    event.preventDefault();
    if (step) setState([text, (chosen + step + shown.length) % shown.length]);
    else open(shown[chosen].entry);
  };
  return html`
    <${Dialog} label=${label} close=${close} kind="search">
      <input placeholder=${label} aria-label=${label} onKeyDown=${pressed}
        onInput=${(/** @type {Changed} */ event) => setState([event.target.value, 0])} />
      <ul ref=${list}>
        ${shown.map(
          ({ entry: one, term }, place) => html`
          <li>
            ${!text && one.heading !== all[place - 1]?.heading && html`<h2>${one.heading}</h2>`}
            <button aria-current=${place === chosen} onClick=${() => open(one)}>
              <${Icon} name=${one.icon} size="16" />${one.name}
              <small>${term && one.hint.split(", ").includes(term) ? term : one.hint}</small>
            </button>
          </li>`,
        )}
        ${!shown.length && html`<li class="none">${t`No results for “${text}”.`}</li>`}
      </ul>
    </${Dialog}>`;
}
