// The search, and the way from a result to its field.
import { go } from "../address.js";
import { Finder } from "../parts/finder.js";
import { unfold } from "../parts/form.js";
import { html, useEffect, useState } from "../ui.js";
import { t } from "../words.js";
import { useEntries } from "./entries.js";

/** How often the page is searched for the field, which appears once its data has come. */
const LOOK_MS = 250;

/**
 * @param {{ pages: import("../navigation.js").Page[], close: () => void,
 *   seek: (result?: Result) => void }} properties
 */
export function Search({ pages, close, seek }) {
  const [text, setText] = useState("");
  const pick = (/** @type {Result} */ result) => {
    go(result.path);
    seek(result.setting === undefined ? undefined : result);
  };
  return html`<${Finder} label=${t`A person, a number, a page or a setting`}
    all=${useEntries(pages, text)} typed=${setText} close=${close} pick=${pick} />`;
}

/** @param {string} selector */
const onPage = (selector) =>
  /** @type {HTMLElement[]} */ ([...document.querySelectorAll(`main :is(${selector})`)]);

/** Opens one more group on the way, or returns the element. @param {Result} result */
function approach({ name, setting = "" }) {
  const labeled = (/** @type {string} */ selector) =>
    onPage(selector).find((one) => one.textContent?.trim() === name || one.ariaLabel === name);
  if (!setting) return labeled("label, legend, summary, h2, h3, button, a, th, dt, option, select");
  // A hand-made field is the better place. Deeper labels, such as "Name", mean something else.
  const own = setting.split(":").length === 2 && labeled("label:not(.settings *)");
  if (own) return own;
  const nearest = onPage("[data-setting]").findLast(({ dataset }) =>
    `${setting}:`.startsWith(`${dataset.setting}:`),
  );
  if (nearest instanceof HTMLDetailsElement && !nearest.querySelector("fieldset, .settings")) {
    nearest.open = true;
    return undefined;
  }
  return nearest;
}

/** @param {HTMLElement} found */
function show(found) {
  /** @type {HTMLElement} */
  const field = found.closest(".field") ?? found;
  unfold(field);
  field.scrollIntoView({ block: "center" });
  /** @type {HTMLElement} */
  const control = field.querySelector("input, select, textarea") ?? field;
  control.focus({ preventScroll: true });
  field.classList.add("found");
  field.addEventListener("animationend", () => field.classList.remove("found"));
}

/**
 * Leads to a result's field. If that is in each entry of a list, it asks for one first.
 * @param {{ result: Result, done: () => void }} properties
 */
export function Guide({ result, done }) {
  const [isAsking, setAsking] = useState(false);
  useEffect(() => {
    const looking = setInterval(() => {
      if (location.pathname.split("/")[1] !== result.path.split(/[/?]/)[1]) return done();
      const found = approach(result);
      if (!found) return setAsking(!onPage(".waiting, .advanced[open]").length);
      show(found);
      done();
    }, LOOK_MS);
    return () => clearInterval(looking);
  }, [result]);
  return (
    isAsking &&
    html`
    <p class="guide" role="status">
      ${t`Open or add an entry to get to “${result.name}”.`}
      <button onClick=${done}>${t`Cancel`}</button>
    </p>`
  );
}
