// The fraud alarm, and what raises it.
import { ask } from "../api.js";
import { entriesIn } from "../documents.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { below, isAbove } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { html } from "../ui.js";
import { stated, t } from "../words.js";

/** The limits, with what counts without them. Keep in line with services/billing/fraud.rs. */
const limits = () => [
  ["calls", 50, t`Concurrent outside calls`],
  ["calls_abroad", 8, t`Concurrent international calls`],
  ["calls_to_new_destinations", 4, t`Calls to new countries in 15 minutes`],
];

export function Fraud() {
  const { data: alarm, refusal } = useAnswer(below("fraud"), 5);
  const [own, clearing] = [useData(below("limits")), useAction()];
  if (!alarm || !own) return html`<${Waiting} refusal=${refusal} />`;
  const clear = () => ask("DELETE", below("fraud"));
  return html`
    <div class="page">
      <header class="head">
        <div>
          <h1>${t`Fraud`}</h1>
          <p>${alarm.is_raised ? stated(alarm.reason) : t`There is no alarm.`}</p>
        </div>
      </header>
      ${
        alarm.is_raised &&
        html`
        <div class="buttons">
          <a class="button" href="/calls">${t`Show the calls`}</a>
          <button onClick=${() => clearing.run(clear)}>${t`Clear the alarm`}</button>
          ${alarm.stops && t`Until then, such calls are refused.`}
        </div>`
      }
      <${Refused} refusal=${clearing.refusal} />
      ${isAbove() && html`<${Limits} fraud=${own.fraud ?? {}} />`}
    </div>`;
}

/** @param {{ fraud: Doc }} properties */
function Limits({ fraud }) {
  const fields = (/** @type {Doc} */ values) => ({
    ...values,
    usual_destinations: entriesIn(values.usual_destinations),
  });
  const submit = (/** @type {Doc} */ _, /** @type {Doc} */ changes) =>
    ask("PATCH", below("limits"), { fraud: changes });
  const number = (/** @type {any[]} */ [name, usual, label]) => html`
    <${Field} name=${name} type="number" min="0" label=${label} initial=${fraud[name] ?? usual}
      hint=${t`0 switches this limit off.`} required />`;
  return html`
    <section class="card">
      <${Form} submit=${submit} fields=${fields} 
      button=${t`Save`}>
        ${limits().map(number)}
        <${Field} name="usual_destinations" label=${t`Trusted countries`}
          initial=${fraud.usual_destinations?.join(", ")} hint=${t`Such as +44, +33.`} />
        <${Field} name="stop" type="checkbox" initial=${fraud.stop}
          label=${t`Stop such calls when there is an alarm`} />
      </${Form}>
    </section>`;
}
