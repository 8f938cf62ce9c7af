// Tests a trunk step by step.
import { ask } from "../api.js";
import { below } from "../session.js";
import { html, useState } from "../ui.js";
import { stated, t } from "../words.js";
import { Field, Form } from "./form.js";

/** Longer than all steps together. */
const TEST_SECONDS = 90;

/** @type {Record<string, string>} */
const TONES = { ok: "good", failed: "bad" };

/** @returns {Record<string, string>} */
const titles = () => ({
  settings: t`Settings`,
  dns: "DNS",
  connection: t`Connection`,
  registration: t`Registration`,
  call: t`Call`,
});

/** @returns {Record<string, string>} */
const results = () => ({ ok: t`Passed`, failed: t`Failed`, skipped: t`Not tested` });

/** @param {{ id: string }} properties */
export function TrunkTest({ id }) {
  const [steps, setSteps] = useState([]);
  const submit = async (/** @type {Record<string, string>} */ { number }) => {
    setSteps([]);
    const wish = { number: number.replace(/\(0\)|[^+\d]/g, "") };
    setSteps(await ask("POST", below(`resources/${id}/test`), wish, TEST_SECONDS));
  };
  const row = (/** @type {Doc} */ { server, step, result, detail }) => html`
    <li class="phone tone-${TONES[result] ?? ""}">
      <p class="connection">
        <span class="dot" /><strong>${titles()[step]}: ${results()[result]}</strong>${server}
      </p>
      <p>${stated(detail)}</p>
    </li>`;
  return html`
    <${Form} submit=${submit} button=${t`Test this trunk`} done="">
      <${Field} name="number" type="tel" label=${t`Number to call`}
        hint=${t`Optional. Whoever answers hears three beeps.`} />
    </${Form}>
    ${steps.length > 0 && html`<ol class="rows" role="status">${steps.map(row)}</ol>`}`;
}
