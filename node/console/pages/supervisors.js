// Which queues each supervisor has, and the calls that they have joined.
import { save, useDocuments } from "../documents.js";
import { nameOf, usePeople } from "../lists.js";
import { Collection } from "../parts/collection.js";
import { modes } from "../parts/eavesdrop.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { History } from "../parts/history.js";
import { below } from "../session.js";
import { html } from "../ui.js";
import { list, t } from "../words.js";

/** @param {{ id?: string }} properties */
export function Supervisors({ id }) {
  const [people, users, queues] = [usePeople(), useDocuments("users"), useDocuments("queues")];
  const withQueues = (/** @type {Doc} */ person) => ({
    ...person,
    name: nameOf(/** @type {Person} */ (person)),
    own: users?.find((user) => user.id === person.id)?.supervised_queues,
  });
  const able = people?.filter((/** @type {Doc} */ it) => it.role === "supervisor" || it.is_admin);
  const rowOf = (/** @type {Doc} */ { own }) => {
    const names = queues?.filter((queue) => own?.includes(queue.id)).map(({ name }) => name);
    return { about: own ? list(names ?? []) || t`No queues.` : t`Sees all queues, joins no calls` };
  };
  return html`
    <${Collection} path="/supervisors" id=${id} title=${t`Supervisors`} rowOf=${rowOf}
      about=${t`In their own queues, they can listen in, whisper and barge in.`}
      documents=${users && queues && able?.map(withQueues)} Details=${Details}
      details=${{ queues }} below=${html`<${Log} />`}
      empty=${t`Give somebody the Supervisor role on the People page.`} />`;
}

/** @param {{ document: Doc, queues: Doc[] }} properties */
function Details({ document: { id, own, is_admin: isAdmin }, queues }) {
  const { run, refusal, result } = useAction();
  const assign = (/** @type {string[] | null} */ ids) =>
    save("users", id, { supervised_queues: ids });
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ changes) =>
    (!own || Object.keys(changes).length > 0) &&
    assign(Object.keys(values).filter((queue) => values[queue]));
  // The result is a new key, which clears the form.
  const lift = () => run(() => assign(null).then(Date.now));
  const box = (/** @type {Doc} */ queue) => html`
    <${Field} key=${queue.id} name=${queue.id} type="checkbox" label=${queue.name}
      initial=${own?.includes(queue.id)} />`;
  const unlimited = html`
    <button type="button" onClick=${lift}>${t`Show all queues, without listening`}</button>`;
  return html`
    <${Form} key=${result} submit=${submit} button=${t`Save`}
      beside=${own && !isAdmin && unlimited}>
      <fieldset class="choices">
        <legend>${t`Supervised queues`}</legend>${queues.map(box)}
      </fieldset>
      <p class="hint">
        ${!isAdmin && t`They then see only the wallboards, reports and calls of these queues.`}
        ${" "}${t`To play a tone when they join a call, open the queue’s Advanced settings.`}
      </p>
    </${Form}>
    <${Refused} refusal=${refusal} />`;
}

function Log() {
  const rowOf = (/** @type {Doc} */ { eavesdrop: it, by }) => [
    by.id === it.supervisor_id ? it.supervisor_name : `${it.supervisor_name} (${by.name})`,
    modes()[it.mode]?.[0],
    it.agent_name,
    html`<a class="link" href="/calls/${it.call_id}">${it.queue_name}</a>`,
  ];
  return html`
    <${History} path=${below("audit?filter_action=eavesdrop")} label=${t`Monitored calls`}
      headings=${[t`Supervisor`, t`Action`, t`Agent`, t`Call`]} rowOf=${rowOf}
      empty=${t`Nobody has joined a call.`} />`;
}
