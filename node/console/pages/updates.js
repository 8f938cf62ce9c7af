// Which release each node runs, and how to bring it to a new one without losing a call.
import { ask } from "../api.js";
import { useMachines } from "../lists.js";
import { WithCommands } from "../parts/copy.js";
import { Confirm, Waiting } from "../parts/layers.js";
import { useData } from "../store.js";
import { clock, day } from "../times.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

const FORMAT = "/v2/cluster/document-format";

/** @param {Member} one @param {Member} other */
const byVersion = (one, other) => one.version.localeCompare(other.version, "en", { numeric: true });

export function Updates() {
  const [{ members }, format, [isAsking, setAsking]] = [
    useMachines(),
    useData(FORMAT, 15),
    useState(),
  ];
  if (!members) return html`<${Waiting} />`;
  const nodes = members.toSorted(byVersion);
  const [oldest, newest] = [nodes[0], nodes.at(-1)];
  const down = nodes.find(({ state }) => state === "down");
  const same = t`All nodes run version ${newest.version}.`;
  const next = oldest.version === newest.version ? same : t`Upgrade ${oldest.name} next.`;
  const row = (/** @type {Member} */ { id, name, version, state, started_at_ms: started }) => html`
    <li key=${id}
      class="line tone-${state === "down" ? "bad" : version === newest.version ? "good" : "warn"}">
      <span class="dot" />
      <span class="who">
        <strong>${name}</strong>
        <small>
          ${state === "down" ? t`does not answer` : t`started ${day(started)}, ${clock(started)}`}
        </small>
      </span>
      ${version}
    </li>`;
  const canUpgrade =
    (format?.format < format?.newest && !format.behind.length) ||
    (format?.audio?.is_upgraded === false && !format.audio.behind.length);
  const leftMb = Math.ceil((format?.audio?.migration?.remaining_bytes ?? 0) / 1e6);
  const steps = [
    t`Read the changelog of the new release. Do not skip a release.`,
    t`On one machine, install the new package: \`sudo apt install ./fipple_*.deb\` Its node
      restarts, and the other nodes take its calls.`,
    t`Wait until this page shows it again. Then continue with the next machine.`,
    t`Finally, on each FreeSWITCH: \`sudo fipple switch install\``,
  ];
  return html`
    <div class="page narrow">
      <header class="head">
        <div>
          <h1>${t`Updates`}</h1>
          <p>
            ${down ? t`Wait until ${down.name} is back before you upgrade another node.` : next}
          </p>
        </div>
      </header>
      <ul class="rows">${nodes.map(row)}</ul>
      ${leftMb > 0 && html`<p>${t`This node is moving its audio to files: ${leftMb} MB left.`}</p>`}
      ${
        canUpgrade &&
        html`
        <div class="card buttons">
          <p class="who">${t`All nodes can use the new storage format.`}</p>
          <button onClick=${() => setAsking(true)}>${t`Upgrade the storage format`}</button>
        </div>`
      }
      <section class="card">
        <header><h2>${t`How to upgrade`}</h2></header>
        <ol class="steps">
          ${steps.map((text) => html`<li><${WithCommands} text=${text} /></li>`)}
        </ol>
      </section>
      ${
        isAsking &&
        html`
        <${Confirm} title=${t`Upgrade the storage format`} button=${t`Upgrade`}
          close=${() => setAsking(false)}
          action=${() => ask("POST", FORMAT, {}, 60)}>
          <p>${t`Afterwards, no node can go back to a release without this format.`}</p>
        </${Confirm}>`
      }
    </div>`;
}
