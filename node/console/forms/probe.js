// A probe's settings, and what its calls cost.
import { go } from "../address.js";
import { ask } from "../api.js";
import { money } from "../money.js";
import { Field, Form } from "../parts/form.js";
import { Confirm } from "../parts/layers.js";
import { dialled } from "../parts/sender.js";
import { useData } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** The minutes of the 30 days for which the node works out the cost. */
const MONTH_MINUTES = 43_200;

/** @param {{ probe: Doc }} properties */
function Cost({ probe: { account_id, to = "", through, every_minutes } }) {
  const query = new URLSearchParams({ to: dialled(to), through, every_minutes });
  const cost = useData(to && `/v2/accounts/${account_id}/probes/cost?${query}`);
  const calls = Math.floor(MONTH_MINUTES / Math.max(1, every_minutes));
  const text = cost?.amount
    ? t`This makes ${calls} short calls a month, which cost ${money(cost.amount, cost.currency)}.`
    : t`This makes ${calls} short calls a month. The carrier bills each, often as a whole minute.`;
  return html`<p role="status">${text}</p>`;
}

/**
 * `url` is that of the probe, or of the list if it is new.
 * @param {{ url: string, probe: Doc, carriers?: Doc[] }} properties
 */
export function ProbeForm({ url, probe, carriers = [] }) {
  const [[typed, setTyped], [isAsking, setAsking]] = [useState(probe), useState(false)];
  const onChange = (/** @type {{ target: HTMLInputElement }} */ { target }) =>
    setTyped({ ...typed, [target.name]: target.value });
  const fields = (/** @type {Doc} */ values) => {
    const { delay_ms, lost_percent, to, every_minutes, ...rest } = values;
    const given = Object.entries({ delay_ms, lost_percent }).filter(([, most]) => most);
    const limits = Object.fromEntries(given.map(([name, most]) => [name, Number(most)]));
    return { ...rest, to: to && dialled(to), every_minutes: Number(every_minutes), limits };
  };
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) => {
    await ask(probe.id ? "PATCH" : "PUT", url, changes);
    if (!probe.id) go("/probes", { replace: true });
  };
  const remove = async () => {
    await ask("DELETE", url);
    go("/probes", { replace: true });
  };
  const deletion = html`
    <button type="button" class="danger" onClick=${() => setAsking(true)}>${t`Delete`}</button>`;
  const options = [["", t`As for other calls`], ...carriers.map(({ id, name }) => [id, name])];
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!probe.id}
      button=${t`Save`} beside=${probe.id && deletion}>
      ${
        probe.account_id &&
        html`
        <${Field} name="to" type="tel" label=${t`Number`} initial=${probe.to} required
          onChange=${onChange}
          hint=${t`Your carrier's echo test, or a number of your own with the step “Echo”.`} />
        <${Field} name="through" label=${t`Carrier`} options=${options} initial=${probe.through}
          onChange=${onChange} />`
      }
      <${Field} name="every_minutes" type="number" min="1" max="1440" required onChange=${onChange}
        label=${t`Minutes between two calls`} initial=${probe.every_minutes} />
      ${
        probe.account_id
          ? html`<${Cost} probe=${typed} />`
          : html`<p>${t`These calls are free. The settings apply to all paths of this probe.`}</p>`
      }
      <div class="pair">
        <${Field} name="delay_ms" type="number" min="0" label=${t`Longest delay in ms`}
          initial=${probe.limits?.delay_ms} />
        <${Field} name="lost_percent" type="number" min="0" max="100"
          label=${t`Most loss in percent`} initial=${probe.limits?.lost_percent} />
      </div>
      <${Field} name="enabled" type="checkbox" label=${t`Make the calls`}
        initial=${probe.enabled !== false} />
    </${Form}>
    ${
      isAsking &&
      html`<${Confirm} title=${t`Delete this probe and its history?`} button=${t`Delete`}
        action=${remove} close=${() => setAsking(false)} />`
    }`;
}
