// Opening hours, holidays and night service.
import { remove, save, useDocuments } from "../documents.js";
import { nightState, switchesOf } from "../forms/night.js";
import { TIME_FORMS, timeKinds } from "../forms/times.js";
import { aboutTimes, useApplying, useTimes } from "../hours.js";
import { Collection, Deletion } from "../parts/collection.js";
import { Form, Refused, useAction } from "../parts/form.js";
import { UsedBy } from "../parts/used-by.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {{ id?: string }} properties */
export function Hours({ id }) {
  const [times, applying] = [useTimes()?.filter((one) => !one.isInner), useApplying()?.applying];
  const { run, refusal } = useAction();
  const isOn = (/** @type {Times} */ one) => Boolean(applying?.includes(one.id));
  const rowOf = (/** @type {Times} */ one) => ({
    about: aboutTimes(one),
    state: isOn(one) && (one.kind === "night" ? nightState(one) : t`Applies now`),
    tone: one.kind === "week" ? "good" : "warn",
  });
  const toggle = (/** @type {Times} */ one) =>
    save(one.collection, one.id, { enabled: !isOn(one), enabled_until: null });
  const button = (/** @type {Times} */ one) => html`
    <button key=${one.id} onClick=${() => run(() => toggle(one))}>
      ${isOn(one) ? t`Switch off: ${one.name}` : t`Switch on: ${one.name}`}
    </button>`;
  return html`
    <${Collection} path="/hours" id=${id} title=${t`Hours`} documents=${times} rowOf=${rowOf}
      adding=${timeKinds()} empty=${t`Without hours, phones always ring.`} Details=${Details}>
      <div class="buttons">${times?.filter(({ kind }) => kind === "night").map(button)}</div>
      <${Refused} refusal=${refusal} />
    </${Collection}>`;
}

/** @param {FormProperties & { document?: Times, kind: string }} properties */
function Details({ document: times, kind, saved }) {
  const [Own, callflows] = [TIME_FORMS[kind] ?? OtherForm, useDocuments("callflows") ?? []];
  const switches = times ? switchesOf(callflows, times.id) : [];
  const afterwards = async () => {
    const own = times.members.filter(({ id, name }) => id !== times.id && name === times.name);
    for (const { id } of own) await remove("temporal_rules", id);
    for (const { id } of switches.filter((one) => one.featurecode)) await remove("callflows", id);
  };
  const unused = t`No number uses it. Add the step “Time condition” to one.`;
  const deletion = html`<${Deletion} collection=${times?.collection} document=${times} back="/hours"
    afterwards=${afterwards} />`;
  return html`
    <${UsedBy} collection=${times?.collection} id=${times?.id} unused=${unused}
      except=${switches.map(({ id }) => id)} />
    <${Own} document=${times} saved=${saved} beside=${deletion} />`;
}

/** @param {FormProperties} properties */
const OtherForm = ({ beside }) => html`
  <${Form} submit=${async () => {}} button=${t`Save`} isMain beside=${beside}>
    <p>${t`Change this rule under “Advanced”.`}</p>
  </${Form}>`;
