// The form of a queue.
import { ask } from "../api.js";
import { pathOf, reread, save, useDocuments } from "../documents.js";
import { usePeople } from "../lists.js";
import { MediaField, PeopleFields } from "../parts/choices.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { html, useRef } from "../ui.js";
import { t } from "../words.js";

/** The agents of a queue. @param {Doc[]} users @param {Doc} [queue] */
export const agentsOf = (users, queue) =>
  users.filter(({ queues }) => queues?.includes(queue?.id)).map(({ id }) => id);

/** @param {FormProperties} properties */
export function QueueForm({ document: queue, saved, beside }) {
  // If the second request fails, the next attempt must not create the queue again.
  const [people, users, id] = [usePeople(), useDocuments("users"), useRef(queue?.id)];
  if (!people || !users) return html`<${Waiting} />`;
  const submit = async (/** @type {Record<string, any>} */ values) => {
    const written = await save("queues", id.current, {
      name: values.name,
      connection_timeout: values.connection_timeout,
      agent_wrapup_time: values.agent_wrapup_time,
      enter_when_empty: values.enter_when_empty,
      moh: values.moh || null,
      announcements: { position_announcements_enabled: values.position },
    });
    id.current = written.id;
    const agents = people.map((person) => person.id).filter((one) => values[one]);
    await ask("POST", `${pathOf("queues", written.id)}/roster`, agents);
    await reread("users|queues");
    saved(written);
  };
  return html`
    <${Form} submit=${submit} button=${t`Save`} beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${queue?.name} required first=${!queue} />
      <${PeopleFields} legend=${t`Agents`} people=${people} chosen=${agentsOf(users, queue)} />
      <p class="hint">${t`Agents dial *20 to take calls, and *21 to stop.`}</p>
      <div class="pair">
        <${Field} name="connection_timeout" type="number" min="0" required
          label=${t`Longest wait, in seconds`} initial=${queue?.connection_timeout ?? 300} />
        <${Field} name="agent_wrapup_time" type="number" min="0" required
          label=${t`Rest after a call, in seconds`} initial=${queue?.agent_wrapup_time ?? 0} />
      </div>
      <${MediaField} name="moh" label=${t`Music`} none=${t`The office's music on hold`}
        initial=${queue?.moh} />
      <${Field} name="position" type="checkbox" label=${t`Tell callers their position`}
        initial=${queue?.announcements?.position_announcements_enabled} />
      <${Field} name="enter_when_empty" type="checkbox" initial=${queue?.enter_when_empty}
        label=${t`Let callers wait while no agent is logged in`} />
    </${Form}>`;
}
