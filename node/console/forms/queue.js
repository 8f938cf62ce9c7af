// The form of a queue.
import { ask } from "../api.js";
import { pathOf, save, useDocuments } from "../documents.js";
import { nameOf, usePeople } from "../lists.js";
import { MediaField, PeopleFields } from "../parts/choices.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { html, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { useOwnExtension } from "./own-extension.js";

/** The agents of a queue. @param {Doc[]} users @param {Doc} [queue] */
export const agentsOf = (users, queue) =>
  users.filter(({ queues }) => queues?.includes(queue?.id)).map(({ id }) => id);

/** @param {string} text */
const linesOf = (text) => text.split("\n").flatMap((line) => line.trim() || []);

/** The name of a person's checkbox in the second tier. @param {string} id */
const inTier = (id) => `tier-${id}`;

/** @param {FormProperties} properties */
export function QueueForm({ document: queue, saved, beside }) {
  // If the second request fails, the next attempt must not create the queue again.
  const [people, users, id] = [usePeople(), useDocuments("users"), useRef(queue?.id)];
  const [chosenOrder, setOrder] = useState(queue?.agent_order ?? []);
  const [hasTier, setTier] = useState(queue?.second_tier?.agents?.length > 0);
  const [digit, setDigit] = useState(queue?.breakout?.dtmf ?? "");
  const { field, saveExtension, isReady } = useOwnExtension("queues", queue);
  if (!people || !users || !isReady) return html`<${Waiting} />`;
  const roster = agentsOf(users, queue);
  const tier = roster.filter((one) => queue?.second_tier?.agents?.includes(one));
  const digits = [["", t`No callbacks`], ...[..."1234567890"].map((one) => [one, one])];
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
  const fields = (/** @type {Doc} */ values) => {
    const ids = people.map((person) => person.id);
    const second = ids.filter((one) => values[inTier(one)]);
    const [attempts, retry_delay] = [values.attempts, values.retry_delay].map(Number);
    return {
      name: values.name,
      extension: values.extension,
      strategy: values.strategy,
      agent_order: chosenOrder,
      permanent_agents: values.permanent_agents,
      show_queue_name: values.show_queue_name,
      agent_ring_timeout: values.agent_ring_timeout,
      max_queue_size: values.max_queue_size,
      service_level_seconds: values.service_level_seconds,
      connection_timeout: values.connection_timeout,
      agent_wrapup_time: values.agent_wrapup_time,
      enter_when_empty: values.enter_when_empty,
      moh: values.moh || null,
      announcements: {
        position_announcements_enabled: values.position,
        message: values.message || null,
        interval: values.interval,
      },
      second_tier: hasTier ? { agents: second, delay: values.delay } : null,
      breakout: digit ? { dtmf: digit, attempts, retry_delay } : null,
      vip_numbers: linesOf(values.vip_numbers),
      pause_reasons: linesOf(values.pause_reasons),
      crm_url: values.crm_url || null,
      agents: ids.filter((one) => values[one] || second.includes(one)),
    };
  };
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ edited) => {
    const { agents, extension, ...changes } = edited;
    if (fields(values).second_tier?.agents.length === 0)
      throw new Error(t`Choose who is in the second tier.`);
    if (changes.agent_order || changes.strategy) changes.agent_order = order;
    const written = await save("queues", id.current, changes);
    id.current = written.id;
    if (agents) await ask("POST", `${pathOf("queues", written.id)}/roster`, agents);
    await saveExtension(written, extension);
    saved(written);
  };
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!queue}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${queue?.name} required first=${!queue} />
      ${field}
      <${PeopleFields} legend=${t`Agents`} people=${people}
        chosen=${roster.filter((one) => !tier.includes(one))} />
      <p class="hint">${t`Agents dial *20 to take calls, and *21 to stop.`}</p>
      <${Field} name="permanent_agents" type="checkbox" initial=${queue?.permanent_agents}
        label=${t`Ring these agents without a login`} />
      <${Field} name="has_tier" type="checkbox" initial=${hasTier}
        label=${t`Ring more people after a delay`}
        onChange=${() => setTier(!hasTier)} />
      ${
        hasTier &&
        html`
        <${PeopleFields} legend=${t`Second tier`} chosen=${tier.map(inTier)}
          people=${people.map((person) => ({ ...person, id: inTier(person.id) }))} />
        <${Field} name="delay" type="number" min="1" required
          label=${t`Second tier rings after, in seconds`}
          initial=${queue?.second_tier?.delay ?? 20} />`
      }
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
      <div class="pair">
        <${MediaField} name="message" label=${t`Periodic message`} none=${t`None`}
          initial=${queue?.announcements?.message} />
        <${Field} name="interval" type="number" min="10" required
          label=${t`Announce every, in seconds`} initial=${queue?.announcements?.interval ?? 30} />
      </div>
      <${Field} name="dtmf" label=${t`Callback digit`} options=${digits} initial=${digit}
        hint=${t`Callers who press it keep their place, and are called back at your expense.`}
        onChange=${(/** @type {Changed} */ { target }) => setDigit(target.value)} />
      ${
        digit !== "" &&
        html`
        <div class="pair">
          <${Field} name="attempts" type="number" min="1" max="10" required
            label=${t`Callback attempts`} initial=${queue?.breakout?.attempts ?? 3} />
          <${Field} name="retry_delay" type="number" min="5" max="3600" required
            label=${t`Time between attempts, in seconds`}
            initial=${queue?.breakout?.retry_delay ?? 300} />
        </div>`
      }
      <${Field} name="enter_when_empty" type="checkbox" initial=${queue?.enter_when_empty}
        label=${t`Let callers wait while no agent is logged in`} />
      <${Field} name="vip_numbers" rows="3" label=${t`VIP callers`}
        hint=${t`One number on each line. They go ahead of other callers.`}
        initial=${queue?.vip_numbers?.join("\n")} />
      <${Field} name="pause_reasons" rows="3" label=${t`Pause reasons`}
        hint=${t`One on each line. Agents dial *221 for the first, *222 for the second.`}
        initial=${queue?.pause_reasons?.join("\n")} />
      <${Field} name="crm_url" type="url" label=${t`CRM URL`} initial=${queue?.crm_url}
        hint=${t`The agent who answers gets this link. {number} stands for the caller.`} />
    </${Form}>`;
}
