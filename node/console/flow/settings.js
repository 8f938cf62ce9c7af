// The settings of one step.
import { entriesIn } from "../documents.js";
import { ConferenceForm } from "../forms/conference.js";
import { GreetingForm } from "../forms/greeting.js";
import { GroupForm } from "../forms/group.js";
import { MailboxForm } from "../forms/mailbox.js";
import { QueueForm } from "../forms/queue.js";
import { TIME_FORMS, timeKinds } from "../forms/times.js";
import { homeOf } from "../homes.js";
import { aboutTimes } from "../hours.js";
import { Problems } from "../parts/form.js";
import { Icon } from "../parts/icon.js";
import { Dialog } from "../parts/layers.js";
import { Preview } from "../parts/speech.js";
import { labelAt } from "../parts/warnings.js";
import { collectionOf } from "../schema/all.js";
import { Fields, Group } from "../schema/fields.js";
import { urlOption } from "../schema/inputs.js";
import { MODULE, settingsOf } from "../schema/read.js";
import { html, useState } from "../ui.js";
import { t, translated } from "../words.js";
import { Branches, NOBODY } from "./branches.js";
import { put } from "./edit.js";
import { schemaOf } from "./modules.js";
import { KEYS, greetingOf, kindOf, membersOf, ringTime, rulesIn } from "./steps.js";

/** @typedef {{ step: Step, things: Things, change: (step: Step) => void }} Setting */

/** @param {Step} step @param {object} data */
const withData = (step, data) => ({ ...step, data: { ...step.data, ...data } });

/** @param {Setting & { problems: Record<string, string> }} setting */
export function Settings({ problems, ...setting }) {
  const { step, change } = setting;
  const [{ id, about }, schema] = [kindOf(step), schemaOf(step.module)];
  if (!schema) return html`<p class="warnings">${t`Calls skip this step.`} ${problems[""]}</p>`;
  const [path, known] = [[MODULE + step.module], Object.fromEntries(settingsOf(schema))];
  const problem = (/** @type {string[]} */ [field, why]) => {
    const [name] = field.split(".");
    const { [name]: value, ...data } = step.data;
    if (known[name] && !id) return undefined;
    // What has no effect has no field, so it can only be removed.
    return html`
      <p class="warnings">
        <strong>${labelAt(schema, field)}</strong> ${why}${" "}
        <button hidden=${name in known || value === undefined}
          onClick=${() => change({ ...step, data })}>${t`Remove`}</button>
      </p>`;
  };
  const [type, ...others] = ((!id || id === "menu") && known.id?.["x-refers-to"]?.types) || [];
  const page = type && !others.length && type !== "media" && homeOf(collectionOf(type));
  const title = translated(known.id?.title);
  const generated = html`
    <div class="fields">
      ${step.module === "tts" && html`<${Preview} ...${step.data} />`}
      <${Problems.Provider} value=${problems}>
        <${Fields} schema=${schema} value=${step.data} path=${path}
          change=${(data = {}) => change({ ...step, data })} />
      </${Problems.Provider}>
      ${
        page &&
        html`<a class="link" href="${page}/${step.data.id ?? "new"}">
          ${step.data.id ? t`${title}: all settings` : t`${title}: add a new one`}</a>`
      }
      ${id !== "stream" && html`<${Branches} ...${setting} />`}
    </div>`;
  return html`
    ${Object.entries(problems).map(problem)}
    ${
      id
        ? html`
          <${Common} ...${setting} />
          <${Group} kind="advanced" label=${t`Advanced`} path=${path}>${generated}</${Group}>`
        : html`<p class="hint">${about}.</p>${generated}`
    }`;
}

/** The hand-made form. @param {Setting} setting */
function Common(setting) {
  const { step, things, change } = setting;
  const { id, refers, text } = kindOf(step);
  const set = (/** @type {object} */ data) => change(withData(step, data));
  const Own = { ring: Ring, menu: Menu, hours: Hours, stream: Program, listen: Program }[id];
  if (Own) return html`<${Own} ...${setting} />`;
  if (refers) {
    return html`<${Choice} collection=${refers} things=${things} value=${step.data.id}
      other=${id === "play" && urlOption()} choose=${(chosen) => set({ id: chosen })} />`;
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
  return undefined;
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
 * `other` is the value and text of an option that is no document.
 * @param {{ collection: string, things: Things, value?: string, other?: string[] | false,
 *   choose: (id: string) => void }} properties
 */
function Choice({ collection, things, value, other, choose }) {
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
        ${other && html`<option value=${other[0]}>${other[1]}</option>`}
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
    // The step of a person or phone keeps its module while only one rings. A phone has no strategy.
    const isSame = endpoints.length === 1 && endpoints[0].endpoint_type === step.module;
    if (isSame && !(data.strategy && step.module === "device"))
      return change(withData(step, { ...data, id: endpoints[0].id }));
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
  const isOffered = (/** @type {Doc} */ phone) => !phone.owner_id || step.module === "device";
  const gone = members.filter(({ id }) => !things.get(id)).map(({ id }) => ({ id, name: "…" }));
  return html`
    <fieldset class="choices">
      <legend>${t`Who rings`}</legend>
      ${gone.map(row("user"))}${groups.map(row("group"))}${people.map(row("user"))}
      ${devices.filter((one) => isOffered(one) || isMember(one)).map(row("device"))}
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
  return html`
    <label class="field">${t`Address of the application`}
      <input type="url" placeholder="wss://" value=${step.data.url ?? ""}
        onInput=${(event) => change(withData(step, { url: event.target.value.trim() }))} /></label>
    ${step.module === "stream" && html`<${Branches} step=${step} change=${change} />`}`;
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
