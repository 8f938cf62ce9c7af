// Is everything well, and what needs attention?
import { calledOf, notCalledBack, partyOf, stateOf } from "../calls.js";
import { useNow } from "../changes.js";
import { useDocuments } from "../documents.js";
import { conditionOf, findingsOf, outages, withEmergency } from "../findings.js";
import { useHasCluster, wantsAllPages } from "../in-use.js";
import { useLiveCalls, useMachines, usePastCalls, usePeople, usePhoneStates } from "../lists.js";
import { Chart } from "../parts/chart.js";
import { Checklist } from "../parts/checklist.js";
import { summaryOf, useFailover } from "../parts/failover.js";
import { FindingRow } from "../parts/finding.js";
import { Icon } from "../parts/icon.js";
import { Waiting } from "../parts/layers.js";
import { Overrides } from "../parts/overrides.js";
import { useInUse } from "../parts/used-by.js";
import { account, below, isOperator } from "../session.js";
import { useAnswer, useData } from "../store.js";
import { clock, isToday, span } from "../times.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** How many calls a card lists. */
const ROWS = 5;

export function Home() {
  const { data: stored, refusal } = useAnswer(isOperator() ? "/v2/notices" : below("notices"), 10);
  const [people, states, { members, switches }] = [usePeople(), usePhoneStates(), useMachines()];
  const numbers = useData(below("phone_numbers?paginate=false"))?.numbers ?? {};
  const mailboxes = useDocuments("vmboxes") ?? [];
  const unrecorded = useUnrecorded();
  const showsMachines = useHasCluster() || wantsAllPages();
  const failover = useFailover(60);
  const reserve = showsMachines && summaryOf(failover);
  const emergency = useAnswer(below("emergency"), 30);
  if (!stored) return html`<${Waiting} refusal=${refusal} />`;
  // In a large office, these take longest.
  const isChecked = people && states && (emergency.data || emergency.refusal);
  const notices = emergency.data
    ? withEmergency(stored, emergency.data.problems, account.id)
    : stored;
  const found = findingsOf({ notices, people, states, numbers, switches, unrecorded, mailboxes });
  if (emergency.refusal && !emergency.data) {
    const [title, effect] = [t`Emergency calls could not be checked`, emergency.refusal.message];
    found.push({ key: "emergency", tone: "warn", title, effect });
  }
  if (!found.length) found.push(...outages(members, switches));
  const worst = ["bad", "warn"].find((tone) => found.some((one) => one.tone === tone));
  const [tone, icon, verdict] = found.length
    ? [worst, "warning", t`${found.length} things need attention`]
    : isChecked
      ? ["good", "check", t`All is well`]
      : ["", "clock", t`Checking…`];
  return html`
    <div class="page">
      <header class="head tone-${tone}">
        <span class="mark"><${Icon} name=${icon} size="22" /></span>
        <div>
          <h1>${verdict}</h1>
          <p>${reserve && html`<a href="/machines">${reserve}</a>`}</p>
        </div>
      </header>
      <${Overrides} />
      ${
        found.length > 0 &&
        html`
        <ul class="notices">
          ${found.map((one) => html`<${FindingRow} key=${one.key} ...${one} />`)}
        </ul>`
      }
      ${
        isChecked &&
        html`<${Checklist} people=${people} states=${[...states.values()]}
        hasEmergencyRoute=${emergency.data?.problems.length === 0} />`
      }
      <div class="columns"><${Now} states=${states && [...states.values()]} /><${Missed} /></div>
      <${Today} />
      ${
        showsMachines &&
        members &&
        switches &&
        html`<${Machines} members=${members} switches=${switches} />`
      }
    </div>`;
}

/** The greetings without audio that callers would hear. One that replaces a prompt is in use. */
function useUnrecorded() {
  const silent = (useDocuments("media") ?? []).filter(
    ({ sound, path, media_source }) => !sound && !path && media_source !== "tts",
  );
  const used = useInUse("media", silent);
  return silent.filter(({ id, prompt_id }) => prompt_id || used.includes(id));
}

