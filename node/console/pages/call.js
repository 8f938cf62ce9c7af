// One call: who rang and talked when, and after its end its story.
import { ask } from "../api.js";
import { calledOf, partyOf } from "../calls.js";
import { useNow } from "../changes.js";
import { systemProblem } from "../jargon.js";
import { nameOf, useMessages, usePeople, useRecordings } from "../lists.js";
import { Copy } from "../parts/copy.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Icon } from "../parts/icon.js";
import { Panel, Waiting } from "../parts/layers.js";
import { Player } from "../parts/player.js";
import { formatNumber } from "../phone-numbers.js";
import { below, hasRole, isAdmin, isOperator } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { clock, day, span } from "../times.js";
import { html, useRef } from "../ui.js";
import { t, told } from "../words.js";
import { Block } from "./blocked-callers.js";

/** @param {{ id: string, live?: Call }} properties */
export function CallPanel({ id, live }) {
  const path = below(`calls/${encodeURIComponent(id)}`);
  const { data: ended, refusal } = useAnswer(!live && path, 5);
  // A call has its records a few seconds after it has ended.
  const last = useRef();
  /** @type {Call | undefined} */
  const call = (last.current = live ?? ended ?? last.current);
  if (!call) {
    const why = refusal?.status === 404 ? new Error(t`There is no record of this call.`) : refusal;
    return html`<${Panel} title=${t`Call`} back="/calls"><${Waiting} refusal=${why} /></${Panel}>`;
  }
  const [caller] = call.legs;
  const at = caller.started_at_ms;
  const about = `${formatNumber(caller.number)} · ${day(at)}, ${clock(at)}`;
  return html`
    <${Panel} title=${`${partyOf(caller)} → ${calledOf(call)}`} about=${about} back="/calls">
      <${Verification} caller=${caller} />
      <${Lanes} legs=${call.legs} />
      ${!caller.device_id && hasRole("receptionist") && html`<${Block} number=${caller.number} />`}
      ${live && isAdmin() && html`<${Controls} call=${call} />`}
      ${
        ended
          ? html`<${Told} call=${call} path="${path}/story" />`
          : html`<p class="hint">${t`The timeline appears here when the call has ended.`}</p>`
      }
      ${
        isOperator() &&
        html`<a class="link" href="/sip/${encodeURIComponent(id)}">${t`SIP trace`}</a>`
      }
    </${Panel}>`;
}

/** The carrier's STIR/SHAKEN result. @param {{ caller: Leg }} properties */
function Verification({ caller: { verstat, attestation } }) {
  if (!verstat && !attestation) return null;
  const [tone, text] = {
    "TN-Validation-Passed": ["good", t`The carrier has verified the caller ID`],
    "TN-Validation-Failed": ["bad", t`The caller ID failed verification, and may be spoofed`],
  }[verstat ?? ""] ?? ["", t`The caller ID is not verified`];
  return html`
    <p class="connection tone-${tone}">
      <span class="dot" />${text}${attestation && ` (${t`attestation ${attestation}`})`}
    </p>`;
}

/** Who rang and talked when, as bars. @param {{ legs: Leg[] }} properties */
function Lanes({ legs }) {
  const [now, [caller, ...others]] = [useNow(), legs];
  const endOf = (/** @type {Leg} */ leg) => leg.ended_at_ms ?? now;
  const whole = Math.max(1000, Math.max(...legs.map(endOf)) - caller.started_at_ms);
  /** @param {string} kind @param {number} from @param {number} until */
  const bar = (kind, from, until) => {
    const [left, width] = [from - caller.started_at_ms, Math.max(until - from, whole / 200)];
    const style = { left: `${(100 * left) / whole}%`, width: `${(100 * width) / whole}%` };
    return html`<i class=${kind} style=${style} />`;
  };
  const talks = (/** @type {Leg} */ leg) =>
    leg.answered_at_ms && bar("talks", leg.answered_at_ms, endOf(leg));
  return html`
    <figure class="lanes" aria-label=${t`Who rang and talked when`}>
      <span>${partyOf(caller)}</span>
      <div>${bar("waits", caller.started_at_ms, endOf(caller))}${others.map(talks)}</div>
      ${others.map(
        (leg) => html`
        <span>${partyOf(leg)}</span>
        <div>
          ${bar("rings", leg.started_at_ms, leg.answered_at_ms ?? endOf(leg))}${talks(leg)}
        </div>`,
      )}
      <small>${span(whole)}</small>
    </figure>`;
}

/** @param {{ call: Call }} properties */
function Controls({ call }) {
  const [people, { run, refusal }] = [usePeople(), useAction()];
  const command = (/** @type {object} */ what) => ask("POST", below(`channels/${call.id}`), what);
  const others = people?.filter(({ id, extension }) => extension && id !== call.legs[0].user_id);
  const options = others?.map((person) => [person.extension, nameOf(person)]);
  const hangUp = html`
    <button type="button" class="danger" onClick=${() => run(() => command({ action: "hangup" }))}>
      <${Icon} name="hangup" size="16" />${t`Hang up`}
    </button>`;
  if (!options?.length)
    return html`<div class="buttons">${hangUp}</div><${Refused} refusal=${refusal} />`;
  return html`
    <${Form} submit=${({ target }) => command({ action: "transfer", target })}
      button=${t`Transfer`} beside=${hangUp}>
      <${Field} name="target" label=${t`Transfer ${partyOf(call.legs[0])} to`} options=${options} />
    </${Form}>
    <${Refused} refusal=${refusal} />`;
}

/** A sentence of the story. Numbers stay on a line with their units. @param {string} text */
const sentence = (text) => formatNumber(told(text)).replace(/(\d) (?=%|m?s\b|min\b)/g, "$1\u00a0");

/** Employees read what the parties did, not how it was routed. @param {Story["moments"][0]} it */
const isShown = ({ kind, text }) =>
  isAdmin() || !(["skipped", "pivot"].includes(kind) || told(text) === systemProblem());

/** @param {{ call: Call, path: string }} properties */
function Told({ call, path }) {
  /** @type {Story | undefined} */
  const story = useData(path, 5);
  const messages = useMessages()?.filter((message) => message.call === call.id) ?? [];
  const recordings = useRecordings(call);
  if (!story) return html`<${Waiting} />`;
  const tones = { clear: "good", some_gaps: "warn", interrupted: "warn" };
  const textOf = (/** @type {Story["moments"][0]} */ { text, node_name }) =>
    node_name ? t`Node ${node_name} took over the call` : sentence(text);
  return html`
    <p>${sentence(story.summary)}</p>
    <ol class="told" aria-label=${t`Call timeline`}>
      ${story.moments.filter(isShown).map(
        (moment) => html`
        <li class=${moment.kind}>
          <time>${span(moment.at_ms - call.legs[0].started_at_ms)}</time><span class="knot" />
          <span>${textOf(moment)}</span>
        </li>`,
      )}
    </ol>
    ${
      messages.length + recordings.length > 0 &&
      html`
      <ul class="rows">
        ${messages.map(
          (one) => html`
          <${Player} key=${one.id} ...${one} title=${t`Message for ${one.where}`} />`,
        )}
        ${recordings.map(
          (one) => html`
          <${Player} key=${one.id} ...${one} title=${t`Recording`} />`,
        )}
      </ul>`
    }
    <ul class="quality">
      ${story.sound.map(
        ({ sound, text }) => html`
        <li class="tone-${tones[sound] ?? "bad"}"><span class="dot" />${sentence(text)}</li>`,
      )}
    </ul>
    <small>${t`Call ID`} <${Copy} text=${call.id} /></small>`;
}
