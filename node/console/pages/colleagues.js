// Who can be reached, and which callers are parked.
import { presenceOf, useColleagues } from "../directory.js";
import { Colleague } from "../parts/colleague.js";
import { Waiting } from "../parts/layers.js";
import { Listing } from "../parts/listing.js";
import { SoftphoneSwitch } from "../parts/softphone.js";
import { Parked } from "../parts/softphone-directory.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {DirectoryEntry} entry */
function rowOf(entry) {
  const [tone, state] = presenceOf(entry);
  return { name: entry.name, about: entry.extension, tone, state };
}

export function Colleagues() {
  const { colleagues, codes, parked } = useColleagues();
  if (!colleagues) return html`<${Waiting} />`;
  const draw = (/** @type {DirectoryEntry} */ entry) =>
    html`<${Colleague} entry=${entry} codes=${codes} />`;
  return html`
    <div class="page narrow">
      <header class="head"><div><h1>${t`Colleagues`}</h1></div><${SoftphoneSwitch} /></header>
      <${Parked} parked=${parked} codes=${codes} />
      ${
        colleagues.length > 0
          ? html`<${Listing} items=${colleagues} kind="documents" rowOf=${rowOf} draw=${draw} />`
          : html`<p class="empty">${t`Nobody else has an extension.`}</p>`
      }
    </div>`;
}
