// The people of an office, and whether their phones ring.
import { connectionOf } from "../findings.js";
import { nameOf, useLiveCalls, usePeople, usePhoneStates } from "../lists.js";
import { Icon } from "../parts/icon.js";
import { Waiting } from "../parts/layers.js";
import { softphoneOf } from "../softphone.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { PeopleImport } from "./people-import.js";
import { PersonPanel } from "./person.js";
import { Removed } from "./person-removal.js";

/**
 * @param {Person} person @param {Map<string, PhoneState> | undefined} states @param {Call[]} calls
 * @returns {[string, string]} A tone and a text.
 */
function presenceOf(person, states, calls) {
  const isTalking = calls.some(({ legs }) => legs.some((leg) => leg.user_id === person.id));
  if (isTalking) return ["good", t`On the phone`];
  if (person.do_not_disturb || person.account_do_not_disturb) return ["warn", t`Do not disturb`];
  if (person.is_forwarded) return ["good", t`Calls are forwarded`];
  if (states?.has(softphoneOf(person.id))) return ["good", t`Connected`];
  if (!person.phones.length) return ["", t`No phone`];
  if (!states) return ["", ""];
  const own = person.phones.map(({ id }) => states.get(id));
  const best = own.find((state) => state?.registered) ?? own[0];
  return [best?.registered ? "good" : "warn", connectionOf(best)];
}

/** @param {{ id?: string }} properties */
export function People({ id }) {
  const [people, states, { calls = [] }] = [usePeople(), usePhoneStates(), useLiveCalls()];
  // Only the answer that has added a person has the passwords.
  const [[added, setAdded], [removed, setRemoved]] = [useState(), useState()];
  if (!people) return html`<${Waiting} />`;
  const row = (/** @type {Person} */ person) => {
    const [tone, presence] = presenceOf(person, states, calls);
    return html`
      <li key=${person.id} class="tone-${tone}">
        <a href="/people/${person.id}" aria-current=${person.id === id}>
          <span class="extension">${person.extension}</span>
          <span class="who">
            <strong>${nameOf(person)}</strong><small>${person.numbers.join(", ")}</small>
          </span>
          <span class="connection"><span class="dot" />${presence}</span>
        </a>
      </li>`;
  };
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
        <div role="status">${removed && !id && html`<${Removed} person=${removed} />`}</div>
        ${
          people.length
            ? html`<ul class="rows people">${people.map(row)}</ul>`
            : html`<p class="empty">${t`Add yourself first.`}</p>`
        }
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
