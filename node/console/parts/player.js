// Plays messages and recordings.
import { clock, day } from "../times.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {Sound & { title?: string }} sound */
export const Player = ({ who, where, at_ms, is_new, path, title = `${who} → ${where}` }) => html`
  <li class="sound">
    <div>
      <strong>${title}</strong>${is_new && html`<span class="count">${t`new`}</span>`}
      <small>${day(at_ms)}, ${clock(at_ms)}</small>
    </div>
    <audio controls preload="none" src=${path} aria-label=${title} />
  </li>`;
