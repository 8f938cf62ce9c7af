// The settings of one step.
import { entriesIn } from "../documents.js";
import { ConferenceForm } from "../forms/conference.js";
import { GreetingForm } from "../forms/greeting.js";
import { GroupForm } from "../forms/group.js";
import { MailboxForm } from "../forms/mailbox.js";
import { QueueForm } from "../forms/queue.js";
import { TIME_FORMS, timeKinds } from "../forms/times.js";
import { aboutTimes } from "../hours.js";
import { Icon } from "../parts/icon.js";
import { Dialog } from "../parts/layers.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { put } from "./edit.js";
import { KEYS, greetingOf, handOversOf, kindOf, membersOf, ringTime, rulesIn } from "./steps.js";

/** @typedef {{ step: Step, things: Things, change: (step: Step) => void }} Setting */

/** What a new branch begins with. */
const NOBODY = { module: "ring_group", data: { endpoints: [] }, children: {} };

/** @param {Step} step @param {object} data */
const withData = (step, data) => ({ ...step, data: { ...step.data, ...data } });

/** @param {Setting} setting */
export function Settings(setting) {
  const { step, things, change } = setting;
  const { id, refers, text } = kindOf(step);
  const set = (/** @type {object} */ data) => change(withData(step, data));
  const Own = { ring: Ring, menu: Menu, hours: Hours, stream: Program, listen: Program }[id];
  if (Own) return html`<${Own} ...${setting} />`;
  if (refers) {
    return html`<${Choice} collection=${refers} things=${things} value=${step.data.id}
      choose=${(chosen) => set({ id: chosen })} />`;
  }
  if (text) {
    return html`
      <label class="field">${t`Number`}<input type="tel" value=${step.data[text] ?? ""}
        onInput=${(event) => set({ [text]: event.target.value })} /></label>`;
  }
  if (id === "record") {
    return html`<${Check} label=${t`Tell the caller`} isOn=${step.data.announce}
      toggle=${(announce) => set({ announce })} />`;
  }
  if (id === "fax") {
    return html`
      <label class="field">${t`Email addresses that get it`}
        <input type="email" multiple value=${step.data.emails?.join(", ") ?? ""}
          onChange=${(event) => set({ emails: entriesIn(event.target.value) })} /></label>`;
  }
  if (id) return undefined;
  return html`
    <p class="hint">${t`The console keeps this step as it is.`}</p>
    <pre>${JSON.stringify(step.data, undefined, 1)}</pre>`;
}

/** @param {{ label: View, isOn: unknown, toggle: (isOn: boolean) => void }} properties */
const Check = ({ label, isOn, toggle }) => html`
  <label class="check">
    <input type="checkbox" checked=${Boolean(isOn)} onChange=${() => toggle(!isOn)} />${label}
  </label>`;

/**
 * A button that opens the form of a document.
 * @param {FormProperties & { Form: Function, text: string, title?: string }} properties
 */
function Opening({ Form, text, title = text, document, saved }) {
  const [isOpen, setOpen] = useState(false);
  const close = () => setOpen(false);
  const done = (/** @type {Doc} */ written) => {
    close();
    saved?.(written);
  };
  const cancel = html`<button type="button" onClick=${close}>${t`Cancel`}</button>`;
  return html`
    <button onClick=${() => setOpen(true)} aria-label=${title}>${text}</button>
    ${
      isOpen &&
      html`
      <${Dialog} label=${title} kind="confirm" close=${close} keepsInput>
        <h2>${title}</h2><${Form} document=${document} saved=${done} beside=${cancel} />
      </${Dialog}>`
    }`;
}

/**
 * @param {{ collection: string, things: Things, value?: string,
 *   choose: (id: string) => void }} properties
 */
