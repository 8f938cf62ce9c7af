// Who the reader is, and what happens when somebody calls them.
import { presenceOf, useColleagues } from "../directory.js";
import { pathOf, save } from "../documents.js";
import { connectionOf } from "../findings.js";
import { usePhoneStates } from "../lists.js";
import { AgentPanel } from "../parts/agent.js";
import { summaryOf } from "../parts/call-rules.js";
import { Avatar } from "../parts/colleague.js";
import { Refused, useAction } from "../parts/form.js";
import { Icon } from "../parts/icon.js";
import { Overrides } from "../parts/overrides.js";
import { SoftphoneSwitch } from "../parts/softphone.js";
import { StoredWarnings } from "../parts/warnings.js";
import { softphone } from "../softphone.js";
import { refresh } from "../store.js";
import { html, useEffect } from "../ui.js";
import { t } from "../words.js";

/** @param {{ user: Doc, phones: Doc[] }} properties */
export function Status({ user, phones }) {
  const [{ reader }, states, { run, refusal }] = [useColleagues(), usePhoneStates(), useAction()];
  const [name, rules] = [`${user.first_name} ${user.last_name}`, summaryOf(user)];
  const isQuiet = Boolean(user.do_not_disturb?.enabled);
  useEffect(() => void refresh(/colleagues$|devices/), [isQuiet, rules, softphone.isReady]);
  const [tone, presence] = reader ? presenceOf(reader) : [];
  const toggle = () => run(() => save("users", user.id, { do_not_disturb: { enabled: !isQuiet } }));
  const phone = (/** @type {Doc} */ { id, sip, name: label }) => html`
    <span key=${id} class="connection tone-${states?.get(id)?.registered ? "good" : "warn"}">
      <span class="dot" />${t`Phone ${sip?.username ?? label}`}: ${connectionOf(states?.get(id))}
    </span>`;
  return html`
    <header class="head">
      <${Avatar} name=${name} />
      <div>
        <h1>${name}</h1>
        <p>
          ${reader && html`<span>${t`Extension`} ${reader.extension}</span>`}
          ${states && phones.map(phone)}
        </p>
      </div>
      <${SoftphoneSwitch} />
      <p class="buttons">
        <a class="button quiet" href="/dial-codes">${t`Star codes`}</a>
        <a class="button quiet" href="/me/settings">${t`My settings`}</a>
      </p>
    </header>
    <section class="card presence" aria-label=${t`Status`}>
      <div class="buttons tone-${tone}">
        <p class="who" role="status">
          ${presence && html`<strong class="connection"><span class="dot" />${presence}</strong>`}
          <span>${isQuiet ? t`Your phones do not ring.` : rules}</span>
        </p>
        <div class="buttons">
          <button role="switch" aria-checked=${isQuiet} onClick=${toggle}>
            ${t`Do not disturb`}
          </button>
          <a class="button" href="/me/rules"><${Icon} name="route" size="16" />${t`Call rules`}</a>
        </div>
      </div>
      <${Refused} refusal=${refusal} />
      <${StoredWarnings} collection="users" path=${pathOf("users", user.id)} document=${user} />
      <${Overrides} isSwitchboard />
      <${AgentPanel} user=${user} />
    </section>`;
}
