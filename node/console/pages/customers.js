// A reseller's customers: adding one, whether its calls work, and what it may present.
import { go } from "../address.js";
import { ask } from "../api.js";
import { byName, entriesIn } from "../documents.js";
import { nameOf } from "../lists.js";
import { Collection } from "../parts/collection.js";
import { Field, Form, Refused, ZoneField, useAction } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { PhoneSetup } from "../parts/phone-setup.js";
import { dialled } from "../parts/sender.js";
import { account, below, openAccount } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { html, useEffect, useState } from "../ui.js";
import { stated, t } from "../words.js";
import { PersonLogin } from "./person-login.js";

/** Adding one writes some forty documents. In seconds. */
const ADDING_S = 60;

/**
 * The customer that was added last. Only that answer has its phone's password.
 * @type {Doc | undefined}
 */
let added;

/** @param {{ id?: string }} properties */
export function Customers({ id }) {
  /** @type {Doc[] | undefined} */
  const customers = useData(below("children?paginate=false"), 60)?.toSorted(byName);
  const rowOf = (/** @type {Doc} */ { realm }) => ({ about: realm });
  return html`
    <${Collection} path="/customers" id=${id} title=${t`Customers`} documents=${customers}
      about=${t`Each is an account of its own, and calls through your trunks or your provider’s.`}
      rowOf=${rowOf} adding=${{ new: t`Add a customer` }} empty=${t`No customers.`}
      Details=${Details} />`;
}

/** @param {FormProperties} properties */
const Details = ({ document: customer, saved }) =>
  customer ? html`<${Customer} id=${customer.id} />` : html`<${NewCustomer} saved=${saved} />`;

/** @param {{ initial?: string }} properties */
function DeckField({ initial = "" }) {
  /** @type {Doc[] | undefined} */
  const decks = useData(below("ratedecks?paginate=false"));
  if (!decks) return html`<${Waiting} />`;
  const own = decks.toSorted(byName).map(({ id, name }) => [id, name]);
  const foreign =
    initial && own.every(([id]) => id !== initial) ? [[initial, t`Your provider`]] : [];
  return html`<${Field} name="ratedeck_id" label=${t`Rate deck`} initial=${initial}
    options=${[["", t`The same as yours`], ...foreign, ...own]} />`;
}

/** @param {{ saved: (customer: Doc) => void }} properties */
function NewCustomer({ saved }) {
  /** @type {Record<string, Doc>} */
  const numbers = useData(below("phone_numbers?paginate=false"))?.numbers ?? {};
  const spare = Object.keys(numbers).filter((number) => !numbers[number].used_by);
  const submit = async (/** @type {Doc} */ { ratedeck_id, prepaid, admin_email, ...values }) => {
    const limits = { ratedeck_id: ratedeck_id || undefined, prepaid };
    const wanted = { ...values, admin_email: admin_email || undefined, limits };
    const customer = await ask("PUT", below("customers"), wanted, ADDING_S);
    added = customer;
    saved(customer);
  };
  return html`
    <${Form} submit=${submit} button=${t`Add`}>
      <${Field} name="name" label=${t`Company`} required first />
      <${ZoneField} initial=${account?.timezone} />
      <${Field} name="number" type="tel" label=${t`Main number`} list="spare-numbers" required
        autocomplete="off" hint=${t`One of your spare numbers. It is also the caller ID.`} />
      <datalist id="spare-numbers">${spare.map((one) => html`<option value=${one} />`)}</datalist>
      <div class="pair">
        <${Field} name="admin_name" label=${t`Name of its admin`} required
          hint=${t`The main number rings their phone.`} />
        <${Field} name="admin_email" type="email" label=${t`Email`} autocomplete="off" />
      </div>
      <${DeckField} />
      <${Field} name="prepaid" type="checkbox" label=${t`Prepaid`} />
    </${Form}>`;
}

