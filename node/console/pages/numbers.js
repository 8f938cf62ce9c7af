// Every number and extension, and what happens right now if somebody calls it.
import { go } from "../address.js";
import { ask } from "../api.js";
import { useDocuments } from "../documents.js";
import { courseOf } from "../flow/course.js";
import { all } from "../flow/edit.js";
import { Editor } from "../flow/editor.js";
import { numbersOf } from "../flow/numbers.js";
import { draftOf } from "../flow/saving.js";
import { faultOf, palette } from "../flow/steps.js";
import { useThings } from "../flow/things.js";
import { DidBlock } from "../forms/did-block.js";
import { useApplying } from "../hours.js";
import { Field, Form } from "../parts/form.js";
import { Icon } from "../parts/icon.js";
import { Dialog, Waiting } from "../parts/layers.js";
import { Listing } from "../parts/listing.js";
import { Overrides, callbackText, useOverrides } from "../parts/overrides.js";
import { Dangling } from "../parts/used-by.js";
import { formatNumber } from "../phone-numbers.js";
import { account, below } from "../session.js";
import { useData } from "../store.js";
import { html, useEffect, useState } from "../ui.js";
import { language, t } from "../words.js";

/** @param {{ id?: string }} properties */
export function Numbers({ id }) {
  const callflows = useDocuments("callflows");
  return callflows ? html`<${Loaded} id=${id} callflows=${callflows} />` : html`<${Waiting} />`;
}

/** The kind of step that the search has put into the address. @returns {Kind | undefined} */
function soughtKind() {
  const step = new URLSearchParams(location.search).get("step");
  return step ? palette()[+step] : undefined;
}

/** Where a callflow has such a step. @param {Kind} kind @param {Doc} callflow */
const placeOf = ({ modules, fits }, callflow) =>
  all(draftOf(callflow).flow).findLast(
    ([it]) => it.module === modules[0] && (fits?.(it) ?? true),
  )?.[1];

/** The address can name its number, and the search its first step. @param {Kind} [kind] */
function newCallflow(kind) {
  const number = new URLSearchParams(location.search).get("number");
  return {
    numbers: number ? [number] : [],
    flow: kind && { module: kind.modules[0], data: kind.data },
  };
}

/**
 * The list does not wait for what the steps name, which takes longer in a large office.
 * @param {{ id?: string, callflows: Doc[] }} properties
 */
function Loaded({ id, callflows }) {
  const things = useThings();
  const kind = things && soughtKind();
  const listed = kind ? callflows.filter((one) => placeOf(kind, one)) : callflows;
  useEffect(() => {
    if (kind && !id && !listed.length) go(`/numbers/new${location.search}`, { replace: true });
  });
  if (!id && (things || !location.search))
    return html`<${List} callflows=${listed} things=${things} kind=${kind} />`;
  if (!things) return html`<${Waiting} />`;
  const callflow = id === "new" ? newCallflow(kind) : things.get(id);
  if (callflow)
    return html`<${Editor} key=${id + location.search} callflow=${callflow} things=${things}
      opens=${kind && placeOf(kind, callflow)} />`;
  return html`
    <div class="page">
      <header class="head"><div><h1>${t`Numbers`}</h1><p>${t`This was deleted.`}</p></div></header>
    </div>`;
}

