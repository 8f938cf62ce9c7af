// One thing that needs attention, with what mends it.
import { html } from "../ui.js";
import { t } from "../words.js";
import { WithCommands } from "./copy.js";
import { Icon } from "./icon.js";

/** With a button, the node's own advice is for experts. @param {Finding} finding */
export function FindingRow({ tone, title, effect, remedy, button }) {
  const advice = remedy && html`<p class="remedy"><${WithCommands} text=${remedy} /></p>`;
  return html`
    <li class="tone-${tone}">
      <${Icon} name="warning" />
      <div>
        <strong>${title}</strong>
        <p>${effect}</p>
        ${
          advice && button
            ? html`<details><summary>${t`Details`}</summary>${advice}</details>`
            : advice
        }
      </div>
      ${button && html`<a class="button" href=${button.href}>${button.text}</a>`}
    </li>`;
}
