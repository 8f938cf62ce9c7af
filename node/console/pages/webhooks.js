// Programs that hear of calls and changes.
import { ask } from "../api.js";
import { pathOf, save, useDocuments } from "../documents.js";
import { AllowedAddresses } from "../parts/allowed-addresses.js";
import { Collection, Deletion } from "../parts/collection.js";
import { Field, Form, useAction } from "../parts/form.js";
import { useData } from "../store.js";
import { clock, day, fromGregorian } from "../times.js";
import { html } from "../ui.js";
import { stated, t, told } from "../words.js";

/** How many failures are listed. */
const FAILURES_MAX = 5;

/** Longer than the node waits for a server, in seconds. */
const TEST_S = 15;

const events = () => ({
  channel_destroy: t`A call has ended`,
  channel_create: t`A call begins`,
  channel_answer: t`A call is answered`,
  channel_bridge: t`Two parties are connected`,
  object: t`A setting has changed`,
  notice: t`Something needs attention`,
  emergency_call: t`Someone dials an emergency number`,
  tax: t`Calls wait for their taxes`,
  all: t`Everything but taxes`,
});

/** @param {Doc} webhook */
const rowOf = ({ hook, enabled, last_problem }) => ({
  about: events()[hook] ?? hook,
  state: enabled === false && (last_problem ? t`Disabled after failures` : t`Disabled`),
  tone: last_problem ? "bad" : "",
});

/** @param {{ id?: string }} properties */
export const Webhooks = ({ id }) => html`
  <${Collection} path="/webhooks" id=${id} title=${t`Webhooks`}
    documents=${useDocuments("webhooks")}
    about=${t`Tell your other applications about calls.`} rowOf=${rowOf} Details=${Details}
    adding=${{ new: t`Add a webhook` }} empty=${t`No webhooks.`}
    below=${html`<${AllowedAddresses} />`} />`;

/** @param {FormProperties} properties */
function Details({ document: webhook, saved }) {
  const fields = (/** @type {Doc} */ values) => ({ ...values, secret: values.secret || undefined });
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) => {
    const mended = changes.enabled && { last_problem: null };
    saved(await save("webhooks", webhook?.id, { ...changes, ...mended }));
  };
  const formats = [
    ["json", "JSON"],
    ["form-data", t`As a web form`],
  ];
  return html`
    ${webhook && html`<${Deliveries} path=${pathOf("webhooks", webhook.id)} />`}
    <${Form} submit=${submit} fields=${fields} isNew=${!webhook}
      button=${t`Save`} isMain
      beside=${html`<${Deletion} collection="webhooks" document=${webhook} back="/webhooks" />`}>
      <${Field} name="name" label=${t`Name`} initial=${webhook?.name} required first=${!webhook} />
      <${Field} name="uri" type="url" label=${t`Address`} initial=${webhook?.uri} required
        hint=${t`It can have a login: https://name:password@crm.example/calls`} />
      <div class="pair">
        <${Field} name="hook" label=${t`When`} options=${Object.entries(events())}
          initial=${webhook?.hook} required />
        <${Field} name="format" label=${t`Format`} options=${formats}
          initial=${webhook && (webhook.format === "json" ? "json" : "form-data")} />
      </div>
      <${Field} name="secret" type="password" label=${t`Signing secret`} minlength="8"
        autocomplete="new-password"
        hint=${webhook?.secret ? t`Leave it empty to keep it.` : t`Leave it empty for none.`} />
      <${Field} name="enabled" type="checkbox" label=${t`Send events`}
        initial=${webhook?.enabled !== false} />
    </${Form}>`;
}

/** @param {{ path: string }} properties */
function Deliveries({ path }) {
  const [problem, failures = []] = [
    useData(path, 10)?.last_problem,
    useData(`${path}/attempts`, 10),
  ];
  const { run, result, refusal } = useAction();
  const outcome = result?.delivered ? t`The example has arrived.` : stated(result?.problem ?? "");
  const row = (/** @type {Doc} */ { timestamp, reason }) => {
    const at = fromGregorian(timestamp);
    return html`<li>${stated(reason)} <small>${day(at)}, ${clock(at)}</small></li>`;
  };
  return html`
    ${problem && html`<p class="refused">${t`Events do not arrive: ${told(problem)}`}</p>`}
    <div class="buttons">
      <button onClick=${() => run(() => ask("POST", `${path}/test`, {}, TEST_S))}>
        ${t`Send an example`}
      </button>
      <span role="status">${refusal?.message ?? outcome}</span>
    </div>
    ${
      failures.length > 0 &&
      html`
      <h3>${t`The last failures`}</h3>
      <ul class="bullets">${failures.slice(0, FAILURES_MAX).map(row)}</ul>`
    }`;
}
