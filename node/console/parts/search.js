// Finds people and pages by typing.
import { go } from "../address.js";
import { nameOf, usePeople } from "../lists.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";
import { Dialog } from "./layers.js";

const SHOWN_MAX = 9;

/** @param {string} text */
const plain = (text) => text.toLowerCase().replaceAll(" ", "");

/** @param {{ pages: import("./frame.js").Page[], close: () => void }} properties */
export function Search({ pages, close }) {
  const [[text, chosen], setState] = useState(["", 0]);
  const people = (usePeople() ?? []).map((person) => ({
    path: `/people/${person.id}`,
    icon: "people",
    name: nameOf(person),
    hint: [person.extension, ...person.numbers].join(", "),
  }));
  const all = [...pages.map((page) => ({ ...page, hint: "" })), ...people];
  const found = all.filter((one) => plain(one.name + one.hint).includes(plain(text)));
  const shown = found.slice(0, SHOWN_MAX);
  const open = (/** @type {{ path: string }} */ { path }) => {
    close();
    go(path);
  };
  const pressed = (/** @type {KeyboardEvent} */ event) => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    if (step === undefined || !shown.length) return;
    event.preventDefault();
    if (step) setState([text, (chosen + step + shown.length) % shown.length]);
    else open(shown[chosen]);
  };
  const label = t`A person, a number or a page`;
  return html`
    <${Dialog} label=${t`Search`} close=${close} kind="search">
      <input placeholder=${label} aria-label=${label} onKeyDown=${pressed}
        onInput=${(event) => setState([event.target.value, 0])} />
      <ul>
        ${shown.map(
          (one, place) => html`
          <li key=${one.path}>
            <button aria-current=${place === chosen} onClick=${() => open(one)}>
              <${Icon} name=${one.icon} size="16" />${one.name}<small>${one.hint}</small>
            </button>
          </li>`,
        )}
        ${!shown.length && html`<li class="none">${t`Nothing is called “${text}”.`}</li>`}
      </ul>
    </${Dialog}>`;
}
