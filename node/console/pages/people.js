// The people of an office, and whether their phones ring.
import { ask } from "../api.js";
import { pathOf } from "../documents.js";
import { connectionOf } from "../findings.js";
import { nameOf, useLiveCalls, usePhoneStates } from "../lists.js";
import { Conflicts } from "../parts/conflicts.js";
import { Icon } from "../parts/icon.js";
import { Listing } from "../parts/listing.js";
import { formatNumber } from "../phone-numbers.js";
import { below, session } from "../session.js";
import { softphoneOf } from "../softphone.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { PeopleImport } from "./people-import.js";
import { PersonPanel, destinations } from "./person.js";
import { Removed } from "./person-removal.js";

/**
 * @param {Person} person @param {Map<string, PhoneState> | undefined} states
 * @param {Set<string>} talking
 * @returns {[string, string]} A tone and a text.
 */
function presenceOf(person, states, talking) {
  if (talking.has(person.id)) return ["good", t`On the phone`];
  if (person.do_not_disturb || person.account_do_not_disturb) return ["warn", t`Do not disturb`];
  if (person.is_forwarded) return ["good", t`Calls are forwarded`];
  if (states?.has(softphoneOf(person.id))) return ["good", t`Connected`];
  if (!person.phones.length) return ["", t`No phone`];
  if (!states) return ["", ""];
  const own = person.phones.map(({ id }) => states.get(id));
  const best = own.find((state) => state?.registered) ?? own[0];
  return [best?.registered ? "good" : "warn", connectionOf(best)];
}

/** @returns {import("../parts/bulk.js").Action[]} */
function actions() {
  /** @param {string} name @param {object} change */
  const setting = (name, change) => ({
    name,
    run: (/** @type {string} */ id) => ask("PATCH", pathOf("people", id), change),
  });
  const invite = async (/** @type {string} */ id) => {
    const { is_sent } = await ask("POST", `${pathOf("people", id)}/invitation`, {});
    if (!is_sent) throw new Error(t`No email was sent. Open the person to copy the link.`);
  };
  return [
    { name: t`Send an invitation`, run: invite },
    ...destinations().map(([may_call, text]) => setting(`${t`May call`}: ${text}`, { may_call })),
    setting(t`Turn voicemail on`, { voicemail: true }),
    setting(t`Turn voicemail off`, { voicemail: false }),
    {
      name: t`Remove`,
      warning: t`Their phones, mailboxes and extensions go with them. You cannot undo this.`,
      run: async (id) => {
        // That would end the session, and with it the change.
        if (id === session?.owner_id) throw new Error(t`That is you.`);
        await ask("DELETE", pathOf("people", id));
      },
    },
  ];
}

/** @param {{ id?: string }} properties */
export function People({ id }) {
  const states = usePhoneStates();
  const { calls = [] } = useLiveCalls();
  // Only the answer that has added a person has the passwords.
  const [[added, setAdded], [removed, setRemoved]] = [useState(), useState()];
  const talking = new Set(calls.flatMap(({ legs }) => legs.map((leg) => leg.user_id)));
  const rowOf = (/** @type {Person} */ person) => {
    const [tone, state] = presenceOf(person, states, talking);
    const about = [person.extension, person.email, ...person.numbers].join(" ");
    return { name: nameOf(person), about, tone, state };
  };
  const draw = (/** @type {Person} */ person, /** @type {Doc} */ { name, state }) => html`
    <a href="/people/${person.id}" aria-current=${person.id === id}>
      <span class="extension">${person.extension}</span>
      <span class="who">
        <strong>${name}</strong><small>${formatNumber(person.numbers.join(", "))}</small>
      </span>
      <span class="connection"><span class="dot" />${state}</span>
    </a>`;
  return html`
    <div class=${id ? "split open" : "split"}>
      <div class="page">
        <header class="head">
          <div><h1>${t`People`}</h1></div>
          <a class="button" href="/people/import">${t`Import a list`}</a>
          <a class="button main" href="/people/new">
            <${Icon} name="plus" size="16" />${t`Add a person`}
          </a>
        </header>
        <${Conflicts} path=${below("conflicts")} />
        <div role="status">${removed && !id && html`<${Removed} person=${removed} />`}</div>
        <${Listing} source=${{ path: below("people"), sort: "extension" }} kind="people"
          order=${t`Extension`} empty=${t`Add yourself first.`} rowOf=${rowOf} draw=${draw}
          actions=${actions()} />
      </div>
      ${id === "import" && html`<${PeopleImport} />`}
      ${
        id &&
        id !== "import" &&
        html`
        <${PersonPanel} key=${id} id=${id} added=${added?.id === id ? added : undefined}
          onAdded=${setAdded} onRemoved=${setRemoved} />`
      }
    </div>`;
}
