// Outside callers whose calls are refused.
import { ask } from "../api.js";
import { lastDigits } from "../calls.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { Listing } from "../parts/listing.js";
import { dialled } from "../parts/sender.js";
import { formatNumber } from "../phone-numbers.js";
import { below } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { html } from "../ui.js";
import { t } from "../words.js";

const ANONYMOUS = "anonymous";

/** @param {"PUT" | "DELETE"} method @param {string} number */
const send = (method, number) =>
  ask(method, below(`blocked_callers/${encodeURIComponent(number)}`), {});

/** @type {typeof send} */
const change = (method, number) => send(method, number);

/**
 * Blocks the caller of one call, or lets them call again.
 * @param {{ number: string }} properties
 */
export function Block({ number }) {
  /** @type {string[] | undefined} */
  const all = useData(below("blocked_callers"));
  const { run, refusal } = useAction();
  if (!all || !/^\+?\d{5,}$/.test(number) || !Number(number)) return undefined;
  const listed = all.find((one) => lastDigits(one) === lastDigits(number));
  return html`
    <div class="buttons">
      <button onClick=${() => run(() => change(listed ? "DELETE" : "PUT", listed ?? number))}>
        ${listed ? t`Unblock ${formatNumber(listed)}` : t`Block this caller`}
      </button>
    </div>
    <${Refused} refusal=${refusal} />`;
}

export function BlockedCallers() {
  const [{ data, refusal }, action] = [useAnswer(below("blocked_callers"), 60), useAction()];
  if (!data) return html`<${Waiting} refusal=${refusal} />`;
  const numbers = /** @type {string[]} */ (data).filter((one) => one !== ANONYMOUS);
  const hidesAnonymous = numbers.length < data.length;
  const draw = (/** @type {{ id: string }} */ { id }) => html`
    <div class="line">
      <strong class="who">${formatNumber(id)}</strong>
      <button aria-label=${t`Unblock ${formatNumber(id)}`}
        onClick=${() => action.run(() => change("DELETE", id))}>
        ${t`Unblock`}
      </button>
    </div>`;
  const block = (/** @type {Doc} */ { number }) => change("PUT", dialled(number) || number);
  const toggle = () => action.run(() => change(hidesAnonymous ? "DELETE" : "PUT", ANONYMOUS));
  return html`
    <div class="page narrow">
      <header class="head">
        <div><h1>${t`Blocked callers`}</h1>
          <p>${t`Their calls are refused, and no phone rings.`}</p></div>
      </header>
      <section class="card">
        <${Form} submit=${block} button=${t`Block`} done="">
          <${Field} key=${numbers.length} name="number" type="tel" label=${t`Number`} required />
        </${Form}>
      </section>
      <label class="check">
        <input type="checkbox" checked=${hidesAnonymous} onChange=${toggle} />
        ${t`Block callers who withhold their number`}
      </label>
      <${Refused} refusal=${action.refusal} />
      ${
        numbers.length > 0 &&
        html`
        <${Listing} items=${numbers.map((id) => ({ id }))} kind="documents" draw=${draw}
          rowOf=${(/** @type {Doc} */ { id }) => ({ name: id })}
          actions=${[
            { name: t`Unblock`, run: (/** @type {string} */ id) => send("DELETE", id) },
          ]} />`
      }
    </div>`;
}
