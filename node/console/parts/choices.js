// Fields that choose among the people and greetings of the office.
import { useDocuments } from "../documents.js";
import { nameOf } from "../lists.js";
import { html, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { Field } from "./form.js";
import { Waiting } from "./layers.js";
import { filterFor } from "./listing.js";

/** How many people are offered at a time. A filter finds the others. */
const OFFERED_MAX = 20;

/**
 * A checkbox for each person, by their ID. Those who have none are not chosen.
 * @param {{ legend: string, people: Person[], chosen: string[] }} properties
 */
export function PeopleFields({ legend, people, chosen }) {
  const [[text, setText], kept] = [useState(""), useRef(new Set(chosen)).current];
  const fits = filterFor(text);
  const found = people.filter((one) => fits(`${nameOf(one)} ${one.extension}`));
  const offered = new Set(found.slice(0, OFFERED_MAX));
  const field = (/** @type {Person} */ person) => html`
    <${Field} key=${person.id} name=${person.id} type="checkbox" label=${nameOf(person)}
      initial=${chosen.includes(person.id)} onChange=${() => kept.add(person.id)} />`;
  return html`
    <fieldset class="choices">
      <legend>${legend}</legend>
      ${
        people.length > OFFERED_MAX &&
        html`
        <input type="search" placeholder=${t`Find a person`} aria-label=${t`Find a person`}
          onKeyDown=${(/** @type {KeyboardEvent} */ event) =>
            event.key === "Enter" && event.preventDefault()}
          onInput=${(/** @type {Changed} */ { target }) => setText(target.value)} />`
      }
      ${people.filter((one) => kept.has(one.id) || offered.has(one)).map(field)}
      ${found.length > OFFERED_MAX && html`<small>${t`Type a name to find the others.`}</small>`}
    </fieldset>`;
}

/**
 * `others` are options that come before the greetings.
 * @param {{ name: string, label: string, none: string, initial?: string,
 *   others?: string[][] }} properties
 */
export function MediaField({ none, initial = "", others = [], ...field }) {
  const media = useDocuments("media");
  if (!media) return html`<${Waiting} />`;
  // What another program has chosen stays, such as a tone.
  const foreign = initial && media.every(({ id }) => id !== initial) ? [[initial, initial]] : [];
  const options = [["", none], ...others, ...foreign, ...media.map(({ id, name }) => [id, name])];
  return html`<${Field} ...${field} options=${options} initial=${initial} />`;
}
