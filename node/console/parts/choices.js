// Fields that choose among the people and greetings of the office.
import { useDocuments } from "../documents.js";
import { nameOf } from "../lists.js";
import { html } from "../ui.js";
import { Field } from "./form.js";
import { Waiting } from "./layers.js";

/** @param {{ legend: string, people: Person[], chosen: string[] }} properties */
export const PeopleFields = ({ legend, people, chosen }) => html`
  <fieldset class="choices">
    <legend>${legend}</legend>
    ${people.map(
      (person) => html`
      <${Field} key=${person.id} name=${person.id} type="checkbox" label=${nameOf(person)}
        initial=${chosen.includes(person.id)} />`,
    )}
  </fieldset>`;

/** @param {{ name: string, label: string, none: string, initial?: string }} properties */
export function MediaField({ none, initial = "", ...field }) {
  const media = useDocuments("media");
  if (!media) return html`<${Waiting} />`;
  // What another program has chosen stays, such as a tone.
  const foreign = initial && media.every(({ id }) => id !== initial) ? [[initial, initial]] : [];
  const options = [["", none], ...foreign, ...media.map(({ id, name }) => [id, name])];
  return html`<${Field} ...${field} options=${options} initial=${initial} />`;
}
