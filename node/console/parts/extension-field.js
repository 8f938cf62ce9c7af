// A field that chooses one of the office's extensions.
import { useDocuments } from "../documents.js";
import { html } from "../ui.js";
import { Field } from "./form.js";
import { Waiting } from "./layers.js";

/**
 * A callflow without an extension is offered by its DID.
 * @param {{ name: string, label: string, none: string, initial?: string }} properties
 */
export function ExtensionField({ none, initial = "", ...field }) {
  const callflows = useDocuments("callflows");
  if (!callflows) return html`<${Waiting} />`;
  const options = callflows.flatMap(({ name = "", numbers = [] }) => {
    const dialed = /** @type {string[]} */ (numbers).filter((one) => /^\+?\d+$/.test(one));
    const [number] = dialed.toSorted((one, other) => one.length - other.length);
    return number ? [[number, `${name} (${number})`]] : [];
  });
  if (initial && options.every(([own]) => own !== initial)) options.push([initial, initial]);
  return html`<${Field} ...${field} options=${[["", none], ...options]} initial=${initial} />`;
}
