// What applies to the whole office.
import { ask } from "../api.js";
import { MediaField } from "../parts/choices.js";
import { ExtensionField } from "../parts/extension-field.js";
import { Field, Form, ZoneField } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { dialled } from "../parts/sender.js";
import { LanguageNote, languages } from "../parts/speech.js";
import { WithAdvanced } from "../schema/form.js";
import { account, below, isOperator, openAccount } from "../session.js";
import { useAnswer } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** A restricted account's calls would be anonymous with another's number. @param {string} number */
async function checkCallerId(number) {
  if (!number || number === account.caller_id?.external?.number) return;
  const { own_caller_ids, approved_caller_ids = [] } = await ask("GET", below("limits"));
  if (!own_caller_ids || approved_caller_ids.includes(number)) return;
  const { numbers } = await ask("GET", below("phone_numbers?paginate=false"));
  const trunks = await ask("GET", below("resources?page_size=1"));
  if (number in numbers || trunks.length > 0) return;
  throw new Error(t`${number} is not one of your numbers. Ask your provider to approve it first.`);
}

export function Office() {
  const { data: limits, refusal } = useAnswer(isOperator() && below("limits"));
  const [chosen, setLanguage] = useState();
  if (isOperator() && !limits) return html`<${Waiting} refusal=${refusal} />`;
  const save = async (/** @type {Record<string, string>} */ values) => {
    const { name, timezone, number, registrar, resource_consuming_calls: calls } = values;
    await checkCallerId(dialled(number));
    await ask("PATCH", `/v2/accounts/${account.id}`, {
      name,
      timezone,
      language: values.language || null,
      max_connect_failures: +values.max_connect_failures || null,
      operator_number: values.operator_number === "" ? null : values.operator_number,
      music_on_hold: { media_id: values.music || null },
      caller_id: { external: { number: dialled(number) || null } },
      provision: { registrar: registrar.trim() || null, backup_registrar: values.backup || null },
    });
    if (limits)
      await ask("PATCH", below("limits"), { resource_consuming_calls: calls ? +calls : null });
    await openAccount(account.id);
    setLanguage(undefined);
  };
  const most = limits?.resource_consuming_calls;
  const form = html`
    <div class="card">
      <${Form} submit=${save} button=${t`Save`} isMain>
        <${Field} name="name" label=${t`Name of the office`} initial=${account.name} required />
        <${ZoneField} initial=${account.timezone ?? "UTC"} />
        <${Field} name="language" label=${t`Language of prompts and desk phones`}
          options=${[["", t`Default`], ...languages(account.language)]} initial=${account.language}
          onChange=${(event) => setLanguage(event.target.value)} />
        <${LanguageNote} path="/v2/accounts/${account.id}" language=${chosen ?? account.language} />
        <${MediaField} name="music" label=${t`Music on hold`} none=${t`The switch's own music`}
          initial=${account.music_on_hold?.media_id} />
        <${Field} name="number" type="tel" label=${t`Main number`}
          pattern=${"\\+[\\d \\(\\)\\/\\-]{6,}"}
          initial=${account.caller_id?.external?.number}
          hint=${t`The caller ID of outside calls.
            Write it like +44 20 7946 0100.`} />
        <${ExtensionField} name="operator_number" label=${t`Reception`}
          none=${t`Extension 0, if there is one`} initial=${account.operator_number}
          hint=${t`Callers reach it by pressing 0 during a voicemail greeting.`} />
        <${Field} name="max_connect_failures" type="number" min="0" max="1000"
          label=${t`Missed callers before an agent is logged out`}
          initial=${account.max_connect_failures} hint=${t`Empty means never.`} />
        <${Field} name="registrar" label=${t`Address of the switch`}
          initial=${account.provision?.registrar} pattern=${"[\\w.:\\[\\]\\-]+"}
          hint=${t`New phones connect to it.
            Only needed if the switch is behind a NAT or a proxy.`} />
        <${Field} name="backup" label=${t`Backup proxy`}
          initial=${account.provision?.backup_registrar} pattern=${"[\\w.:\\[\\]\\-]+"}
          hint=${t`Phones get this address instead of the backup switch’s.`} />
        ${
          limits &&
          html`
          <${Field} name="resource_consuming_calls" type="number" min="0"
            label=${t`Concurrent outside calls`} initial=${most >= 0 ? most : ""}
            hint=${t`This limits what a stolen password can cost. Empty means no limit.`} />`
        }
      </${Form}>
    </div>`;
  return html`
    <div class="page narrow">
      <header class="head"><div><h1>${t`Settings`}</h1></div></header>
      <${WithAdvanced} collection="accounts" path="/v2/accounts/${account.id}" document=${account}>
        ${form}
      </${WithAdvanced}>
    </div>`;
}
