// What people do for themselves: missed calls, voicemail, forwarding, password and PIN.
import { notCalledBack, partyOf } from "../calls.js";
import { pathOf, save, useDocuments } from "../documents.js";
import { connectionOf } from "../findings.js";
import { EmailProblem } from "../forms/mailbox.js";
import { usePastCalls, usePhoneStates } from "../lists.js";
import { AgentButtons, useBoard } from "../parts/board.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { CallBack, MessageList } from "../parts/messages.js";
import { OwnLogin } from "../parts/own-login.js";
import { SoftphoneSwitch } from "../parts/softphone.js";
import { WithAdvanced } from "../schema/form.js";
import { session } from "../session.js";
import { isSoftphone } from "../softphone.js";
import { useAnswer } from "../store.js";
import { clock, day } from "../times.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** How many missed calls are listed. Calls has all. */
const MISSED_MAX = 8;

/** @param {Doc[] | undefined} documents */
const own = (documents) => documents?.filter(({ owner_id }) => owner_id === session.owner_id);

/** @param {string} collection @param {Doc} document @param {string} label */
const section = (collection, document, label) => ({
  collection,
  document,
  label,
  path: pathOf(collection, document.id),
});

export function Me() {
  const { data: user, refusal } = useAnswer(pathOf("users", session.owner_id), 15);
  const [boxes, phones = []] = [own(useDocuments("vmboxes")), own(useDocuments("devices"))];
  const [states, deskPhones] = [usePhoneStates(), phones.filter(({ id }) => !isSoftphone(id))];
  if (!user || !boxes) return html`<${Waiting} refusal=${refusal} />`;
  const phone = (/** @type {Doc} */ { id, sip }) => html`
    <p key=${id} class="connection tone-${states?.get(id)?.registered ? "good" : "warn"}">
      <span class="dot" />${sip?.username}: ${connectionOf(states?.get(id))}
    </p>`;
  const others = [
    ...boxes.map((one) => section("vmboxes", one, t`Mailbox ${one.mailbox}`)),
    ...deskPhones.map((it) => section("devices", it, t`Phone ${it.sip?.username ?? it.name}`)),
  ];
  return html`
    <div class="page narrow">
      <header class="head">
        <div><h1>${user.first_name} ${user.last_name}</h1>${states && deskPhones.map(phone)}</div>
        <${SoftphoneSwitch} />
        ${user.queues?.map((id) => html`<${BoardLink} key=${id} id=${id} />`)}
      </header>
      <h2>${t`Missed calls`}</h2><${Missed} />
      <h2>${t`Voicemail`}</h2>
      <${EmailProblem} mailbox=${boxes[0]} />
      <${MessageList} mailboxes=${boxes.map(({ id }) => id)} />
      <h2>${t`Settings`}</h2>
      <${WithAdvanced} collection="users" path=${pathOf("users", user.id)} document=${user}
        others=${others}>
        <div class="card"><${Settings} user=${user} box=${boxes[0]} /></div>
      </${WithAdvanced}>
      <${OwnLogin} />
    </div>`;
}

/** @param {{ id: string }} properties */
function BoardLink({ id }) {
  const board = useBoard(id).data;
  const agent = board?.agents.find((/** @type {Doc} */ one) => one.id === session.owner_id);
  if (!agent) return undefined;
  return html`
    <a class="button" href="/wallboard/${id}">${t`Wallboard of ${board.name}`}</a>
    <${AgentButtons} queue=${id} agent=${{ ...agent, name: board.name }} />`;
}

function Missed() {
  const { data: calls, refusal } = usePastCalls(`page_size=100&user=${session.owner_id}`);
  if (!calls) return html`<${Waiting} refusal=${refusal} />`;
  const isFromOther = (/** @type {Leg} */ caller) => caller.user_id !== session.owner_id;
  const missed = notCalledBack(calls, isFromOther).slice(0, MISSED_MAX);
  if (!missed.length) return html`<p class="hint">${t`No missed calls.`}</p>`;
  return html`
    <ul class="rows">
      ${missed.map(
        ({ id, legs: [caller] }) => html`
        <li key=${id} class="line">
          <span class="who">
            <strong>${partyOf(caller)}</strong>
            <small>${day(caller.started_at_ms)}, ${clock(caller.started_at_ms)}</small>
          </span>
          <${CallBack} number=${caller.number} />
        </li>`,
      )}
    </ul>`;
}

/** @param {{ user: Doc, box?: Doc }} properties */
function Settings({ user, box }) {
  const submit = async (/** @type {Record<string, any>} */ values) => {
    const { is_forwarded, number, is_quiet, pin } = values;
    if (is_forwarded && !number.trim()) throw new Error(t`Enter the number to forward to.`);
    if (pin) await save("vmboxes", box.id, { pin });
    await save("users", user.id, {
      call_forward: { enabled: is_forwarded, number: number.trim() },
      do_not_disturb: { enabled: is_quiet },
    });
  };
  const unchanged = t`Leave it empty to keep it.`;
  return html`
    <${Form} submit=${submit} button=${t`Save`} isMain>
      <${Field} name="is_quiet" type="checkbox" label=${t`Do not disturb`}
        initial=${user.do_not_disturb?.enabled} />
      <${Field} name="is_forwarded" type="checkbox" label=${t`Forward my calls`}
        initial=${user.call_forward?.enabled} />
      <${Field} name="number" type="tel" label=${t`Forward them to`}
        pattern=${"[+\\d \\(\\)\\/.\\-]+"}
        initial=${user.call_forward?.number}
        hint=${t`On a phone outside, press 1 to take the call.`} />
      ${
        box &&
        html`<${Field} name="pin" label=${t`New mailbox PIN`} inputmode="numeric"
        pattern=${"\\d{4,15}"} autocomplete="off" hint=${unchanged} />`
      }
    </${Form}>`;
}
