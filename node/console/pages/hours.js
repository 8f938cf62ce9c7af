// Opening hours, holidays and night service.
import { remove, useDocuments } from "../documents.js";
import { decidingRules } from "../flow/course.js";
import { draftOf } from "../flow/saving.js";
import { useThings } from "../flow/things.js";
import { nightState, switchesOf } from "../forms/night.js";
import { TIME_FORMS, timeKinds } from "../forms/times.js";
import { aboutTimes, useApplying, useTimes } from "../hours.js";
import { Collection, Deletion } from "../parts/collection.js";
import { Form } from "../parts/form.js";
import { Overrides } from "../parts/overrides.js";
import { UsedBy } from "../parts/used-by.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {{ id?: string }} properties */
export function Hours({ id }) {
  const [times, applying] = [useTimes()?.filter((one) => !one.isInner), useApplying()?.applying];
  const callflows = useDocuments("callflows") ?? [];
  const things = useThings();
  const flows = things && applying ? callflows.map((one) => draftOf(one).flow) : [];
  const deciding = new Set(flows.flatMap((flow) => decidingRules(flow, things, applying)));
  const written = JSON.stringify(flows);
  const stateOf = (/** @type {Times} */ one) => {
    if (!applying?.includes(one.id)) return {};
    if (one.kind === "night") return { state: nightState(one), tone: "warn" };
    if (written.includes(one.id) && !deciding.has(one.id)) return { state: t`Overridden now` };
    return { state: t`Applies now`, tone: one.kind === "week" ? "good" : "warn" };
  };
  const rowOf = (/** @type {Times} */ one) => ({ about: aboutTimes(one), ...stateOf(one) });
  return html`
    <${Collection} path="/hours" id=${id} title=${t`Hours`} documents=${times} rowOf=${rowOf}
      adding=${timeKinds()} empty=${t`Without hours, phones always ring.`} Details=${Details}>
      <${Overrides} isSwitchboard />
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
