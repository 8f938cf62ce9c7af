// What phones can dial besides numbers.
import { ask } from "../api.js";
import { courseOf } from "../flow/course.js";
import { featureOf } from "../flow/modules.js";
import { isStarCode, numbersOf } from "../flow/numbers.js";
import { draftOf } from "../flow/saving.js";
import { useThings } from "../flow/things.js";
import { useApplying } from "../hours.js";
import { Refused, useAction } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { Listing } from "../parts/listing.js";
import { GeneratedForm } from "../schema/form.js";
import { account, below } from "../session.js";
import { html } from "../ui.js";
import { t } from "../words.js";

export function StarCodes() {
  const [things, now, { run, refusal, isBusy }] = [useThings(), useApplying(), useAction()];
  if (!things || !now) return html`<${Waiting} />`;
  const codes = things.lists.callflows.filter(isStarCode).map((one) => ({
    id: one.id,
    code: numbersOf(one).join(", "),
    name: featureOf(one),
    sentence: courseOf(draftOf(one).flow, things, now).sentence,
  }));
  codes.sort((one, other) => one.code.localeCompare(other.code));
  const draw = (/** @type {Doc} */ { id, code, name, sentence }) => html`
    <a href="/numbers/${id}">
      <kbd class="star-code">${code}</kbd>
      <span class="who"><strong>${name}</strong><small>${sentence}</small></span>
    </a>`;
  const add = () => ask("PUT", below("star_codes"), {}, 30);
  return html`
    <div class="page">
      <header class="head">
        <div>
          <h1>${t`Star codes`}</h1>
          <p>${t`Dial them on any phone. … stands for an extension, a number or a slot.`}</p>
        </div>
        <a class="button" href="/dial-codes">${t`Star code sheet`}</a>
        <button aria-disabled=${Boolean(isBusy)} onClick=${() => run(add)}>
          ${t`Add the standard codes`}
        </button>
        <a class="button main" href="/numbers/new?number=*">${t`Add a star code`}</a>
      </header>
      <${Refused} refusal=${refusal} />
      ${
        codes.length > 0 &&
        html`<${Listing} items=${codes} kind="documents" order=${t`Star code`} draw=${draw}
          rowOf=${(/** @type {Doc} */ { name, code }) => ({ name, about: code })} />`
      }
      <h2>${t`Start and pause recording with *2`}</h2>
      <p class="hint">${t`Add the digit 2, or any other, with the feature “Record the call”.`}</p>
      <div class="card">
        <${GeneratedForm} collection="accounts" path="/v2/accounts/${account?.id}"
          shows=${(/** @type {string} */ name) => name === "metaflows"} />
      </div>
    </div>`;
}
