// How long data is kept, and the erasure of a caller or of the whole account.
import { ask } from "../api.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Confirm, Waiting } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { account, below, isAbove, isOperator } from "../session.js";
import { useAnswer } from "../store.js";
import { clock, date } from "../times.js";
import { html, useState } from "../ui.js";
import { t, told } from "../words.js";

/** @returns {Record<string, string>} */
const kinds = () => ({
  cdrs: t`Call records`,
  ledger: t`Ledger entries`,
  texts: t`Text messages`,
  changes: t`Change history`,
  probes: t`Probe results`,
  recordings: t`Call recordings`,
  voicemail: t`Voicemail`,
  faxes: t`Faxes`,
});

/** What an account's own admins may set. Keep in line with retention/routes/periods.rs. */
const OWN_KINDS = ["texts", "recordings", "voicemail", "faxes"];

export function Retention() {
  const [isCluster, setCluster] = useState(false);
  const path = (/** @type {string} */ rest) => (isCluster ? `/v2/${rest}` : below(rest));
  return html`
    <div class="page">
      <header class="head">
        <div>
          <h1>${t`Retention`}</h1>
          <p>${t`Older data is deleted on all nodes. Monthly totals and balances stay.`}</p>
        </div>
        ${
          isOperator() &&
          html`<${Field} name="cluster" type="checkbox" label=${t`For all offices`}
            onChange=${() => setCluster(!isCluster)} />`
        }
      </header>
      <${Periods} key=${path("retention")} path=${path("retention")}
        own=${isCluster ? "cluster" : "account"} />
      <${Erase} path=${path("erasures")} mayEraseAll=${!isCluster && isAbove()} />
      <${Erasures} isCluster=${isCluster} />
    </div>`;
}

/**
 * `own` is the source of the periods that are set here.
 * @param {{ path: string, own: string }} properties
 */
function Periods({ path, own }) {
  const { data: periods, refusal } = useAnswer(path);
  const [changes, setChanges] = useState(/** @type {Doc | undefined} */ (undefined));
  if (!periods) return html`<${Waiting} refusal=${refusal} />`;
  const initial = (/** @type {Doc} */ { days, source }) => (source === own ? `${days}` : "");
  const submit = async (/** @type {Record<string, string>} */ values) => {
    /** @type {Doc} */
    const changed = {};
    for (const period of periods) {
      const days = values[period.kind];
      if (days !== initial(period)) changed[period.kind] = days ? Number(days) : null;
    }
    setChanges(changed);
  };
  const save = async () => {
    await ask("PATCH", path, changes);
    setChanges(undefined);
  };
  const field = (/** @type {Doc} */ period) => html`
    <${Field} name=${period.kind} type="number" min="0" max="36500" label=${kinds()[period.kind]}
      initial=${initial(period)} disabled=${!isAbove() && !OWN_KINDS.includes(period.kind)}
      hint=${period.days ? t`Days kept: ${period.days}` : t`Kept forever`} />`;
  const pair = (/** @type {number} */ at) =>
    html`<div class="pair">${periods.slice(at, at + 2).map(field)}</div>`;
  return html`
    <section class="card">
      <${Form} submit=${submit} button=${t`Save`} done=${""}>
        <p>${t`Enter days, or 0 for forever. An empty field inherits its period.`}</p>
        ${[0, 2, 4, 6].map(pair)}
      </${Form}>
      ${
        changes &&
        html`
        <${Confirm} title=${t`Change the periods?`} button=${t`Save`} action=${save}
          close=${() => setChanges(undefined)}>
          ${t`Data older than its new period is deleted for good.`}
        </${Confirm}>`
      }
    </section>`;
}

/** @param {{ path: string, mayEraseAll: boolean }} properties */
function Erase({ path, mayEraseAll }) {
  const [preview, setPreview] = useState(/** @type {Doc | undefined} */ (undefined));
  const whole = useAction();
  const look = async (/** @type {Doc} */ wanted) =>
    setPreview({ ...(await ask("POST", path, wanted, 60)), wanted });
  const erase = async () => {
    await ask("POST", path, { ...preview?.wanted, confirm: true }, 60);
    if (preview?.wanted.whole_account) return location.assign("/");
    setPreview(undefined);
  };
  const eraseAll = html`
    <button type="button" onClick=${() => whole.run(() => look({ whole_account: true }))}>
      ${t`Erase the whole office`}
    </button>`;
  return html`
    <section class="card">
      <${Form} submit=${look} button=${t`Preview the erasure`} done=${""}
        beside=${mayEraseAll && eraseAll}>
        <${Field} name="number" type="tel" label=${t`Number to erase`} autocomplete="off" required
          hint=${t`Its call records become anonymous, and their charges stay.`} />
      </${Form}>
      <${Refused} refusal=${whole.refusal} />
      ${
        preview &&
        html`
        <${Confirm} title=${t`Erase ${preview.wanted.number ?? account?.name} for good?`}
          button=${t`Erase`} action=${erase} close=${() => setPreview(undefined)}>
          <${Preview} preview=${preview} />
        </${Confirm}>`
      }
    </section>`;
}

/** @param {{ preview: Doc }} properties */
function Preview({ preview: { counts, documents, is_partial, settings, out_of_reach } }) {
  const found = Object.entries(counts).map(([kind, count]) => `${kinds()[kind]}: ${count}`);
  if (documents) found.push(t`Other documents: ${documents}`);
  if (is_partial) found.push(t`There may be more.`);
  const kept = settings.map((/** @type {Doc} */ { type, id }) => t`The number in ${type} ${id}.`);
  const items = (/** @type {string[]} */ all) =>
    html`<ul>${all.map((one) => html`<li>${one}</li>`)}</ul>`;
  return html`
    <div>
      ${items(found.length ? found : [t`Nothing was found.`])}
      <strong>${t`Not erased:`}</strong>
      ${items([...kept, ...out_of_reach.map(told)])}
    </div>`;
}

/** @param {{ isCluster: boolean }} properties */
function Erasures({ isCluster }) {
  const { data } = useAnswer(isOperator() ? "/v2/erasures" : below("erasures"), 3);
  const isShown = (/** @type {Doc} */ { account_id }) => isCluster || account_id === account?.id;
  const waiting = (/** @type {Doc} */ { name, reason }) =>
    reason && html`<div>${name}: ${told(reason)}</div>`;
  const rowOf = (/** @type {Doc} */ { at_ms, subject, is_done, machines }) => [
    `${date(at_ms)} ${clock(at_ms)}`,
    subject === "account" ? t`Office` : t`Caller`,
    html`<div>${is_done ? t`Erased everywhere` : t`Not finished`}${machines.map(waiting)}</div>`,
  ];
  const rows = data?.filter(isShown).map(rowOf) ?? [];
  const headings = [t`Ordered`, t`Erasure`, t`Progress`];
  return (
    rows.length > 0 && html`<${Table} label=${t`Erasures`} headings=${headings} rows=${rows} />`
  );
}
