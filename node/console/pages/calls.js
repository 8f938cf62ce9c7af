// Calls that are up, and below them those that have ended. One page, because one becomes the other.
import { exchange } from "../api.js";
import { calledOf, partyOf, stateOf } from "../calls.js";
import { useNow } from "../changes.js";
import { titleOf } from "../documents.js";
import { download } from "../download.js";
import { soundOfRecording, useLiveCalls, useMessages, usePastCalls } from "../lists.js";
import { Refused, useAction } from "../parts/form.js";
import { Icon } from "../parts/icon.js";
import { Gaps, Waiting } from "../parts/layers.js";
import { filterFor } from "../parts/listing.js";
import { Player } from "../parts/player.js";
import { useSettled } from "../parts/searched.js";
import { below, isAdmin } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { clock, day, span, startOfDay, toGregorian } from "../times.js";
import { html, useState } from "../ui.js";
import { locale, t } from "../words.js";
import { CallPanel } from "./call.js";

/** How many players are drawn at first, and with each click for more. */
const SOUNDS_SHOWN = 50;

/** As many people as fit beside each other. */
const PEOPLE_SHOWN = 3;

/** @param {{ id?: string }} properties */
export function Calls({ id }) {
  const { calls: live, hasGaps } = useLiveCalls();
  const [tab, setTab] = useState("all");
  const [typed, setTyped] = useState("");
  const text = useSettled(typed);
  const [days, setDays] = useState({ from: "", to: "" });
  const period = [
    days.from && `&created_from=${toGregorian(startOfDay(days.from))}`,
    days.to && `&created_to=${toGregorian(startOfDay(days.to, 1)) - 1}`,
  ].join("");
  const dayField = (/** @type {"from" | "to"} */ name, /** @type {string} */ label) => html`
    <label class="field">
      ${label}
      <input type="date" min=${name === "to" ? days.from : undefined} max="9999-12-31"
        onChange=${({ target }) => setDays({ ...days, [name]: target.value })} />
    </label>`;
  // A search finds every call that involves a name. A person's list has their own outcomes.
  const [person, setPerson] = useState();
  const whose = person ? `user=${person.id}` : `text=${encodeURIComponent(text)}`;
  const query = `${whose}&missed=${tab === "missed"}${period}`;
  const search = (/** @type {{ target: HTMLInputElement }} */ { target }) => {
    setTyped(target.value);
    setPerson(undefined);
  };
  const tabs = { all: t`All`, missed: t`Missed`, messages: t`Voicemail` };
  if (isAdmin()) tabs.recordings = t`Recordings`;
  const List = { messages: Messages, recordings: Recordings }[tab] ?? Past;
  return html`
    <div class=${id ? "split open" : "split"}>
      <div class="page">
        <header class="head">
          <div>
            <h1>${t`Calls`}</h1>
            <p>${live?.length ? t`${live.length} calls now` : t`Nobody is on the phone.`}</p>
          </div>
          <${Download} query=${query} />
        </header>
        ${hasGaps && html`<${Gaps} />`}
        ${live?.length > 0 && html`<${Live} calls=${live} chosen=${id} />`}
        <div class="filter">
          ${Object.entries(tabs).map(
            ([name, label]) => html`
            <button aria-pressed=${tab === name} onClick=${() => setTab(name)}>${label}</button>`,
          )}
          <input type="search" placeholder=${t`Name or number`} aria-label=${t`Name or number`}
            onInput=${search} />
        </div>
        ${List === Past && html`<${People} text=${text} chosen=${person} choose=${setPerson} />`}
        <div class="period" hidden=${tab === "messages"}>
          ${dayField("from", t`First day`)}${dayField("to", t`Last day`)}
        </div>
        <${List} key=${tab + query} text=${text} query=${query} period=${period} chosen=${id}
          isFiltered=${Boolean(text || period) || tab === "missed"} />
      </div>
      ${
        id &&
        live &&
        html`
        <${CallPanel} key=${id} id=${id} live=${live.find((one) => one.id === id)} />`
      }
    </div>`;
}

/**
 * Offers the lists of the people whom a search finds.
 * @param {{ text: string, chosen?: Doc, choose: (person?: Doc) => void }} properties
 */
