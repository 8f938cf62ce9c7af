// Finds things by typing.
import { rank } from "../search/rank.js";
import { html, useEffect, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";
import { Dialog } from "./layers.js";

/** More than there are kinds of steps, which can all be listed. */
const SHOWN_MAX = 60;

/**
 * @template {Findable} T
 * @param {{ label: string, all: T[], pick: (one: T) => void, close: () => void,
 *   typed?: (text: string) => void }} properties
 */
export function Finder({ label, all, pick, close, typed }) {
  const [[[text, chosen], setState], list] = [useState(["", 0]), useRef(undefined)];
  const [wantsAll, setWantsAll] = useState(false);
  const offered = text || wantsAll ? all : all.filter(({ isRare }) => !isRare);
  const shown = rank(offered, text).slice(0, SHOWN_MAX);
  const changed = (/** @type {Changed} */ { target }) => {
    setState([target.value, 0]);
    typed?.(target.value);
  };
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
      <input placeholder=${label} aria-label=${label} onKeyDown=${pressed} onInput=${changed} />
      <ul ref=${list}>
        ${shown.map(
          ({ entry: one, term }, place) => html`
          <li>
            ${!text && one.heading !== offered[place - 1]?.heading && html`<h2>${one.heading}</h2>`}
            <button aria-current=${place === chosen} onClick=${() => open(one)}>
              <${Icon} name=${one.icon} size="16" />${one.name}
              <small>${term && one.hint.split(", ").includes(term) ? term : one.hint}</small>
            </button>
          </li>`,
        )}
        ${
          offered.length < all.length &&
          html`<li><button onClick=${() => setWantsAll(true)}>
            <${Icon} name="more" size="16" />${t`Show all ${all.length}`}</button></li>`
        }
        ${!shown.length && html`<li class="none">${t`No results for “${text}”.`}</li>`}
      </ul>
    </${Dialog}>`;
}