/** @param {{ callflows: Doc[], things?: Things, kind?: Kind }} properties */
function List({ callflows, things, kind }) {
  const [now, [isAdding, setAdding]] = [useApplying(), useState(false)];
  const [isMapping, setMapping] = useState(false);
  const { emergency_callbacks } = useOverrides();
  const owned = useData(below("phone_numbers?paginate=false"))?.numbers ?? {};
  const idle = Object.keys(owned).filter((number) => !kind && !owned[number].used_by);
  const isInner = (/** @type {Doc} */ one) => one.featurecode || one.numbers?.includes("no_match");
  const shown = callflows.filter((one) => kind || !isInner(one));
  const about = kind
    ? t`Numbers with the step “${kind.name}”.`
    : t`What happens if somebody calls right now.`;
  const { shared = [], personal = [] } = Object.groupBy(shown, (one) =>
    one.owner_id ? "personal" : "shared",
  );
  const draw = (/** @type {Doc} */ callflow) => {
    const [{ name, flow }, numbers] = [draftOf(callflow), numbersOf(callflow)];
    const isBroken = things && all(flow).some(([step]) => faultOf(step, things));
    const callbacks = emergency_callbacks.filter(({ number }) => numbers.includes(number));
    return html`
      <a href="/numbers/${callflow.id}${location.search}">
        <span class="where">
          <strong>${name}</strong><small>${formatNumber(numbers.join(", "))}</small>
        </span>
        <span class="says">
          ${callbacks.map((one) => html`<strong>${callbackText(one)} </strong>`)}
          ${now && things && courseOf(flow, things, now).sentence}
          ${isBroken && html`<small class="fault">${t`A step is not complete.`}</small>`}
        </span>
      </a>`;
  };
  const rowOf = (/** @type {Doc} */ { name = "", ...callflow }) => ({
    name,
    about: numbersOf(callflow).join(" "),
  });
  const listing = (/** @type {Doc[]} */ items) =>
    items.length > 0 &&
    html`<${Listing} items=${items} kind="numbers" rowOf=${rowOf} draw=${draw} />`;
  const idleRow = (/** @type {string} */ number) => html`
    <li key=${number}>
      <a href="/numbers/new?number=${encodeURIComponent(number)}">
        <span class="where"><strong>${formatNumber(number)}</strong></span>
        <span class="says fault">${t`Leads nowhere: callers hear that it does not exist.`}</span>
      </a>
    </li>`;
  return html`
    <div class="page">
      <header class="head">
        <div><h1>${t`Numbers`}</h1><p>${about}</p></div>
        <button onClick=${() => setAdding(true)}>${t`Start from an example`}</button>
        <button onClick=${() => setMapping(true)}>${t`Add a DID block`}</button>
        <a class="button main" href="/numbers/new${location.search}">
          <${Icon} name="plus" size="16" />${t`Add a number`}
        </a>
      </header>
      <${Overrides} /><${Dangling} />
      ${idle.length > 0 && html`<ul class="rows numbers">${idle.map(idleRow)}</ul>`}
      ${listing(shared)}
      ${
        !kind &&
        !idle.length &&
        !shared.length &&
        html`<p
        class="empty">${t`The office has no main number yet.`}</p>`
      }
      ${personal.length > 0 && html`<h2>${t`People`}</h2>`}${listing(personal)}
      ${isMapping && html`<${DidBlock} close=${() => setMapping(false)} />`}
      ${isAdding && html`<${Example} close=${() => setAdding(false)} />`}
    </div>`;
}

/** @param {{ close: () => void }} properties */
function Example({ close }) {
  const submit = async (/** @type {object} */ values) => {
    const { id } = await ask("PUT", below("example"), { ...values, language }, 30);
    go(`/numbers/${id}`);
  };
  const cancel = html`<button type="button" onClick=${close}>${t`Cancel`}</button>`;
  return html`
    <${Dialog} label=${t`Start from an example`} kind="confirm" close=${close}>
      <h2>${t`Start from an example`}</h2>
      <p>${t`You get a main number with opening hours, a lunch break, holidays, night service, a
        menu, a group, a queue and a mailbox. Then you change what does not fit.`}</p>
      <${Form} submit=${submit} button=${t`Add`} beside=${cancel}>
        <div class="pair">
          <${Field} name="extension" label=${t`Extension`} placeholder=${t`Automatic`}
            inputmode="numeric" pattern=${"\\d{2,6}"} />
          <${Field} name="number" type="tel" label=${t`Outside number`}
            initial=${account.caller_id?.external?.number} />
        </div>
      </${Form}>
    </${Dialog}>`;
}
