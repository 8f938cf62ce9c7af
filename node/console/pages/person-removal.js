// Removing a person: what will happen, and afterwards what has happened.
import { go } from "../address.js";
import { ask } from "../api.js";
import { nameOf, usePeople } from "../lists.js";
import { Field } from "../parts/form.js";
import { Confirm, Waiting } from "../parts/layers.js";
import { session } from "../session.js";
import { refresh, useAnswer } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** @param {Mention} mention */
function titleOf({ collection, name }) {
  /** @type {Record<string, string>} */
  const titles = {
    callflows: t`the callflow ${name}`,
    users: t`the calls that ${name} forwards`,
    groups: t`the group ${name}`,
    queues: t`the queue ${name}`,
    directories: t`the directory ${name}`,
    devices: t`the phone ${name}`,
    vmboxes: t`the mailbox ${name}`,
    phone_numbers: t`the number ${name}`,
    accounts: t`the emergency alerts`,
  };
  return titles[collection] ?? name;
}

/**
 * `successor` is a name.
 * @typedef {Person & { successor?: string, passesExtension?: boolean }} Leaving
 */

/** @param {{ person: Leaving }} properties */
function Consequences({ person }) {
  const { extension, email, named_by = [], successor, passesExtension } = person;
  const numbers = passesExtension ? [extension, ...person.numbers] : person.numbers;
  const ofNumber = (/** @type {string} */ number) =>
    successor ? t`${successor} takes over ${number}.` : t`Nobody answers ${number} any more.`;
  const ofMention = (/** @type {Mention} */ mention) => {
    const title = titleOf(mention);
    if (mention.sends_email) return t`${email} no longer gets emails from ${title}.`;
    if (mention.needs_attention && mention.collection === "users") {
      const warning = t`${mention.name} forwards calls to them. That is switched off.`;
      return html`<strong>${warning}</strong>`;
    }
    if (mention.needs_attention) {
      return html`<strong>${t`Somebody else has to take over ${title}.`}</strong>`;
    }
    const isPersonal = ["devices", "directories"].includes(mention.collection);
    return successor && !isPersonal ? ofNumber(title) : t`The person leaves ${title}.`;
  };
  const lines = [...numbers.map(ofNumber), ...named_by.map(ofMention)];
  return html`<ul class="bullets">${lines.map((line) => html`<li>${line}</li>`)}</ul>`;
}

/** @param {boolean} isKept @param {string} [successor] */
function messagesHint(isKept, successor) {
  if (!isKept) return t`The mailbox and its messages are deleted.`;
  return successor
    ? t`The messages move to ${successor}.`
    : t`The mailbox stays on the Voicemail page, with a new PIN.`;
}

/** @param {{ person: Person, path: string, done: (removed: Person) => void }} properties */
export function Removal({ person, path, done }) {
  const [isAsking, setAsking] = useState(false);
  const [chosen, setChosen] = useState("");
  const others = usePeople()?.filter(({ id, extension }) => extension && id !== person.id) ?? [];
  const options = others.map((one) => [one.id, `${nameOf(one)} (${one.extension})`]);
  const successor = options.find(([id]) => id === chosen)?.[1];
  const [keepsMessages, setKeepsMessages] = useState(false);
  const [wantsExtension, setWantsExtension] = useState(false);
  const passesExtension = Boolean(successor) && wantsExtension;
  const query = new URLSearchParams({
    ...(successor && { successor: chosen }),
    keep_messages: `${keepsMessages}`,
    pass_extension: `${passesExtension}`,
  });
  const isPlain = !successor && !keepsMessages;
  const { data, refusal } = useAnswer(isAsking && !isPlain && `${path}?${query}`);
  const leaving = isPlain ? person : data && { ...data, successor, passesExtension };
  const remove = async () => {
    // The dialog has shown what a strict request would be refused for.
    const removed = await ask("DELETE", `${path}?strict=false&${query}`, undefined, 60);
    done({ ...removed, successor, passesExtension });
    go("/people", { replace: true });
  };
  const choose = (/** @type {{ target: HTMLSelectElement }} */ { target }) =>
    setChosen(target.value);
  // What names them may have changed since the panel opened.
  const askFirst = () => refresh(/people\//).then(() => setAsking(true));
  return html`
    <button type="button" class="danger" onClick=${askFirst}>
      ${t`Remove the person`}
    </button>
    ${
      isAsking &&
      html`
      <${Confirm} title=${t`Remove ${nameOf(person)}?`} button=${t`Remove`} action=${remove}
        close=${() => setAsking(false)}>
        <p>${t`The phones stop working at once. You cannot undo this.`}</p>
        <${Field} name="successor" label=${t`Successor`} options=${[["", t`Nobody`], ...options]}
          initial=${chosen} onChange=${choose} />
        <${Field} name="keep_messages" type="checkbox" label=${t`Keep their voicemail`}
          initial=${keepsMessages} hint=${messagesHint(keepsMessages, successor)}
          onChange=${() => setKeepsMessages(!keepsMessages)} />
        ${
          successor &&
          person.extension &&
          html`
          <${Field} name="pass_extension" type="checkbox" initial=${wantsExtension}
            label=${t`Let the extension ${person.extension} ring the successor`}
            onChange=${() => setWantsExtension(!wantsExtension)} />`
        }
        ${
          leaving
            ? html`<${Consequences} person=${leaving} />`
            : html`<${Waiting} refusal=${refusal} />`
        }
        ${
          person.is_admin &&
          person.id === session.owner_id &&
          html`
          <p class="refused">${t`This is your own login. Make sure that another admin remains.`}
            </p>`
        }
      </${Confirm}>`
    }`;
}

/** @param {{ person: Person }} properties */
export const Removed = ({ person }) => html`
  <div class="card">
    <strong>${t`${nameOf(person)} was removed.`}</strong><${Consequences} person=${person} />
  </div>`;
