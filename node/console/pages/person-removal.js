// Removing a person: what will happen, and afterwards what has happened.
import { go } from "../address.js";
import { ask } from "../api.js";
import { nameOf } from "../lists.js";
import { Confirm } from "../parts/layers.js";
import { session } from "../session.js";
import { refresh } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** @param {Mention} mention */
function titleOf({ collection, name }) {
  const titles = {
    groups: t`the group ${name}`,
    queues: t`the queue ${name}`,
    directories: t`the directory ${name}`,
    devices: t`the phone ${name}`,
  };
  return titles[collection] ?? t`the callflow ${name}`;
}

/** @param {{ person: Person }} properties */
const Consequences = ({ person: { numbers, named_by = [] } }) => html`
  <ul class="bullets">
    ${numbers.map((number) => html`<li>${t`Nobody answers ${number} any more.`}</li>`)}
    ${named_by.map(
      (mention) => html`
      <li>${
        mention.needs_attention
          ? html`<strong>${t`Somebody else has to take over ${titleOf(mention)}.`}</strong>`
          : t`The person leaves ${titleOf(mention)}.`
      }</li>`,
    )}
  </ul>`;

/** @param {{ person: Person, path: string, done: (removed: Person) => void }} properties */
export function Removal({ person, path, done }) {
  const [isAsking, setAsking] = useState(false);
  const remove = async () => {
    done(await ask("DELETE", path, undefined, 60));
    go("/people", { replace: true });
    await refresh(/people/);
  };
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
        <p>${t`The phones stop working at once. The extension, the mailbox and its messages are
          deleted. You cannot undo this.`}</p>
        <${Consequences} person=${person} />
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
