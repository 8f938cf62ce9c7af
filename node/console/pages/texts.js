// Text messages: what was sent and has arrived, and a form for a new one.
import { ask } from "../api.js";
import { money } from "../money.js";
import { Field, Form } from "../parts/form.js";
import { History } from "../parts/history.js";
import { SenderAndReceiver, dialled } from "../parts/sender.js";
import { formatNumber } from "../phone-numbers.js";
import { below } from "../session.js";
import { html } from "../ui.js";
import { t, told } from "../words.js";

/** @param {Doc} message */
function rowOf({ from, to, body, state, reason, price, currency }) {
  const name = {
    receiving: t`Arriving`,
    queued: t`Waiting`,
    sent: t`Sent`,
    delivered: t`Delivered`,
    failed: t`Failed`,
    unknown: t`Unknown`,
  }[state];
  const outcome = reason ? `${name}: ${told(reason)}` : name;
  return [
    formatNumber(from),
    formatNumber(to),
    html`<span class="prose">${body}</span>`,
    outcome,
    price && money(price, currency),
  ];
}

/** @param {Record<string, string>} values */
async function send({ from, to, body }) {
  await ask("PUT", below("sms"), { from, to: dialled(to), body });
}

export const Texts = () => html`
  <div class="page">
    <header class="head">
      <div><h1>${t`Text messages`}</h1><p>${t`Between your phones, and as SMS.`}</p></div>
    </header>
    <section class="card">
      <${Form} submit=${send} button=${t`Send`} done=${t`It is on its way`}>
        <${SenderAndReceiver} from="from" to="to" />
        <${Field} name="body" label=${t`Text`} required autocomplete="off" />
      </${Form}>
    </section>
    <${History} path=${below("sms")} label=${t`All messages`} rowOf=${rowOf} figuresFrom=${5}
      headings=${[t`From`, t`To`, t`Text`, t`State`, t`Price`]} empty=${t`No messages.`} />
  </div>`;