/** @param {{ id: string }} properties */
function Customer({ id }) {
  const path = `/v2/accounts/${id}`;
  const [{ data: limits, refusal }, opening] = [useAnswer(`${path}/limits`), useAction()];
  const [admin] = useState(added?.id === id ? added.admin : undefined);
  useEffect(() => void (added = undefined), []);
  const customer = useData(path);
  if (!limits || !customer) return html`<${Waiting} refusal=${refusal} />`;
  const open = (/** @type {string} */ page) =>
    opening.run(() => openAccount(id).then(() => go(page)));
  const fields = (/** @type {Doc} */ values) => ({
    limited: {
      ratedeck_id: values.ratedeck_id === "" ? null : values.ratedeck_id,
      own_caller_ids: values.own_caller_ids,
      approved_caller_ids: entriesIn(values.approved_caller_ids).map(dialled),
    },
    enabled: values.enabled,
  });
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ { limited, enabled }) => {
    if (limited) await ask("PATCH", `${path}/limits`, limited);
    if (enabled !== undefined) await ask("PATCH", path, { enabled });
  };
  return html`
    <${Calling} path=${path} />
    <div class="buttons">
      <button onClick=${() => open("/")}>${t`Open this account`}</button>
      ${limits.prepaid && html`<button onClick=${() => open("/credit")}>${t`Top up`}</button>`}
      <a class="button" href="/statements/${id}">${t`Statements`}</a>
    </div>
    <${Refused} refusal=${opening.refusal} />
    ${
      admin &&
      html`
      <h3>${t`The phone of ${nameOf(admin)}`}</h3>
      <${PhoneSetup} phone=${admin.phone} pin=${admin.pin} isElsewhere />
      <${PersonLogin} person=${admin} path="${path}/people/${admin.id}" />`
    }
    <h3>${t`Settings`}</h3>
    <${Form} submit=${submit} fields=${fields} button=${t`Save`}>
      <${DeckField} initial=${limits.ratedeck_id} />
      <${Field} name="own_caller_ids" type="checkbox" initial=${limits.own_caller_ids}
        label=${t`May present only its own and approved numbers`} />
      <${Field} name="approved_caller_ids" label=${t`Approved caller IDs`}
        initial=${limits.approved_caller_ids?.join(", ")}
          hint=${t`In international form, separated by commas.`} />
      <${Field} name="enabled" type="checkbox" label=${t`Active`}
        initial=${customer.enabled !== false}
        hint=${t`Clear this to suspend the customer. Its Retention page erases it.`} />
    </${Form}>`;
}

/** Tests the routes to and from a customer's main number. @param {{ path: string }} properties */
function Calling({ path }) {
  const [shown, { numbers = {} } = {}] = [useData(path), useData(`${path}/phone_numbers`)];
  // Its caller ID may be a number that is only approved.
  const main = shown?.caller_id?.external?.number;
  const number = main in numbers ? main : Object.keys(numbers)[0];
  const phone = useData(`${path}/devices?page_size=1`)?.[0];
  // A number in the same town.
  const outside = number?.replace(/\d$/, (/** @type {string} */ last) => (Number(last) + 5) % 10);
  /** @param {string} from @param {string} to */
  const useRoute = (from, to) =>
    useAnswer(from && to && `${path}/route?${new URLSearchParams({ from, number: to })}`, 10);
  /** @type {[ReturnType<typeof useRoute>, string, string][]} */
  const tests = [
    [useRoute(outside, number), t`Inbound calls are routed`, t`Inbound calls fail`],
    [useRoute(phone?.id, outside), t`Outbound calls are routed`, t`Outbound calls fail`],
  ];
  return tests.map(([{ data, refusal }, works, fails]) => {
    const why = refusal?.message ?? (data?.refusal && stated(data.refusal.message));
    return (
      (data || why) &&
      html`<p class="connection tone-${why ? "bad" : "good"}">
        <span class="dot" />${why ? `${fails}: ${why}` : works}
      </p>`
    );
  });
}
