// One form for a person: name, numbers, mailbox and rights. Below it, the phones.
import { go } from "../address.js";
import { ask } from "../api.js";
import { entriesIn, pathOf, remove as removeDocument } from "../documents.js";
import { connectionOf } from "../findings.js";
import { nameOf, usePhoneStates } from "../lists.js";
import { CallRules, summaryOf } from "../parts/call-rules.js";
import { Copy } from "../parts/copy.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Confirm, Panel, Waiting } from "../parts/layers.js";
import { PhoneZoneField } from "../parts/phone-servers.js";
import { PhoneSetup, Ring } from "../parts/phone-setup.js";
import { UsedBy } from "../parts/used-by.js";
import { WithAdvanced } from "../schema/form.js";
import { below, changeLogin, session } from "../session.js";
import { useAnswer } from "../store.js";
import { html, useEffect, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { PersonLogin } from "./person-login.js";
import { Removal } from "./person-removal.js";

export const destinations = () => [
  ["everywhere", t`Everywhere`],
  ["national", t`Within the country`],
  ["inside", t`Only colleagues`],
];

/**
 * @param {{ id: string, added?: Person, onAdded: (person?: Person) => void,
 *   onRemoved: (person: Person) => void }} properties
 */
export function PersonPanel({ id, added, onAdded, onRemoved }) {
  const path = below(`people/${encodeURIComponent(id)}`);
  const { data: person = added, refusal } = useAnswer(id !== "new" && path);
  const [[phone, setPhone], [pin, setPin]] = [useState(added?.phone), useState(added?.pin)];
  const [unassigned, setUnassigned] = useState(added?.unassigned_numbers?.join(", "));
  useEffect(() => (added ? () => onAdded(undefined) : undefined), []);
  if (id === "new") {
    const add = async (/** @type {object} */ wanted) => {
      const created = await ask("PUT", below("people"), wanted);
      onAdded(created);
      go(`/people/${created.id}`, { replace: true });
    };
    return html`
      <${Panel} title=${t`Add a person`} back="/people"><${PersonForm} save=${add} /></${Panel}>`;
  }
  if (!person) {
    const why = refusal?.status === 404 ? new Error(t`This person was removed.`) : refusal;
    return html`
      <${Panel} title=${t`Person`} back="/people"><${Waiting} refusal=${why} /></${Panel}>`;
  }
  const change = async (/** @type {Doc} */ wanted) => {
    const changed = await (wanted.current_password ? changeLogin : ask)("PATCH", path, wanted);
    setPin(changed.pin ?? pin);
    if ("numbers" in wanted) setUnassigned(changed.unassigned_numbers?.join(", "));
  };
  const warning = t`Calls to ${unassigned} fail until your provider assigns it to this account.`;
  return html`
    <${Panel} title=${nameOf(person)} back="/people"
      about=${person.extension && t`Extension ${person.extension}`}>
      ${unassigned && html`<p role="alert">${warning}</p>`}
      ${phone && html`<${PhoneSetup} key=${phone.password} phone=${phone} pin=${pin} />`}
      ${!phone && pin && html`<p role="status">${t`Mailbox PIN`} <${Copy} text=${pin} /></p>`}
      <${UsedBy} collection="users" id=${id} />
      <${Phones} person=${person} path=${path} shown=${phone?.id} show=${setPhone} />
      <${Rules} id=${id} />
      <${PersonLogin} person=${person} path=${path} />
      <h3>${t`Settings`}</h3>
      <${WithAdvanced} collection="users" path=${pathOf("users", id)} document=${person}>
        <${PersonForm} person=${person} save=${change}
          beside=${html`<${Removal} person=${person} path=${path} done=${onRemoved} />`} />
      </${WithAdvanced}>
    </${Panel}>`;
}

/** @param {{ id: string }} properties */
function Rules({ id }) {
  const [{ data: user }, [isOpen, setOpen]] = [useAnswer(pathOf("users", id), 5), useState(false)];
  const button = useRef();
  const close = () => {
    setOpen(false);
    button.current.focus();
  };
  return html`
    <h3>${t`Call rules`}</h3>
    <div class="card fields">
      <p aria-live="polite">${user ? summaryOf(user) : "…"}</p>
      <div class="buttons">
        <button ref=${button} aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>
          ${t`Edit the rules`}
        </button>
      </div>
    </div>
    ${isOpen && user && html`<${CallRules} user=${user} done=${close} />`}`;
}

/** @param {Person} [person] */
function extensionHint(person) {
  if (!person) return t`Leave it empty to get the next free one.`;
  const others = person.other_extensions?.join(", ");
  return others && t`Also rings at ${others}. Change that in their callflow, under “Used by”.`;
}

/**
 * @param {{ person?: Person, save: (wanted: object) => Promise<void>, beside?: View }} properties
 */
function PersonForm({ person, save, beside }) {
  const fields = (/** @type {Doc} */ values) => ({
    ...values,
    numbers: entriesIn(values.numbers),
    pin: values.pin || undefined,
    password: values.password || undefined,
    current_password: undefined,
    role: person ? values.role : values.role || undefined,
  });
  const submit = (/** @type {Doc} */ values, /** @type {Doc} */ changes) =>
    save({ ...changes, current_password: values.current_password || undefined });
  const roles = [
    ["", t`Employee`],
    ["receptionist", t`Receptionist`],
    ["supervisor", t`Supervisor`],
  ];
  const unchanged = t`Leave it empty to keep it.`;
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!person} isMain beside=${beside}
      button=${person ? t`Save` : t`Add`}>
      <div class="pair">
        <${Field} name="first_name" label=${t`First name`} initial=${person?.first_name} required
          first=${!person} />
        <${Field} name="last_name" label=${t`Last name`} initial=${person?.last_name} required />
      </div>
      <div class="pair">
        <${Field} name="extension" label=${t`Extension`} initial=${person?.extension}
          inputmode="numeric" hint=${extensionHint(person)} />
        <${Field} name="numbers" label=${t`Outside numbers`} initial=${person?.numbers.join(", ")}
          hint=${t`Separate them with commas.`} />
      </div>
      ${
        !person &&
        html`
        <${Field} name="phone" type="checkbox" label=${t`Set up a phone`} initial=${true} />`
      }
      <${PhoneZoneField} person=${person} />
      <${Field} name="voicemail" type="checkbox" initial=${person?.voicemail ?? true}
        label=${t`Send unanswered calls to voicemail`} />
      <div class="pair">
        <${Field} name="email" type="email" label=${t`Email`} initial=${person?.email}
          autocomplete="off" />
        <${Field} name="pin" label=${t`Mailbox PIN`} inputmode="numeric" autocomplete="off"
          hint=${person ? unchanged : t`Leave it empty to get one.`} />
      </div>
      <${Field} name="may_call" label=${t`May call`} options=${destinations()}
        initial=${person?.may_call} hint=${t`This does not restrict emergency calls.`} />
      ${person?.limited_to && html`<p>${t`The account allows fewer calls than this.`}</p>`}
      <div class="pair">
        <${Field} name="username" label=${t`Login name`} initial=${person?.username}
          autocomplete="off" autocapitalize="none"
            hint=${t`Optional. An invitation uses the email address.`} />
        <${Field} name="password" type="password" label=${t`Login password`}
          autocomplete="new-password"
          hint=${person?.can_log_in ? unchanged : t`At least 10 characters.`} />
      </div>
      ${
        person &&
        person.id === session.owner_id &&
        html`
        <${Field} name="current_password" type="password" label=${t`Current password`}
          autocomplete="off" hint=${t`Needed to change your own password or email address.`} />`
      }
      <${Field} name="role" label=${t`Role`} options=${roles} initial=${person?.role}
        hint=${t`Employees see their own calls. Receptionists and supervisors see all, but nobody
          else’s voicemail. Receptionists also edit contacts, block callers and switch night
          service. Supervisors run the queues.`} />
      <${Field} name="is_admin" type="checkbox" initial=${person?.is_admin}
        label=${t`May change everything in this office`} />
    </${Form}>`;
}

/**
 * @param {{ person: Person, path: string, shown?: string,
 *   show: (phone?: PhoneSettings) => void }} properties
 */
function Phones({ person, path, shown, show }) {
  const [states, { run, refusal }, [question, setQuestion]] = [
    usePhoneStates(),
    useAction(),
    useState(),
  ];
  const setUp = async (id = "") => {
    show(await ask("POST", `${path}/phones/${id}`, {}));
  };
  const remove = async (/** @type {string} */ id) => {
    await removeDocument("devices", id);
    if (id === shown) show(undefined);
  };
  const row = (/** @type {Person["phones"][0]} */ { id, username }) => {
    const isConnected = states?.get(id)?.registered;
    const confirm = (/** @type {string} */ button, /** @type {typeof remove} */ action) =>
      setQuestion({
        title: t`Disconnect the phone ${username}?`,
        button,
        action: () => action(id),
      });
    const again = () => (isConnected ? confirm(t`Set up again`, setUp) : run(() => setUp(id)));
    return html`
      <li key=${id} class="phone tone-${isConnected ? "good" : "warn"}">
        <p class="connection">
          <span class="dot" /><strong>${username}</strong>${states && connectionOf(states.get(id))}
        </p>
        ${isConnected && id !== shown && html`<${Ring} device=${id} />`}
        <div class="buttons">
          <a class="button" href="/phones/${id}">${t`Keys and settings`}</a>
          <button onClick=${again}>${t`Set up again`}</button>
          <button class="danger" onClick=${() => confirm(t`Remove the phone`, remove)}>
            ${t`Remove the phone`}
          </button>
        </div>
      </li>`;
  };
  return html`
    <h3>${t`Phones`}</h3>
    ${person.phones.length > 0 && html`<ul class="rows">${person.phones.map(row)}</ul>`}
    <${Refused} refusal=${refusal} />
    <div class="buttons"><button onClick=${() => run(setUp)}>${t`Add a phone`}</button></div>
    ${
      question &&
      html`
      <${Confirm} ...${question} close=${() => setQuestion(undefined)}>
        <p>${t`Its password stops working at once.`}</p>
      </${Confirm}>`
    }`;
}
