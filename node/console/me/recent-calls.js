// The reader's latest calls, each from their own point of view.
import { calledOf, formatParty, notCalledBack, partyOf } from "../calls.js";
import { usePastCalls } from "../lists.js";
import { Icon } from "../parts/icon.js";
import { Gaps, Waiting } from "../parts/layers.js";
import { CallBack } from "../parts/messages.js";
import { clock, day, isToday, span } from "../times.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { ROWS_MAX, Tile } from "./tiles.js";

/** An icon and a text. @param {Call} call @param {string} user */
function outcomeOf(call, user) {
  const length = call.talk_ms ? ` ${span(call.talk_ms)}` : "";
  /** @type {Record<string, string[]>} */
  const outcomes = {
    placed: ["outgoing", t`Outgoing` + length],
    answered: ["incoming", t`Incoming` + length],
    missed: ["missed", t`Missed`],
    forwarded: ["route", t`Forwarded to ${calledOf(call)}`],
    callback: ["queue", t`Asked for a callback`],
  };
  return outcomes[call.user_outcomes[user]] ?? ["people", t`Answered by ${calledOf(call)}`];
}

/** @param {{ call: Call, user: string }} properties */
function Row({ call, user }) {
  const [[caller], [icon, outcome]] = [call.legs, outcomeOf(call, user)];
  const [name, number] =
    icon === "outgoing" ? [calledOf(call), call.dialled] : [partyOf(caller), caller.number];
  // After the name of whoever answered, the caller's number would read as theirs.
  const isElsewhere = ["people", "route"].includes(icon);
  const details = [outcome, !isElsewhere && formatParty(number)].filter(
    (text) => text && text !== name,
  );
  const at = caller.started_at_ms;
  return html`
    <li class="item ${icon}">
      <a href="/calls/${call.id}">
        <span class="avatar"><${Icon} name=${icon} size="16" /></span>
        <span class="who"><strong>${name}</strong><small>${details.join(" · ")}</small></span>
        <time>${!isToday(at) && html`<small>${day(at)}</small>`}${clock(at)}</time>
      </a>
      <${CallBack} number=${number} text=${t`Call ${name}`} isIcon />
    </li>`;
}

/** @param {{ user: string }} properties */
export function RecentCalls({ user }) {
  const { data: calls, answer, refusal } = usePastCalls(`page_size=100&user=${user}`);
  const [onlyMissed, setOnlyMissed] = useState(false);
  const missed = notCalledBack(calls ?? [], (caller) => caller.user_id !== user);
  /** @type {Call[]} */
  const shown = (onlyMissed ? missed : (calls ?? [])).slice(0, ROWS_MAX);
  const filter = html`
    <div class="filter">
      <button aria-pressed=${!onlyMissed} onClick=${() => setOnlyMissed(false)}>${t`All`}</button>
      <button aria-pressed=${onlyMissed} onClick=${() => setOnlyMissed(true)}>
        ${t`Missed`}${missed.length > 0 && html`<span class="count">${missed.length}</span>`}
      </button>
    </div>`;
  const nothing = onlyMissed ? t`No missed calls.` : t`Calls appear here when they end.`;
  const rows = shown.length
    ? html`
      <ul class="rows">
        ${shown.map((call) => html`<${Row} key=${call.id} call=${call} user=${user} />`)}
      </ul>
      ${!onlyMissed && html`<a class="button quiet" href="/calls">${t`All calls`}</a>`}`
    : html`<p class="empty">${nothing}</p>`;
  return html`
    <${Tile} title=${t`Recent calls`} beside=${filter}>
      ${answer?.unanswered && html`<${Gaps} />`}
      ${calls ? rows : html`<${Waiting} refusal=${refusal} />`}
    </${Tile}>`;
}
