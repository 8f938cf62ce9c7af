// The office's star codes, for everybody to read and print.
import { featureOf } from "../flow/modules.js";
import { numbersOf } from "../flow/numbers.js";
import { Waiting } from "../parts/layers.js";
import { useSchemas } from "../schema/all.js";
import { account, below } from "../session.js";
import { useAnswer } from "../store.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** What people dial after a feature's code. @returns {Record<string, string>} */
const suffixes = () => ({
  acdc_agent: t`reason`,
  eavesdrop_feature: t`extension`,
  group_pickup_feature: t`extension`,
  intercom: t`extension`,
  park: t`slot`,
  voicemail: t`mailbox`,
});

/** @param {Doc} listed */
function lineOf(listed) {
  const { name, module, action, is_feature } = listed;
  const code = numbersOf(listed).join(", ");
  const title =
    is_feature && module === "voicemail" && action === "check" && code.includes("…")
      ? t`Voicemail: Check another mailbox`
      : featureOf({ name, featurecode: is_feature, flow: { module, data: { action } } });
  return {
    code: code.replaceAll("…", ` + ${suffixes()[module] ?? t`number`}`),
    // An office can have several night services.
    title: module === "temporal_route" && name ? title.replace(/^[^:]*/, () => name) : title,
  };
}

export function CodeSheet() {
  const [{ data, refusal }, isReady] = [useAnswer(below("star_codes"), 60), useSchemas()];
  if (!data || !isReady) return html`<${Waiting} refusal=${refusal} />`;
  const lines = /** @type {Doc[]} */ (data).map(lineOf);
  lines.sort((one, other) => (one.code < other.code ? -1 : 1));
  return html`
    <div class="page">
      <header class="head">
        <div><h1>${t`Star code sheet`}</h1><p>${account?.name}</p></div>
        <button class="unprinted" onClick=${() => print()}>${t`Print`}</button>
      </header>
      ${lines.length === 0 && html`<p class="empty">${t`The office has no star codes yet.`}</p>`}
      <dl class="code-sheet">
        ${lines.map(({ code, title }) => html`<div><dt>${code}</dt><dd>${title}</dd></div>`)}
      </dl>
    </div>`;
}
