// The form of a queue.
import { ask } from "../api.js";
import { pathOf, reread, save, useDocuments } from "../documents.js";
import { nameOf, usePeople } from "../lists.js";
import { MediaField, PeopleFields } from "../parts/choices.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { html, useRef, useState } from "../ui.js";
import { t } from "../words.js";

/** The agents of a queue. @param {Doc[]} users @param {Doc} [queue] */
export const agentsOf = (users, queue) =>
  users.filter(({ queues }) => queues?.includes(queue?.id)).map(({ id }) => id);

/** @param {FormProperties} properties */
export function QueueForm({ document: queue, saved, beside }) {
  // If the second request fails, the next attempt must not create the queue again.
  const [people, users, id] = [usePeople(), useDocuments("users"), useRef(queue?.id)];
  const [chosenOrder, setOrder] = useState(queue?.agent_order ?? []);
  if (!people || !users) return html`<${Waiting} />`;
  const roster = agentsOf(users, queue);
  const order = [...new Set([...chosenOrder, ...roster])].filter((one) => roster.includes(one));
  const ranked = order.flatMap((one) => people.filter((person) => person.id === one));
  const rank = (/** @type {Person} */ person, /** @type {number} */ place) => html`
    <li key=${person.id}>
      ${nameOf(person)}
      ${
        place > 0 &&
        html`<button type="button" aria-label=${t`Move ${nameOf(person)} up`}
          onClick=${() => setOrder(order.toSpliced(place - 1, 2, person.id, order[place - 1]))}>
          ↑
        </button>`
      }
    </li>`;
  const strategies = [
    ["ring_all", t`Ring all`],
    ["round_robin", t`Round robin`],
    ["most_idle", t`Longest idle`],
    ["agent_order", t`Fixed order`],
  ];
  const submit = async (/** @type {Record<string, any>} */ values) => {
    const written = await save("queues", id.current, {
      name: values.name,
      strategy: values.strategy,
      agent_order: order,
      permanent_agents: values.permanent_agents,
      show_queue_name: values.show_queue_name,
      agent_ring_timeout: values.agent_ring_timeout,
      max_queue_size: values.max_queue_size,
      service_level_seconds: values.service_level_seconds,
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
    <${Form} submit=${submit} button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${queue?.name} required first=${!queue} />
      <${PeopleFields} legend=${t`Agents`} people=${people} chosen=${roster} />
      <p class="hint">${t`Agents dial *20 to take calls, and *21 to stop.`}</p>
      <${Field} name="permanent_agents" type="checkbox" initial=${queue?.permanent_agents}
        label=${t`Ring these agents without a login`} />
      <${Field} name="strategy" label=${t`Strategy`} options=${strategies}
        initial=${queue?.strategy ?? "ring_all"} />
      <ol class="ranks" aria-label=${t`Order of agents`}>${ranked.map(rank)}</ol>
      <div class="pair">
        <${Field} name="agent_ring_timeout" type="number" min="1" required
          label=${t`Ring time, in seconds`} initial=${queue?.agent_ring_timeout ?? 15} />
        <${Field} name="agent_wrapup_time" type="number" min="0" required
          label=${t`Wrap-up time, in seconds`} initial=${queue?.agent_wrapup_time ?? 0} />
      </div>
      <div class="pair">
        <${Field} name="connection_timeout" type="number" min="0" required
          label=${t`Longest wait, in seconds`} initial=${queue?.connection_timeout ?? 300} />
        <${Field} name="max_queue_size" type="number" min="0" required hint=${t`0 for no limit`}
          label=${t`Maximum queue length`} initial=${queue?.max_queue_size ?? 0} />
      </div>
      <${Field} name="service_level_seconds" type="number" min="1" required
        label=${t`Service level: answered within, in seconds`}
        initial=${queue?.service_level_seconds ?? 20} />
      <${Field} name="show_queue_name" type="checkbox" initial=${queue?.show_queue_name}
        label=${t`Show the queue's name on agents' phones`} />
      <${MediaField} name="moh" label=${t`Music`} none=${t`The office's music on hold`}
        initial=${queue?.moh} />
      <${Field} name="position" type="checkbox" label=${t`Tell callers their position`}
        initial=${queue?.announcements?.position_announcements_enabled} />
      <${Field} name="enter_when_empty" type="checkbox" initial=${queue?.enter_when_empty}
        label=${t`Let callers wait while no agent is logged in`} />
    </${Form}>`;
}