function People({ text, chosen, choose }) {
  const path = `people?text=${encodeURIComponent(text)}&page_size=${PEOPLE_SHOWN}`;
  /** @type {Doc[]} */
  const found = useData(isAdmin() && text && below(path)) ?? [];
  const button = (/** @type {Doc} */ person) => {
    const isChosen = person.id === chosen?.id;
    return html`
      <button key=${person.id} aria-pressed=${isChosen}
        onClick=${() => choose(isChosen ? undefined : person)}>
        ${t`Only ${titleOf(person)}`}
      </button>`;
  };
  return found.length > 0 && html`<div class="filter">${found.map(button)}</div>`;
}

/** Exports the calls that the list has. @param {{ query: string }} properties */
function Download({ query }) {
  const { run, isBusy, refusal } = useAction();
  return html`
    <button onClick=${() => run(() => download(`calls?accept=csv&${query}`, "calls.csv"))}>
      ${isBusy ? t`Loading…` : t`Export CSV`}
    </button>
    <${Refused} refusal=${refusal} />`;
}

/** @param {{ calls: Call[], chosen?: string }} properties */
function Live({ calls, chosen }) {
  const now = useNow();
  return html`
    <ul class="rows live" aria-label=${t`Now`}>
      ${calls.toReversed().map((call) => {
        const [{ verb, tone, other, since }, [caller]] = [stateOf(call), call.legs];
        return html`
          <li key=${call.id} class="tone-${tone}">
            <a href="/calls/${call.id}" aria-current=${call.id === chosen}>
              <span class="dot" />
              <span class="who">
                <strong>${partyOf(caller)} </strong><span class="verb">${verb}</span>
                <strong> ${other}</strong>
              </span>
              <time>${span(now - since)}</time>
            </a>
          </li>`;
      })}
    </ul>`;
}

/**
 * The rows of a list's latest page, and of the earlier pages that the footer's button has loaded.
 * @param {string} path @param {{ data: any[], next_start_key?: string }} [latest]
 */
function usePages(path, latest = { data: [] }) {
  // With the first page as it was: new rows push others off it.
  const [[pages, setPages], more] = [useState([]), useAction()];
  const next = (pages.at(-1) ?? latest).next_start_key;
  const readOn = async () => {
    const page = await exchange("GET", below(`${path}&start_key=${encodeURIComponent(next)}`));
    setPages([latest, ...pages, page]);
  };
  /** @type {Map<string, any>} */
  const rows = new Map([latest, ...pages].flatMap(({ data }) => data.map((one) => [one.id, one])));
  const footer = html`
    <${Refused} refusal=${more.refusal} />
    ${next && html`<button onClick=${() => more.run(readOn)}>${t`Show earlier ones`}</button>`}`;
  return { rows: [...rows.values()], hasMore: Boolean(next), footer };
}

/** @param {{ query: string, isFiltered: boolean, chosen?: string }} properties */
function Past({ query, isFiltered, chosen }) {
  const { answer: latest, refusal } = usePastCalls(query);
  const { rows, hasMore, footer } = usePages(`calls?${query}`, latest);
  if (!latest) return html`<${Waiting} refusal=${refusal} />`;
  const startOf = (/** @type {Call} */ call) => call.legs[0].started_at_ms;
  const sorted = rows.toSorted((one, other) => startOf(other) - startOf(one));
  const nothing = isFiltered ? t`No matching calls.` : t`Calls appear here when they end.`;
  return html`
    ${latest.unanswered && html`<${Gaps} />`}
    ${rows.length > 0 && html`<${Totals} key=${sorted[0].id} query=${query} />`}
    ${[...Map.groupBy(sorted, (call) => day(startOf(call)))].map(
      ([name, some]) => html`
      <section key=${name} class="day">
        <h2>${name}</h2>
        <ul class="rows past">
          ${some.map(
            (call) => html`
            <${PastCall} key=${call.id} call=${call} isChosen=${call.id === chosen} />`,
          )}
        </ul>
      </section>`,
    )}
    ${!rows.length && !hasMore && html`<p class="empty">${nothing}</p>`}
    ${footer}`;
}

