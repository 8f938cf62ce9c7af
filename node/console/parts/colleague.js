// A colleague with their presence, and the ways to reach them.
import { presenceOf } from "../directory.js";
import { currentCall, softphone } from "../softphone.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { CallBack } from "./messages.js";
import { EntryButtons } from "./softphone-directory.js";

/** Initials. @param {{ name: string, children?: View }} properties */
export const Avatar = ({ name, children }) => html`
  <span class="avatar" aria-hidden="true">
    ${name.match(/(?<!\S)\p{L}/gu)?.slice(-2)}${children}
  </span>`;

/** @param {{ entry: DirectoryEntry, codes: object }} properties */
export function Colleague({ entry, codes }) {
  const [{ name, extension, status }, [tone, state]] = [entry, presenceOf(entry)];
  return html`
    <div class="item tone-${tone}">
      <${Avatar} name=${name}>${state && html`<span class="dot" />`}</${Avatar}>
      <span class="who">
        <strong>${name}</strong><small>${extension}${state && ` · ${state}`}</small>
      </span>
      ${
        softphone.isReady && (currentCall() || status === "ringing")
          ? html`<${EntryButtons} entry=${entry} codes=${codes} />`
          : html`<${CallBack} number=${extension} text=${t`Call ${name}`} isIcon />`
      }
    </div>`;
}
