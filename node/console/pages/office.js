// What applies to the whole office.
import { ask } from "../api.js";
import { OWN, recordingFor, recordingOf, recordingPatch } from "../forms/recording.js";
import { MediaField } from "../parts/choices.js";
import { ExtensionField } from "../parts/extension-field.js";
import { Field, Form, ZoneField } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { dialled } from "../parts/sender.js";
import { LanguageNote, languages } from "../parts/speech.js";
import { WithAdvanced } from "../schema/form.js";
import { account, below, isOperator } from "../session.js";
import { useAnswer, useData } from "../store.js";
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
  const path = `/v2/accounts/${account.id}`;
  const office = useData(path) ?? account;
  if (isOperator() && !limits) return html`<${Waiting} refusal=${refusal} />`;
  const fields = (/** @type {Doc} */ values) => ({
    name: values.name,
    timezone: values.timezone,
    language: values.language || null,
    max_connect_failures: +values.max_connect_failures || null,
    operator_number: values.operator_number === "" ? null : values.operator_number,
    // One text, so that it changes as a whole.
    recording: `${values.recording},${values.announce}`,
    music_on_hold: { media_id: values.music === "" ? null : values.music },
    caller_id: { external: { number: dialled(values.number) || null } },
    provision: {
      registrar: values.registrar.trim() || null,
      backup_registrar: values.backup || null,
    },
    limits: {
      resource_consuming_calls: values.resource_consuming_calls
        ? +values.resource_consuming_calls
        : null,
    },
  });
  const submit = async (
    /** @type {Doc} */ values,
    /** @type {Doc} */ { limits: limited, recording: recorded, ...changes },
  ) => {
    if (recorded && values.recording !== OWN) {
      const settings = { announce: values.announce };
      changes.call_recording = recordingPatch(
        recordingFor(values.recording, office.call_recording, settings),
      );
    }
    await checkCallerId(changes.caller_id?.external.number);
    await ask("PATCH", path, changes);
    if (limited) await ask("PATCH", below("limits"), limited);
    setLanguage(undefined);
  };
  const { choice, rule, options } = recordingOf(office.call_recording);
  const most = limits?.resource_consuming_calls;
  const form = html`
    <div class="card">
      <${Form} submit=${submit} fields=${fields} button=${t`Save`} isMain>
        <${Field} name="name" label=${t`Name of the office`} initial=${office.name} required />
        <${ZoneField} initial=${office.timezone ?? "UTC"} />
        <${Field} name="language" label=${t`Language of prompts and desk phones`}
          options=${[["", t`Default`], ...languages(office.language)]} initial=${office.language}
          onChange=${(event) => setLanguage(event.target.value)} />
        <${LanguageNote} path=${path} language=${chosen ?? office.language} />
        <${MediaField} name="music" label=${t`Music on hold`} none=${t`The switch's own music`}
          initial=${office.music_on_hold?.media_id} />
        <${Field} name="number" type="tel" label=${t`Main number`}
          pattern=${"\\+[\\d \\(\\)\\/\\-]{6,}"}
          initial=${office.caller_id?.external?.number}
          hint=${t`The caller ID of outside calls.
            Write it like +44 20 7946 0100.`} />
        <${ExtensionField} name="operator_number" label=${t`Reception`}
          none=${t`Extension 0, if there is one`} initial=${office.operator_number}
          hint=${t`Callers reach it by pressing 0 during a voicemail greeting.`} />
        <${Field} name="recording" label=${t`Record calls`} options=${options} initial=${choice}
          hint=${t`By default, none are. Exceptions are under “Advanced”, here and for each
            person.`} />
        <${Field} name="announce" type="checkbox" label=${t`Tell callers that they are recorded`}
          initial=${Boolean(rule.announce)} disabled=${choice === OWN} />
        <${Field} name="max_connect_failures" type="number" min="0" max="1000"
          label=${t`Missed callers before an agent is logged out`}
          initial=${office.max_connect_failures} hint=${t`Empty means never.`} />
        <${Field} name="registrar" label=${t`Address of the switch`}
          initial=${office.provision?.registrar} pattern=${"[\\w.:\\[\\]\\-]+"}
          hint=${t`New phones connect to it.
            Only needed if the switch is behind a NAT or a proxy.`} />
        <${Field} name="backup" label=${t`Backup proxy`}
          initial=${office.provision?.backup_registrar} pattern=${"[\\w.:\\[\\]\\-]+"}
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
      <${WithAdvanced} collection="accounts" path=${path} document=${office}>
        ${form}
      </${WithAdvanced}>
    </div>`;
}
