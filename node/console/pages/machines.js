// The nodes and switches of the cluster, zone by zone.
import { ask } from "../api.js";
import { conditionOf } from "../findings.js";
import { useMachines } from "../lists.js";
import { BranchOffices } from "../parts/branch.js";
import { Conflicts } from "../parts/conflicts.js";
import { Failover, summaryOf, useFailover } from "../parts/failover.js";
import { Refused, useAction } from "../parts/form.js";
import { AddMachine, AddSwitch, RemoveSwitch } from "../parts/join.js";
import { Confirm, Waiting } from "../parts/layers.js";
import { Standby } from "../parts/pair.js";
import { pathsOf } from "../parts/paths.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** @param {Member} member @param {string} action */
const act = (member, action) => ask("POST", `/v2/cluster/members/${member.id}`, { action }, 60);

export function Machines() {
  const [{ members, switches }, [adding, setAdding]] = [useMachines(), useState("")];
  const machines = useFailover(15);
  if (!members || !switches) return html`<${Waiting} />`;
  const zones = [...new Set([...members, ...switches].map(({ zone }) => zone))].toSorted();
  const zone = (/** @type {string} */ name) => html`
    <section class="card" key=${name}>
      <header>
        <h2>${name ? t`Zone ${name}` : t`Unknown zone`}</h2><${BranchOffices} name=${name} />
      </header>
      <ul class="zone">
        ${members
          .filter((one) => one.zone === name)
          .map((one) => html`<${Node} key=${one.id} node=${one} members=${members} />`)}
        ${switches
          .filter((one) => one.zone === name)
          .map((one) => html`<${SwitchRow} key=${one.name} row=${one} members=${members} />`)}
      </ul>
    </section>`;
  return html`
    <div class="page">
      <header class="head">
        <div><h1>${t`Machines`}</h1><p>${summaryOf(machines)}</p></div>
        <div class="buttons">
          <button onClick=${() => setAdding("switch")}>${t`Add your own FreeSWITCH`}</button>
          <button class="main" onClick=${() => setAdding("machine")}>${t`Add a machine`}</button>
        </div>
      </header>
      ${adding === "machine" && html`<${AddMachine} close=${() => setAdding("")} />`}
      ${adding === "switch" && html`<${AddSwitch} close=${() => setAdding("")} />`}
      <${Conflicts} path="/v2/cluster/conflicts" />${zones.map(zone)}
      ${machines && html`<${Failover} machines=${machines} />`}
    </div>`;
}

/** @param {{ node: Member, members: Member[] }} properties */
function Node({ node, members }) {
  const [{ run, refusal }, [isAsking, setAsking]] = [useAction(), useState(false)];
  const [tone, state] = {
    alive: ["good", t`online`],
    draining: ["warn", t`draining`],
    down: ["bad", t`does not answer`],
  }[node.state];
  const facts = [
    state,
    node.role === "edge" && t`edge`,
    node.state !== "down" && t`${node.calls ?? 0} calls`,
    node.round_trip_ms > 0 && t`${Math.ceil(node.round_trip_ms)} ms away`,
  ];
  const [action, text] = node.state === "alive" ? ["drain", t`Drain`] : ["resume", t`Resume`];
  return html`
    <li class="line tone-${tone}">
      <span class="dot" />
      <span class="who">
        <strong>${node.name}</strong><small>${facts.filter(Boolean).join(" · ")}</small>
        ${pathsOf(node, members).map((line) => html`<div class="hint">${line}</div>`)}
      </span>
      ${node.local && html`<button onClick=${() => run(() => act(node, action))}>${text}</button>`}
      ${
        node.state === "down" &&
        html`<button class="danger" onClick=${() => setAsking(true)}>${t`Remove`}</button>`
      }
      <${Refused} refusal=${refusal} />
      ${
        isAsking &&
        html`
        <${Confirm} title=${t`Remove ${node.name}?`} button=${t`Remove`}
          action=${() => act(node, "remove")} close=${() => setAsking(false)}>
          <p>${t`It cannot come back, except as a new node with an empty data directory.`}</p>
        </${Confirm}>`
      }
    </li>`;
}

/** @param {{ row: Switch, members: Member[] }} properties */
function SwitchRow({ row, members }) {
  const [{ name, address, state }, [isWell, text]] = [row, conditionOf(row, members)];
  const where = address && !row.home ? ` · ${address}` : "";
  const isRemovable = row.origin === "added" || row.home === members.find((it) => it.local).id;
  const tone = row.pair && !row.pair.is_ready ? "warn" : "good";
  const reasons = {
    refused: t`It refuses the password or the address of the nodes.`,
    not_running: t`FreeSWITCH does not run there.`,
    shut_down: t`FreeSWITCH does not run there.`,
    crashed: t`FreeSWITCH has crashed.`,
    silent: t`It does not answer.`,
    machine_down: t`Its machine is down or cut off.`,
    unreachable: t`The nodes that know it are down.`,
  };
  return html`
    <li class="line tone-${isWell ? tone : "bad"}">
      <span class="dot" />
      <span class="who"><strong>${name}</strong><small>${text}${where}</small></span>
      ${reasons[state]}
      ${row.pair && html`<${Standby} row=${row} members=${members} />`}
      ${isRemovable && html`<${RemoveSwitch} name=${name} />`}
    </li>`;
}
