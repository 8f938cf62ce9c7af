// Queues, and their wallboards.
import { useDocuments } from "../documents.js";
import { DeletionWithExtension } from "../forms/own-extension.js";
import { QueueForm, agentsOf } from "../forms/queue.js";
import { AgentButtons, Board, useBoard } from "../parts/board.js";
import { Collection } from "../parts/collection.js";
import { Silence } from "../parts/frame.js";
import { Icon } from "../parts/icon.js";
import { isAdmin } from "../session.js";
import { clock } from "../times.js";
import { html, useEffect } from "../ui.js";
import { t } from "../words.js";

/** @param {{ id?: string }} properties */
export function Queues({ id }) {
  const users = useDocuments("users");
  const rowOf = (/** @type {Doc} */ queue) => {
    const count = isAdmin() && users && agentsOf(users, queue).length;
    return {
      about: count > 0 && t`${count} agents`,
      state: count === 0 && t`No agents`,
      tone: "warn",
    };
  };
  return html`
    <${Collection} path="/queues" id=${id} title=${t`Queues`} documents=${useDocuments("queues")}
      about=${t`Callers wait with music until an agent is free.`} rowOf=${rowOf}
      adding=${isAdmin() ? { new: t`Add a queue` } : {}}
      empty=${t`No queues.`} Details=${Details} />`;
}

/** @param {FormProperties} properties */
function Details({ document: queue, saved }) {
  const actionFor = (/** @type {Doc} */ agent) =>
    html`<${AgentButtons} queue=${queue.id} agent=${agent} />`;
  return html`
    ${
      queue &&
      html`
      <${Board} queue=${queue.id} actionFor=${actionFor} />
      <div class="buttons"><a class="button"
        href="/wallboard/${queue.id}">${t`Wallboard`}</a></div>`
    }
    ${
      isAdmin() &&
      html`
      ${queue && html`<h3>${t`Settings`}</h3>`}
      <${QueueForm} document=${queue} saved=${saved}
        beside=${html`
          <${DeletionWithExtension} collection="queues" document=${queue} back="/queues" />`} />`
    }`;
}

/** For a screen on the wall: large, and without navigation. @param {{ id: string }} properties */
export function Wallboard({ id }) {
  const name = useBoard(id).data?.name ?? t`Wallboard`;
  useEffect(() => {
    document.title = name;
  }, [name]);
  return html`
    <main class="wall">
      <${Silence} />
      <header>
        <a class="button quiet" href="/" aria-label=${t`Close`}><${Icon} name="left" /></a>
        <h1>${name}</h1>
        <time>${clock(Date.now())}</time>
      </header>
      <${Board} queue=${id} />
    </main>`;
}