function Choice({ collection, things, value, choose }) {
  const [label, Form, adding] = {
    vmboxes: [t`Mailbox`, MailboxForm, t`Add a mailbox`],
    media: [t`Greeting`, GreetingForm, t`Add a greeting`],
    queues: [t`Queue`, QueueForm, t`Add a queue`],
    conferences: [t`Conference`, ConferenceForm, t`Add a conference`],
    callflows: [t`Number`],
  }[collection];
  const [chosen, all] = [things.get(value), things.lists[collection]];
  const options = all.filter((one) => !one.featurecode || one === chosen);
  return html`
    <div class="field">
      <label for="step-choice">${label}</label>
      <select id="step-choice" value=${chosen?.id ?? ""}
        onChange=${(event) => choose(event.target.value)}>
        ${!chosen && html`<option value="">${t`Choose…`}</option>`}
        ${options.map(({ id }) => html`<option key=${id} value=${id}>${things.name(id)}</option>`)}
      </select>
    </div>
    ${
      Form &&
      html`
      <div class="buttons">
        <${Opening} Form=${Form} text=${adding} saved=${(added) => choose(added.id)} />
        ${
          chosen &&
          html`<${Opening} Form=${Form} text=${t`Change`}
          title=${t`Change ${chosen.name}`} document=${chosen} />`
        }
      </div>`
    }`;
}

/** @param {Setting} setting */
function Ring({ step, things, change }) {
  const [members, seconds] = [membersOf(step), ringTime(step)];
  const ring = (/** @type {Doc[]} */ endpoints, data = {}) => {
    // The step of a person stays what it is while only that person rings.
    if (endpoints.length === 1 && step.module !== "ring_group" && endpoints[0].id === step.data.id)
      return change(withData(step, data));
    const kept = step.module === "ring_group" ? step.data : { timeout: seconds };
    const all = endpoints.map((one) => ({
      ...one,
      timeout: data.timeout ?? one.timeout ?? seconds,
    }));
    change({ ...step, module: "ring_group", data: { ...kept, ...data, endpoints: all } });
  };
  const add = (/** @type {string} */ id, /** @type {string} */ endpoint_type) =>
    ring([...members, { id, endpoint_type }]);
  const row =
    (/** @type {string} */ type) =>
    (/** @type {Doc} */ { id, name, extension }) => html`
    <${Check} key=${id} label=${html`${name} <small>${extension}</small>`}
      isOn=${members.some((one) => one.id === id)}
      toggle=${(isOn) => (isOn ? add(id, type) : ring(members.filter((one) => one.id !== id)))} />`;
  const { groups, people, devices } = things.lists;
  const isMember = (/** @type {Doc} */ { id }) => members.some((one) => one.id === id);
  const gone = members.filter(({ id }) => !things.get(id)).map(({ id }) => ({ id, name: "…" }));
  return html`
    <fieldset class="choices">
      <legend>${t`Who rings`}</legend>
      ${gone.map(row("user"))}${groups.map(row("group"))}${people.map(row("user"))}
      ${devices.filter((one) => !one.owner_id || isMember(one)).map(row("device"))}
    </fieldset>
    <div class="buttons">
      <${Opening} Form=${GroupForm} text=${t`Add a ring group`}
        saved=${({ id }) => add(id, "group")} />
    </div>
    <${Check} label=${t`One after the other`} isOn=${step.data.strategy === "single"}
      toggle=${(isOn) => ring(members, { strategy: isOn ? "single" : "simultaneous" })} />
    <label class="field">${t`For how many seconds`}<input type="number" min="1" max="600"
      value=${seconds}
      onChange=${(event) => ring(members, { timeout: +event.target.value || seconds })} />
    </label>`;
}

