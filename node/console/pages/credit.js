// Prepaid credit: the balance, payments, and what calls and messages have cost.
import { ask } from "../api.js";
import { money } from "../money.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { History } from "../parts/history.js";
import { Waiting } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { below, isAbove } from "../session.js";
import { useAnswer } from "../store.js";
import { span } from "../times.js";
import { html, useState } from "../ui.js";
import { t, told } from "../words.js";

const newKey = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

export function Credit() {
  const { data: credit, refusal } = useAnswer(below("credit"), 3);
  if (!credit) return html`<${Waiting} refusal=${refusal} />`;
  const { prepaid, balance, reserved, pots, currency } = credit;
  const rowOf = (/** @type {Doc} */ { usage, description, amount, metadata }) => {
    const kinds = { voice: t`Call`, sms: t`Text message` };
    const kind = kinds[usage.type] ?? (amount < 0 ? t`Withdrawal` : t`Payment`);
    const length = usage.type === "voice" && span(usage.quantity * 1000);
    if (metadata?.carried_forward)
      return [t`Carried forward`, told(description), length, money(`${amount}`, currency)];
    return [kind, description, length, money(`${amount}`, currency)];
  };
  const about = prepaid
    ? t`${money(balance, currency)} left, of which running calls hold ${money(reserved, currency)}.`
    : t`This office is postpaid: its calls need no credit.`;
  return html`
    <div class="page">
      <header class="head"><div><h1>${t`Credit`}</h1><p>${about}</p></div></header>
      ${isAbove() && prepaid && html`<${Payment} />`}
      ${isAbove() && html`<${Prepayment} isOn=${prepaid} />`}
      ${pots.length > 1 && html`<${Pots} pots=${pots} currency=${currency} />`}
      <${History} path=${below("ledgers")} label=${t`Payments and calls`} rowOf=${rowOf}
        headings=${[t`What`, t`Details`, t`Length`, t`Amount`]} figuresFrom=${3}
        empty=${t`No payments yet.`} />
    </div>`;
}

function Payment() {
  // A payment that is sent again after a lost answer counts once.
  const [key, setKey] = useState(newKey);
  const submit = async (/** @type {Record<string, string>} */ { kind, amount, description }) => {
    const source = { service: "console", id: key };
    await ask("PUT", below(`ledgers/${kind}`), { amount, description, source });
    setKey(newKey());
  };
  const kinds = Object.entries({ credit: t`Top up`, debit: t`Withdraw` });
  return html`
    <section class="card">
      <${Form} submit=${submit} button=${t`Update credit`} done=${t`Booked`}>
        <div class="pair" key=${key}>
          <${Field} name="amount" type="number" min="0.01" step="0.01"
            label=${t`Amount`} required />
          <${Field} name="kind" label=${t`What`} options=${kinds} />
        </div>
        <${Field} name="description" label=${t`Details`} />
      </${Form}>
    </section>`;
}

/** @param {{ isOn: boolean }} properties */
function Prepayment({ isOn }) {
  const { run, refusal } = useAction();
  const change = () => ask("PATCH", below("limits"), { prepaid: !isOn });
  return html`
    <div class="buttons">
      <button onClick=${() => run(change)}>
        ${isOn ? t`Make it postpaid` : t`Make it prepaid`}
      </button>
      ${!isOn && t`Outside calls then need a rate deck and credit. Emergency calls never do.`}
    </div>
    <${Refused} refusal=${refusal} />`;
}

/** @param {{ pots: Doc[], currency: string }} properties */
function Pots({ pots, currency }) {
  const states = { open: t`Up`, out_of_reach: t`Out of reach`, written_off: t`Written off` };
  const rows = pots.map((pot) => [pot.switch, states[pot.state], money(pot.free, currency)]);
  return html`<${Table} label=${t`Balance on each switch`} rows=${rows} figuresFrom=${2}
    headings=${[t`Switch`, t`State`, t`Amount`]} />`;
}
