// What the failure of each machine would do.
import { isDemo } from "../demo/mode.js";
import { isOperator } from "../session.js";
import { useAnswer } from "../store.js";
import { html } from "../ui.js";
import { list, t, told } from "../words.js";
import { WithCommands } from "./copy.js";

/** How many machines the summary names. */
const NAMED_MAX = 3;

const TONES = { ok: "good", limited: "plain", unknown: "warn", fails: "bad" };

const topics = () => ({
  node: t`Only its node stops`,
  calls: t`Calls`,
  phones: t`Phones`,
  trunks: t`Trunks`,
  emergency: t`Emergency calls`,
  credit: t`Credit`,
  data: t`Data`,
  branches: t`Branches`,
});

const verdicts = () => ({ ok: t`OK`, limited: t`Limited`, unknown: t`Unknown`, fails: t`At risk` });

/**
 * Each request asks all switches. An outdated answer is not shown. The demo has only one machine.
 * @param {number} everySeconds @returns {Machine[] | undefined}
 */
export function useFailover(everySeconds) {
  const { data, refusal } = useAnswer(
    !isDemo && isOperator() && "/v2/cluster/failover",
    everySeconds,
  );
  return refusal ? undefined : data;
}

/** The worst verdict, in one sentence. @param {Machine[] | undefined} machines */
export function summaryOf(machines) {
  if (isDemo) return t`The demo's nodes share this computer. Each can take over the others' calls.`;
  if (!machines) return "";
  const named = (/** @type {(machine: Machine) => boolean} */ isChosen) => {
    const names = machines.filter(isChosen).map(({ name }) => name);
    const [first, more] = [names.slice(0, NAMED_MAX), names.length - NAMED_MAX];
    return more > 0 ? `${first.join(", ")} ${t`and ${more} more`}` : list(first);
  };
  const down = named(({ is_down }) => is_down);
  const [fails, unknown] = ["fails", "unknown"].map((it) => named(({ verdict }) => verdict === it));
  if (down) return t`Down or cut off: ${down}.`;
  if (fails) return t`Single point of failure: ${fails}.`;
  if (unknown) return t`Failover is not confirmed for ${unknown}.`;
  const calls = machines.flatMap(({ answers }) => answers).filter(({ topic }) => topic === "calls");
  if (calls.every(({ verdict }) => verdict === "ok"))
    return t`Any one machine can fail, and answered calls continue.`;
  return t`Any one machine can fail. Calls in progress on its switch end.`;
}

/** @param {{ machines: Machine[] }} properties */
export const Failover = ({ machines }) => html`
  <section class="card failover">
    <header><h2>${t`What if this machine fails?`}</h2></header>
    ${machines.map(
      (one, place) => html`<${Outage} key=${one.name} machine=${one} isOpen=${place === 0} />`,
    )}
  </section>`;

/** @param {{ machine: Machine, isOpen: boolean }} properties */
function Outage({ machine: { name, verdict, is_down, answers }, isOpen }) {
  const worst = answers.filter((one) => one.verdict === verdict && verdict !== "ok");
  const about = [...new Set(worst.map(({ topic }) => topics()[topic]))].join(", ");
  return html`
    <details open=${isOpen}>
      <summary class="tone-${TONES[verdict]}">
        <strong>${is_down ? t`${name} (down)` : name}</strong>
        <b>${verdicts()[verdict]}</b><small>${about}</small>
      </summary>
      <ul>${answers.map(row)}</ul>
    </details>`;
}

/** @param {Machine["answers"][number]} answer */
const row = ({ topic, verdict, text, affected, remedy }) => html`
  <li class="tone-${TONES[verdict]}">
    <span>${topics()[topic]}</span><b>${verdicts()[verdict]}</b>
    <div>
      <p>${told(text)}</p>
      ${affected && html`<small>${told(affected)}</small>`}
      ${remedy && html`<p class="remedy"><${WithCommands} text=${told(remedy)} /></p>`}
    </div>
  </li>`;