/** @param {Setting} setting */
function Menu({ step, things, change }) {
  const set = (/** @type {object} */ menu) => change({ ...step, menu: { ...step.menu, ...menu } });
  const toggle = (/** @type {string} */ key) =>
    change(put(step, [key], step.children[key] ? undefined : NOBODY));
  return html`
    <${Choice} collection="media" things=${things} value=${greetingOf(step, things)}
      choose=${(greeting) => set({ greeting })} />
    <fieldset class="keypad">
      <legend>${t`Menu options`}</legend>
      ${KEYS.map(
        (key) => html`
        <button aria-pressed=${key in step.children} onClick=${() => toggle(key)}>${key}</button>`,
      )}
    </fieldset>
    <${Check} label=${t`Callers can also dial an extension`} toggle=${(hunt) => set({ hunt })}
      isOn=${step.menu?.hunt ?? things.get(step.data.id)?.hunt} />`;
}

/** @param {Setting} setting */
function Program({ step, change }) {
  const add = (/** @type {SubmitEvent & { target: HTMLFormElement }} */ event) => {
    event.preventDefault();
    const branch = event.target.branch.value;
    change(put(step, [branch], step.children[branch] ?? NOBODY));
    event.target.reset();
  };
  const row = (/** @type {string} */ branch) => html`
    <${Check} key=${branch} label=${branch} isOn
      toggle=${() => change(put(step, [branch], undefined))} />`;
  return html`
    <label class="field">${t`Address of the application`}
      <input type="url" placeholder="wss://" value=${step.data.url ?? ""}
        onInput=${(event) => change(withData(step, { url: event.target.value.trim() }))} /></label>
    ${
      step.module === "stream" &&
      html`
      ${handOversOf(step).map(row)}
      <form class="fields" onSubmit=${add}>
        <label class="field">${t`Where it can hand callers over to`}
          <input name="branch" required pattern=${"[A-Za-z][\\w\\-]{0,31}"} placeholder="sales" />
        </label>
        <div class="buttons"><button>${t`Add`}</button></div>
      </form>`
    }`;
}

/** @param {Setting} setting */
function Hours({ step, things, change }) {
  const rules = rulesIn(step);
  // Night service and holidays interrupt opening hours, so they come first.
  const add = (/** @type {string} */ id, /** @type {string} */ kind) =>
    change(withData(step, { rules: kind === "week" ? [...rules, id] : [id, ...rules] }));
  const drop = (/** @type {string} */ id) =>
    change(withData(put(step, [id], undefined), { rules: rules.filter((one) => one !== id) }));
  const raise = (/** @type {number} */ place) =>
    change(
      withData(step, { rules: rules.toSpliced(place - 1, 2, rules[place], rules[place - 1]) }),
    );
  const row = (/** @type {Times} */ times, place = -1) => html`
    <li key=${times.id}>
      <${Check} label=${html`<span>${times.name} <small>${aboutTimes(times)}</small></span>`}
        isOn=${place >= 0}
        toggle=${(isOn) => (isOn ? add(times.id, times.kind) : drop(times.id))} />
      ${
        place > 0 &&
        html`
        <button aria-label=${t`Move ${times.name} up`} onClick=${() => raise(place)}>
          <${Icon} name="up" size="14" />
        </button>`
      }
      ${
        TIME_FORMS[times.kind] &&
        html`<${Opening} Form=${TIME_FORMS[times.kind]} text=${t`Change`}
          title=${t`Change ${times.name}`} document=${times} />`
      }
    </li>`;
  const unused = things.lists.times.filter(({ id, isInner }) => !isInner && !rules.includes(id));
  return html`
    <ul class="rule-list">
      ${rules.map((id, place) => row(things.get(id) ?? { id, name: "…" }, place))}
      ${unused.map((times) => row(times))}
    </ul>
    <p class="hint">${t`The first one that applies counts.`}</p>
    <div class="buttons">
      ${Object.entries(timeKinds()).map(
        ([kind, text]) => html`
        <${Opening} Form=${TIME_FORMS[kind]} text=${`+ ${text}`} title=${text}
          saved=${({ id }) => add(id, kind)} />`,
      )}
    </div>`;
}
