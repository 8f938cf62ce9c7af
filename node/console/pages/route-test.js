// Shows how a call would be routed, without placing it.
import { ask } from "../api.js";
import { useDocuments } from "../documents.js";
import { rateText } from "../money.js";
import { phraseOf } from "../parts/call-rules.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { Table } from "../parts/table.js";
import { below } from "../session.js";
import { html, useState } from "../ui.js";
import { stated, t } from "../words.js";

/** @returns {Record<string, string>} */
const outcomes = () => ({
  internal: t`Internal call`,
  outside: t`Outbound call`,
  emergency: t`Emergency call`,
});

/** @returns {Record<string, string>} */
const classes = () => ({
  emergency: t`Emergency number`,
  internal: t`Internal`,
  toll_free: t`Toll-free`,
  national: t`National`,
  mobile: t`Mobile`,
  international: t`International`,
  premium: t`Premium rate`,
  satellite: t`Satellite`,
});

/** @param {string} name */
const classText = (name) => classes()[name] ?? t`Unknown`;

/** @param {Doc | null} price */
const priceText = (price) => (price ? `${price.currency} ${rateText(price)}` : "–");

/** @param {Doc} rule */
function ruleText({ kind, id, name, target, is_test, switch: where }) {
  if (kind === "inherited") return t`A parent account's default route`;
  if (kind === "emergency")
    return is_test ? t`Emergency test number on ${where}` : t`Emergency route on ${where}`;
  if (kind !== "callflow") return "–";
  // A BLF key has no callflow to link to.
  if (!id) return name;
  const link = html`<a href="/numbers/${id}">${name || t`Callflow`}</a>`;
  return target && target !== name ? html`${link} → ${target}` : link;
}

/** @param {string} name @param {View} value */
const fact = (name, value) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`;

export function RouteTest() {
  const [devices, [route, setRoute]] = [useDocuments("devices"), useState(undefined)];
  if (!devices) return html`<${Waiting} />`;
  const submit = async (/** @type {Record<string, string>} */ { from, number }) => {
    setRoute(undefined);
    const query = new URLSearchParams({ from: from.trim(), number: number.trim() });
    setRoute(await ask("GET", below(`route?${query}`)));
  };
  const option = (/** @type {Doc} */ { name, sip }) =>
    html`<option value=${sip?.username ?? name}>${name}</option>`;
  return html`
    <div class="page">
      <header class="head">
        <div>
          <h1>${t`Route test`}</h1>
          <p>${t`See what would happen to a call, without placing it.`}</p>
        </div>
      </header>
      <section class="card">
        <${Form} submit=${submit} button=${t`Show the route`} done="">
          <div class="pair">
            <${Field} name="from" label=${t`Caller`} list="callers" autocomplete="off" required
              hint=${t`An extension, a name, or an outside caller's number.`} />
            <${Field} name="number" type="tel" label=${t`Dialed number`} required />
          </div>
          <datalist id="callers">${devices.map(option)}</datalist>
        </${Form}>
      </section>
      <div aria-live="polite">${route && html`<${Result} route=${route} />`}</div>
    </div>`;
}

/** @param {Doc} rule */
function callRule(rule) {
  const phrase = phraseOf(rule.when, rule);
  if (rule.is_callable) return html`<p>${t`Calls go ${phrase}.`}</p>`;
  return html`
    <p class="refused">${t`Calls should go ${phrase}, but that number cannot be called.`}</p>`;
}

/** @param {{ route: Doc }} properties */
function Result({ route }) {
  const { refusal, outcome, legs } = route;
  return html`
    <section class="card route-test">
      <h2 class="connection tone-${refusal ? "bad" : "good"}">
        <span class="dot" />${refusal ? t`The call would fail` : outcomes()[outcome]}
      </h2>
      ${refusal && html`<p>${stated(refusal.message)}.</p>`}
      <dl>
        ${fact(t`From`, route.from)} ${fact(t`Number`, route.number)}
        ${fact(t`Class`, classText(route.class))} ${fact(t`Rule`, ruleText(route.rule))}
        ${route.rule.kind === "emergency" && fact(t`Address`, route.rule.address || "–")}
      </dl>
      ${route.call_rules?.map(callRule)}
      ${legs.map((/** @type {Doc} */ leg) => html`<${Leg} leg=${leg} route=${route} />`)}
    </section>`;
}

/** @param {{ leg: Doc, route: Doc }} properties */
function Leg({ leg, route }) {
  const title =
    leg.number !== route.number &&
    html`<h3>${t`Forwarded to ${leg.number}`} (${classText(leg.class)})</h3>`;
  if (leg.refusal)
    return html`${title}
      ${!route.refusal && html`<p class="refused">${stated(leg.refusal.message)}.</p>`}`;
  const columns = leg.trunks.some((/** @type {Doc} */ trunk) => trunk.name) ? 4 : 2;
  const headings = [t`Carrier`, t`Caller ID`, t`Number sent`, t`Cost per minute`];
  const row = (/** @type {Doc} */ trunk, /** @type {number} */ index) =>
    [
      `${index + 1}. ${trunk.name ?? t`Your provider`}${trunk.is_down ? ` (${t`Down`})` : ""}`,
      leg.is_private ? t`Withheld` : trunk.caller_id || t`Chosen by the carrier`,
      trunk.dials ?? "–",
      priceText(trunk.cost),
    ].slice(0, columns);
  return html`
    ${title}
    <dl>
      ${fact(t`Price per minute`, priceText(leg.price))}
      ${fact(t`Concurrent calls`, leg.call_limit ?? t`Unlimited`)}
    </dl>
    ${
      leg.trunks.length > 0 &&
      html`<${Table} label=${t`Trunks for ${leg.number}`} headings=${headings.slice(0, columns)}
        rows=${leg.trunks.map(row)} />`
    }`;
}
