// Emergency calls: what would go wrong, where the phones are, whom to alert, and recent calls.
import { entriesIn } from "../documents.js";
import { ofNotice } from "../findings.js";
import { PhoneLocationForm, SiteForm, changeAccount } from "../forms/address.js";
import { usePeople } from "../lists.js";
import { PeopleFields } from "../parts/choices.js";
import { callerOf, placeOf } from "../parts/emergency-banner.js";
import { FindingRow } from "../parts/finding.js";
import { Field, Form } from "../parts/form.js";
import { Confirm, Dialog, Waiting } from "../parts/layers.js";
import { filterFor } from "../parts/listing.js";
import { Table } from "../parts/table.js";
import { formatNumber } from "../phone-numbers.js";
import { account, below, isOperator } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { clock, day } from "../times.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

export function Emergency() {
  /** @type {{ data?: EmergencyStatus, refusal?: Error }} */
  const { data: status, refusal } = useAnswer(below("emergency"), 10);
  if (!status) return html`<${Waiting} refusal=${refusal} />`;
  const problems = status.problems.map(ofNotice).map((one) => {
    const isHere = one.button?.href === "/emergency";
    return html`<${FindingRow} ...${isHere ? { ...one, button: undefined, remedy: "" } : one} />`;
  });
  return html`
    <div class="page">
      <header class="head">
        <div>
          <h1>${t`Emergency calls`}</h1>
          <p>${t`Register each address and its callback number with your carrier. Entering it here
            does not do that.`}</p>
        </div>
      </header>
      ${problems.length > 0 && html`<ul class="notices">${problems}</ul>`}
      <${Sites} />
      <${Recipients} />
      <${Recent} switches=${status.switches} />
      <${Phones} phones=${status.phones} />
    </div>`;
}

/**
 * A button that opens a form, which gets the other properties.
 * @param {{ text: string, title: string, Content: (properties: any) => View }} properties
 */
function Edit({ text, title, Content, ...rest }) {
  const [isOpen, setOpen] = useState(false);
  const close = () => setOpen(false);
  const cancel = html`<button type="button" onClick=${close}>${t`Cancel`}</button>`;
  return html`
    <button onClick=${() => setOpen(true)}>${text}</button>
    ${
      isOpen &&
      html`
      <${Dialog} label=${title} close=${close} kind="confirm address" keepsInput>
        <h2>${title}</h2>
        <${Content} ...${rest} cancel=${cancel} close=${close} />
      </${Dialog}>`
    }`;
}

function Sites() {
  const [doomed, setDoomed] = useState("");
  const all = { "": account?.emergency_location ?? {}, ...account?.emergency_sites };
  const rows = Object.entries(all).map(([name, { street_address, locality, callback_number }]) => [
    name || t`Main address`,
    street_address ? `${street_address}, ${locality}` : t`No address`,
    formatNumber(callback_number),
    html`
      <div class="buttons">
        <${Edit} text=${t`Edit`} title=${name || t`Main address`} Content=${SiteForm}
          name=${name} />
        ${name && html`<button onClick=${() => setDoomed(name)}>${t`Delete`}</button>`}
      </div>`,
  ]);
  const remove = () => changeAccount({ emergency_sites: { [doomed]: null } });
  return html`
    <h2>${t`Sites`}</h2>
    <${Table} label=${t`Sites`} rows=${rows}
      headings=${[t`Site`, t`Address`, t`Callback number`, t`Actions`]} />
    <div class="buttons">
      <${Edit} text=${t`Add a site`} title=${t`Add a site`} Content=${SiteForm} />
    </div>
    ${
      doomed &&
      html`
      <${Confirm} title=${t`Delete ${doomed}?`} button=${t`Delete`} action=${remove}
        close=${() => setDoomed("")}>
        <p>${t`Its phones use the main callback number until you give them another site.`}</p>
      </${Confirm}>`
    }`;
}

function Recipients() {
  const people = usePeople();
  if (!people) return undefined;
  const { users = [], emails = [] } = account?.emergency_alerts ?? {};
  const fields = (/** @type {Doc} */ values) => ({
    users: people.map(({ id }) => id).filter((id) => values[id]),
    emails: entriesIn(values.emails),
  });
  const submit = (/** @type {Doc} */ _, /** @type {Doc} */ changes) =>
    changeAccount({ emergency_alerts: changes });
  return html`
    <h2>${t`Alerts`}</h2>
    <section class="card">
      <${Form} submit=${submit} fields=${fields} button=${t`Save`}
        beside=${html`<a class="button" href="/webhooks/new">${t`Add a webhook`}</a>`}>
        <${PeopleFields} legend=${t`People to alert`} people=${people} chosen=${users} />
        <small>${t`They need an email address or an open console. Admins always see alerts in the
          console.`}</small>
        <${Field} name="emails" label=${t`Other email addresses`} initial=${emails.join(", ")} />
      </${Form}>
    </section>`;
}

/** @param {{ switches: EmergencyStatus["switches"] }} properties */
function Recent({ switches }) {
  /** @type {EmergencyCall[] | undefined} */
  const calls = useData(below("emergency_calls"));
  const rows = calls?.map((call) => [
    `${day(call.started_at_ms)} ${clock(call.started_at_ms)}`,
    call.is_test ? t`${call.number} (test)` : call.number,
    callerOf(call),
    placeOf(call),
    formatNumber(call.callback_number),
  ]);
  const tests = switches.map(({ name, test_number }) =>
    test_number
      ? t`To test on ${name}, dial ${test_number}.`
      : t`The operator has set no test number on ${name}.`,
  );
  return html`
    <h2>${t`Calls in the last 30 days`}</h2>
    ${
      rows?.length
        ? html`<${Table} label=${t`Calls in the last 30 days`} rows=${rows}
          headings=${[t`Time`, t`Number`, t`Caller`, t`Address`, t`Callback number`]} />`
        : rows && html`<p>${t`There were none.`}</p>`
    }
    <p>
      ${`${tests.join(" ")} `}
      ${isOperator() && html`<a class="button" href="/switch">${t`Switch settings`}</a>`}
    </p>`;
}

/** @param {{ phones: EmergencyStatus["phones"] }} properties */
function Phones({ phones }) {
  const [text, setText] = useState("");
  const fits = filterFor(text);
  const rows = phones
    .filter((phone) => fits(`${phone.name} ${placeOf(phone)}`))
    .map((phone) => [
      phone.name,
      placeOf(phone),
      formatNumber(phone.callback_number) || t`No callback number`,
      html`<${Edit} key=${phone.id} text=${t`Edit`} title=${phone.name} Content=${PhoneLocationForm}
      id=${phone.id} />`,
    ]);
  return html`
    <h2>${t`Phones`}</h2>
    <div class="controls">
      <input type="search" placeholder=${t`Filter`} aria-label=${t`Filter`}
        onInput=${(/** @type {Changed} */ { target }) => setText(target.value)} />
    </div>
    <${Table} label=${t`Phones`} rows=${rows}
      headings=${[t`Phone`, t`Address`, t`Callback number`, t`Actions`]} />`;
}
