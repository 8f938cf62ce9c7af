// What a new office still has to set up.
import { announce } from "../changes.js";
import { isDemo } from "../demo/mode.js";
import { useDocuments } from "../documents.js";
import { account, below, isOperator, session } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { html } from "../ui.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";

const storageKey = () => `checklist ${account?.id}`;

/** @typedef {{ people: Person[], states: PhoneState[], hasEmergencyRoute: boolean }} Known */

/** @param {Known} known */
export const Checklist = (known) =>
  !isDemo && !localStorage.getItem(storageKey()) && html`<${Steps} ...${known} />`;

/** @param {Known} known */
function Steps({ people, states, hasEmergencyRoute }) {
  const [trunks, above] = [useDocuments("resources"), useData(below("tree"))];
  /** @type {Doc[] | undefined} */
  const callflows = useData(below("callflows?paginate=false"));
  const email = useAnswer(isOperator() && "/v2/databases/cluster/documents/email");
  const backup = useData(isOperator() && "/v2/backup/status");
  if (!trunks || !callflows || !above) return undefined;
  const isOutside = (/** @type {string} */ number) => /^\+\d/.test(number);
  /** @type {[string, string, unknown][]} */
  const steps = [
    [t`Add your people`, "/people", people.length],
    [t`Connect a phone`, "/phones", states.some(({ registered }) => registered)],
    // A customer uses its provider's.
    [t`Add a SIP trunk`, "/carriers", trunks.length || above.length],
    [
      t`Route your main number`,
      "/numbers",
      callflows.some(({ numbers }) => numbers?.some(isOutside)),
    ],
    [t`Set the outbound caller ID`, "/office", account?.caller_id?.external?.number],
    [t`Set up emergency calls`, "/emergency", states.length && hasEmergencyRoute],
    [t`Invite people to the console`, "/people", people.some(({ username }) => username)],
  ];
  if (isOperator()) {
    steps.push(
      [t`Turn on HTTPS`, "/https", session?.https_url],
      [t`Set up a mail server`, "/email", email.data],
      [t`Schedule backups`, "/backups", backup?.schedule],
    );
  }
  const done = steps.filter(([, , isDone]) => isDone).length;
  if (done === steps.length) return undefined;
  const hide = () => {
    localStorage.setItem(storageKey(), "hidden");
    announce();
  };
  return html`
    <section class="card checklist">
      <header>
        <h2>${t`Setup: ${done} of ${steps.length} done`}</h2>
        <button class="quiet" onClick=${hide}>${t`Hide`}</button>
      </header>
      <ul class="mini">
        ${steps.map(
          ([text, href, isDone]) => html`
          <li class=${isDone ? "done" : ""}>
            <a href=${href}>
              <${Icon} name=${isDone ? "check" : "plus"} size="16" />${text}
              ${Boolean(isDone) && html`<span class="unseen">${t`Done`}</span>`}
            </a>
          </li>`,
        )}
      </ul>
    </section>`;
}
