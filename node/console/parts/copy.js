// Text that people carry elsewhere: commands, passwords, links.
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";

/** One click selects it, too. @param {{ text: string }} properties */
export function Copy({ text }) {
  const [copied, setCopied] = useState();
  const copy = () => navigator.clipboard.writeText(text).then(() => setCopied(text));
  return html`
    <span class="copy"><code>${text}</code>${
      navigator.clipboard &&
      html`
      <button type="button" class="quiet" onClick=${copy} aria-label=${t`Copy ${text}`}>
        <${Icon} name=${copied === text ? "check" : "copy"} size="15" />
      </button>`
    }</span>`;
}

/** Sentences with `commands` in them. @param {{ text: string }} properties */
export const WithCommands = ({ text }) =>
  text
    .replace(/: {2}(fipple .*)$/gm, ": `$1`")
    .replace(/`\.$/, "`")
    .split("`")
    .map((part, place) => (place % 2 ? html`<${Copy} text=${part} />` : part));