/** @param {{ call: Call, tone?: string, time: string }} properties */
const CallLink = ({ call, tone, time }) => html`
  <li class="tone-${tone}">
    <a href="/calls/${call.id}">
      <span class="dot" /><span class="who">${partyOf(call.legs[0])} → ${calledOf(call)}</span>
      <time>${time}</time>
    </a>
  </li>`;

/** @param {{ states?: PhoneState[] }} properties */
function Now({ states }) {
  const [now, { calls = [] }] = [useNow(), useLiveCalls()];
  const connected = states?.filter(({ registered }) => registered).length;
  return html`
    <section class="card">
      <header><h2>${t`Now`}</h2><a href="/calls">${t`All calls`}</a></header>
      <div class="figures">
        <div>
          <b>${calls.length}</b>${calls.length === 1 ? t`call in progress` : t`calls in progress`}
        </div>
        ${
          states &&
          html`<div>
          <b>${connected}<i>/${states.length}</i></b>${t`phones connected`}</div>`
        }
      </div>
      <ul class="mini">
        ${calls.slice(0, ROWS).map((call) => {
          const { tone, since } = stateOf(call);
          const time = span(now - since);
          return html`<${CallLink} key=${call.id} call=${call} tone=${tone} time=${time} />`;
        })}
      </ul>
    </section>`;
}

function Today() {
  const today = useData(below("calls/today"), 60);
  if (!today) return undefined;
  const series = [
    [t`Answered`, "good"],
    [t`Unanswered`, "bad"],
  ];
  const columns = today.answered.map((count, hour) => ({
    name: String(hour),
    values: [count, today.unanswered[hour]],
  }));
  const [answered, unanswered] = [today.answered, today.unanswered].map((counts) =>
    counts.reduce((sum, count) => sum + count),
  );
  const label = t`${answered} answered, ${unanswered} unanswered`;
  return html`
    <section class="card">
      <header><h2>${t`Calls today`}</h2><small>${label}</small></header>
      ${!today.is_complete && html`<p class="hint">${t`Some calls are not counted.`}</p>`}
      ${
        answered + unanswered > 0 &&
        html`<${Chart} label=${label} series=${series}
        columns=${columns} />`
      }
    </section>`;
}

function Missed() {
  const { data: latest, refusal } = usePastCalls("page_size=100");
  /** @type {Call[]} */
  const today = (latest ?? []).filter((/** @type {Call} */ call) =>
    isToday(call.legs[0].started_at_ms),
  );
  const waiting = notCalledBack([...(useLiveCalls().calls ?? []), ...today]);
  return html`
    <section class="card">
      <header><h2>${t`Missed today, and not called back`}</h2></header>
      <ul class="mini">
        ${waiting.slice(0, ROWS).map(
          (call) => html`
          <${CallLink} key=${call.id} call=${call} tone="bad"
            time=${clock(call.legs[0].started_at_ms)} />`,
        )}
        ${!latest && html`<li class="none"><${Waiting} refusal=${refusal} /></li>`}
        ${latest && !waiting.length && html`<li class="none">${t`No missed calls.`}</li>`}
        ${
          waiting.length > ROWS &&
          html`
          <li class="none">${t`and ${waiting.length - ROWS} more`}</li>`
        }
      </ul>
    </section>`;
}

/** @param {{ members: Member[], switches: Switch[] }} properties */
function Machines({ members, switches }) {
  const states = { alive: t`online`, draining: t`draining`, down: t`does not answer` };
  const row = (
    /** @type {string} */ name,
    /** @type {boolean} */ isWell,
    /** @type {string} */ text,
  ) =>
    html`<li key=${name} class="tone-${isWell ? "good" : "bad"}">
      <span class="dot" /><strong>${name}</strong><small>${text}</small>
    </li>`;
  const ofSwitch = (/** @type {Switch} */ one) => row(one.name, ...conditionOf(one, members));
  return html`
    <section class="card">
      <header><h2>${t`Machines`}</h2></header>
      <div class="columns machines">
        <ul>${members.map((one) => row(one.name, one.state !== "down", states[one.state]))}</ul>
        <ul>${switches.map(ofSwitch)}</ul>
      </div>
    </section>`;
}