/** Of all calls that the filter finds. @param {{ query: string }} properties */
function Totals({ query }) {
  const totals = useData(below(`calls/totals?${query}`), 60);
  if (!totals) return undefined;
  const counts = [
    [t`Calls`, totals.calls],
    [t`Answered`, totals.answered],
    [t`Answered by a colleague`, totals.answered_elsewhere],
    [t`Missed`, totals.missed],
    [t`Not answered`, totals.not_answered],
    [t`Callbacks`, totals.callback],
    [t`Blocked`, totals.blocked],
  ].filter(([, count]) => count > 0);
  const figures = counts.map(([name, count]) => [name, count.toLocaleString(locale)]);
  if (totals.talk_ms > 0) figures.push([t`Talk time`, span(totals.talk_ms)]);
  return html`
    <dl class="totals" aria-label=${t`Totals`}>
      ${figures.map(([name, figure]) => html`<div><dt>${name}</dt><dd>${figure}</dd></div>`)}
    </dl>
    ${!totals.is_complete && html`<p class="hint">${t`Some calls are not counted.`}</p>`}`;
}

/** An icon and a text. @param {Call} call */
function resultOf({ result, outcome, talk_ms, legs, missed_by }) {
  const [caller] = legs;
  if (legs.some((leg) => leg.ack_timeout)) return ["missed", t`dropped: no ACK`];
  if (legs.some((leg) => leg.sound === "no_audio")) return ["missed", t`no audio`];
  if (outcome === "voicemail") return ["voicemail", t`left a message`];
  if (result === "answered" && missed_by?.length) return ["missed", t`Transfer not answered`];
  const cause = { busy: t`Busy`, no_answer: t`No answer` }[caller.disposition];
  return {
    answered: ["call", span(talk_ms || caller.ended_at_ms - caller.started_at_ms)],
    answered_elsewhere: ["people", t`Answered by a colleague`],
    missed: ["missed", t`Missed`],
    not_answered: ["missed", cause ?? (outcome === "abandoned" ? t`Abandoned` : t`Failed`)],
    callback: ["queue", t`Asked for a callback`],
    blocked: ["shield", t`Blocked`],
  }[result];
}

/** @param {{ call: Call, isChosen: boolean }} properties */
function PastCall({ call, isChosen }) {
  const [caller] = call.legs;
  const [icon, result] = resultOf(call);
  return html`
    <li class=${icon}>
      <a href="/calls/${call.id}" aria-current=${isChosen}>
        <${Icon} name=${icon} size="16" />
        <span class="who"><strong>${partyOf(caller)}</strong> → ${calledOf(call)}</span>
        <span class="result">${result}</span><time>${clock(caller.started_at_ms)}</time>
      </a>
    </li>`;
}

/** @param {{ text: string, period: string }} properties */
function Recordings({ text, period }) {
  const path = `recordings?text=${encodeURIComponent(text)}${period}`;
  const { answer: latest, refusal } = useAnswer(below(path));
  const { rows, hasMore, footer } = usePages(path, latest);
  if (!latest) return html`<${Waiting} refusal=${refusal} />`;
  if (!rows.length && !hasMore) return html`<p class="empty">${t`No recordings.`}</p>`;
  return html`
    <ul class="rows">
      ${rows.map(soundOfRecording).map((one) => html`<${Player} key=${one.id} ...${one} />`)}
    </ul>
    ${footer}`;
}

/** @param {{ text: string }} properties */
function Messages({ text }) {
  const [sounds, [count, setCount]] = [useMessages(), useState(SOUNDS_SHOWN)];
  if (!sounds) return html`<${Waiting} />`;
  const fits = filterFor(text);
  const found = sounds.filter((one) => fits(`${one.who}, ${one.number}, ${one.where}`));
  if (!found.length) return html`<p class="empty">${t`No messages.`}</p>`;
  return html`
    <ul class="rows">
      ${found.slice(0, count).map((one) => html`<${Player} key=${one.id} ...${one} />`)}
    </ul>
    ${
      found.length > count &&
      html`
      <button onClick=${() => setCount(count + SOUNDS_SHOWN)}>${t`Show earlier ones`}</button>`
    }`;
}
