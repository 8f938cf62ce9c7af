// From nothing to phones that ring: an office, then a person and a phone, as often as people like.
import { go } from "../address.js";
import { ask } from "../api.js";
import { noSwitch } from "../findings.js";
import { nameOf, useMachines } from "../lists.js";
import { FindingRow } from "../parts/finding.js";
import { Field, Form, ZoneField } from "../parts/form.js";
import { Alone } from "../parts/frame.js";
import { PhoneSetup, Ring } from "../parts/phone-setup.js";
import { account, below, openAccount } from "../session.js";
import { html, useRef, useState } from "../ui.js";
import { t } from "../words.js";

export function FirstRun() {
  const [[people, setPeople], [step, setStep]] = [useState([]), useState("office")];
  const added = (/** @type {Person} */ person) => {
    setPeople([...people, person]);
    setStep("phone");
  };
  if (step === "office") return html`<${NewOffice} next=${() => setStep("person")} />`;
  if (step === "person") return html`<${NewPerson} isFirst=${!people.length} next=${added} />`;
  return html`<${NewPhone} person=${people.at(-1)} isFirst=${people.length === 1}
    again=${() => setStep("person")} />`;
}

/** A realm that people can type. The domain `internal` is reserved for private use. */
function realmOf(/** @type {string} */ name) {
  const letters = name.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
  const words = letters.match(/[a-z0-9]+/g)?.slice(0, 3);
  return words && `${words.join("-").slice(0, 40)}.internal`;
}

/** @param {{ next: () => void }} properties */
function NewOffice({ next }) {
  // If a later request fails, the next attempt must not create the office again.
  const created = useRef();
  const submit = async (/** @type {{ name: string, timezone: string }} */ office) => {
    const create = (/** @type {string=} */ realm) =>
      ask("PUT", "/v2/accounts", { ...office, realm });
    created.current ??= await create(realmOf(office.name)).catch((refusal) => {
      // The node then chooses a realm.
      if (refusal.fields?.realm) return create(undefined);
      throw refusal;
    });
    await ask("PUT", `/v2/accounts/${created.current.id}/star_codes`, {}, 30);
    go("/welcome", { replace: true });
    await openAccount(created.current.id);
    next();
  };
  const cancel = account && html`<a class="button quiet" href="/">${t`Cancel`}</a>`;
  return html`
    <${Alone} title=${t`Your office`} about=${t`Step ${1} of 3`}>
      <${Form} submit=${submit} button=${t`Continue`} beside=${cancel}>
        <${Field} name="name" label=${t`Name of the office`} autocomplete="organization" required
          first />
        <${ZoneField} />
      </${Form}>
    </${Alone}>`;
}

/** @param {{ isFirst: boolean, next: (person: Person) => void }} properties */
function NewPerson({ isFirst, next }) {
  const submit = async (/** @type {object} */ person) => {
    next(await ask("PUT", below("people"), person));
  };
  const later = html`<a class="button quiet" href="/">${t`Later`}</a>`;
  return html`
    <${Alone} title=${isFirst ? t`Who gets the first phone?` : t`Who gets the next phone?`}
      about=${t`Step ${2} of 3`}>
      <${Form} submit=${submit} button=${t`Continue`} beside=${later}>
        <${Field} name="first_name" label=${t`First name`} required first />
        <${Field} name="last_name" label=${t`Last name`} required />
        <${Field} name="extension" label=${t`Extension`} inputmode="numeric"
          hint=${t`Leave it empty to get the next free one.`} />
      </${Form}>
    </${Alone}>`;
}

/** @param {{ person: Person, isFirst: boolean, again: () => void }} properties */
function NewPhone({ person, isFirst, again }) {
  const { switches } = useMachines();
  const hasNoSwitch = switches?.every((one) => !one.attached_to);
  return html`
    <${Alone} title=${t`The phone of ${nameOf(person)}`}
      about=${`${t`Step ${3} of 3`} · ${t`Extension ${person.extension}`}`}>
      ${hasNoSwitch && html`<ul class="notices"><${FindingRow} ...${noSwitch()} /></ul>`}
      <${PhoneSetup} phone=${person.phone} pin=${person.pin} />
      <${Ring} device=${person.phone.id} callsColleague />
      <div class="buttons last">
        <button class=${isFirst ? "main" : ""} onClick=${again}>${t`Add a colleague`}</button>
        <a class=${isFirst ? "button" : "button main"} href="/">${t`Done`}</a>
      </div>
    </${Alone}>`;
}
