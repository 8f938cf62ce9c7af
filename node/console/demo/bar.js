// The bar above every page of `fipple demo`: what is emulated, the visitor's call, and the nodes.
import { go } from "../address.js";
import { ask } from "../api.js";
import { answeredLegs, partyOf } from "../calls.js";
import { useChanges } from "../changes.js";
import { useLiveCalls, useMachines } from "../lists.js";
import { Refused, useAction } from "../parts/form.js";
import { Icon } from "../parts/icon.js";
import { account, isOperator, logIn, session } from "../session.js";
import { useData } from "../store.js";
import { html, useEffect, useMemo, useRef } from "../ui.js";
import { t } from "../words.js";

/**
 * @typedef {"dialing" | "prompt" | "ringing" | "waiting" | "talking" | "recording" | "ended"} State
 * @typedef {{ id: string, state: State }} DemoCall
 * @typedef {{ name: string, state: "running" | "killed" | "restarting" }} DemoNode
 * @typedef {(method: string, path: string) => void} Send
 */

/** How often the bar reads the state of the call and the nodes, in seconds. */
const POLL_S = 1;

const DIGITS = "1234567890*#".split("");

/** The bar, and the console below it. @param {{ children: View }} properties @returns {View} */
export function Demo({ children }) {
  useChanges();
  const { run, refusal } = useAction();
  const password = /^#demo=(.+)/.exec(location.hash)?.[1];
  useEffect(() => {
    if (password) run(() => enter(password));
  }, [password]);
  const isLoggedOut = session && !session.role && !password;
  return html`
    <div class="demo">
      <aside class="demo-bar" aria-label=${t`Demo`}>
        <p>
          <strong>${t`Demo`}</strong>
          ${" "}${t`Real fipple nodes handle these calls. The switch is emulated and has no audio.`}
          ${isLoggedOut && ` ${t`To log in, open the link in the demo's terminal.`}`}
        </p>
        ${isLoggedOut && html`<${Refused} refusal=${refusal} />`}
        ${isOperator() && account && html`<${Controls} />`}
      </aside>
      <div class="demo-console">${password ? html`<div class="waiting" />` : children}</div>
    </div>`;
}

/** Logs in with the password in the demo's link. @param {string} password */
async function enter(password) {
  try {
    await logIn({ name: "demo", password });
  } finally {
    go(location.pathname, { replace: true });
  }
}

/** @returns {View} */
function Controls() {
  /** @type {{ nodes: DemoNode[], call: DemoCall | null } | undefined} */
  const status = useData("/demo/status", POLL_S);
  const call = status?.call;
  const isUp = Boolean(call && call.state !== "ended");
  const [owner, formerOwner] = useOwners(isUp ? call?.id : undefined);
  const [send, refusal] = useSend();
  if (!status) return undefined;
  const isLast = status.nodes.filter(({ state }) => state === "running").length === 1;
  const takeover = formerOwner && t`${owner} took over from ${formerOwner}. Your call is still up.`;
  return html`
    <div class="demo-controls">
      <div class="demo-call">
        ${
          isUp
            ? html`<${InCall} call=${call} send=${send} />`
            : html`<${Idle} last=${call} send=${send} />`
        }
        <p class="takeover" role="status">${takeover}</p>
      </div>
      <ul aria-label=${t`Nodes`}>
        ${status.nodes.map(
          (node) => html`
          <${NodeCard} key=${node.name} ...${node} ownsCall=${node.name === owner}
            isLast=${isLast} send=${send} />`,
        )}
      </ul>
    </div>
    <${Refused} refusal=${refusal} />`;
}

/**
 * Sends requests one after another, so that quick digits keep their order.
 * @returns {[Send, Error | undefined]}
 */
function useSend() {
  const [{ run, refusal }, last] = [useAction(), useRef(Promise.resolve())];
  /** @type {Send} */
  const send = (method, path) => {
    const request = () => ask(method, `/demo/${path}`);
    last.current = last.current.then(() => run(request));
  };
  return [send, refusal];
}

/**
 * The nodes that have controlled a call according to the cluster: now, and before that.
 * @param {string | undefined} id @returns {string[]}
 */
function useOwners(id) {
  /** @type {{ owner?: string } | undefined} */
  const channel = useData(id && `/v2/channels/${id}`, POLL_S);
  const name = useMachines().members?.find((member) => member.id === channel?.owner)?.name;
  /** @type {string[]} */
  const owners = useMemo(() => [], [id]);
  if (name && name !== owners[0]) owners.unshift(name);
  return owners;
}

/** @param {{ last: DemoCall | null, send: Send }} properties @returns {View} */
const Idle = ({ last, send }) => html`
  <div class="buttons">
    <button class="main" onClick=${() => send("POST", "call")}>
      <${Icon} name="call" size="16" />${t`Call as a customer`}
    </button>
    ${last && html`<a class="link" href="/calls/${last.id}">${t`Timeline of your last call`}</a>`}
  </div>
  <small>${t`Call the main number, then kill the node that controls your call.`}</small>`;

/** @param {{ call: DemoCall, send: Send }} properties @returns {View} */
function InCall({ call, send }) {
  const live = useLiveCalls().calls?.find(({ id }) => id === call.id);
  const party = live && answeredLegs(live)[0];
  /** @type {Partial<Record<State, string>>} */
  const texts = {
    dialing: t`Calling the main number…`,
    prompt: t`Connected. In the IVR, 1 is Sales and 2 is Support.`,
    ringing: t`Ringing…`,
    waiting: t`Waiting in the queue…`,
    talking: party ? t`Talking to ${partyOf(party)}` : t`Connected`,
    recording: t`Leaving a voicemail…`,
  };
  const press = (/** @type {string} */ digit) =>
    send("POST", `call/dtmf/${encodeURIComponent(digit)}`);
  return html`
    <div class="buttons tone-good">
      <span class="dot" /><strong class="who" role="status">${texts[call.state]}</strong>
      <button class="danger" onClick=${() => send("DELETE", "call")}>
        <${Icon} name="hangup" size="16" />${t`Hang up`}
      </button>
    </div>
    <div class="digits" role="group" aria-label=${t`Keypad`}>
      ${DIGITS.map((digit) => html`<button onClick=${() => press(digit)}>${digit}</button>`)}
    </div>`;
}

/**
 * @param {DemoNode & { ownsCall: boolean, isLast: boolean, send: Send }} properties
 * @returns {View}
 */
function NodeCard({ name, state, ownsCall, isLast, send }) {
  const isRunning = state === "running";
  const [tone, text] = {
    running: ["good", name === session?.node ? t`serves this page` : t`running`],
    killed: ["bad", t`killed`],
    restarting: ["warn", t`restarting`],
  }[state];
  const isSpared = isRunning && isLast;
  return html`
    <li class="card tone-${tone}">
      <span class="connection"><span class="dot" /><strong id="demo-${name}">${name}</strong></span>
      <small>${text}${isRunning && ownsCall && html`<b>${t`controls your call`}</b>`}</small>
      <button aria-describedby="demo-${name}" disabled=${isSpared || state === "restarting"}
        title=${isSpared ? t`The console needs one running node.` : undefined}
        onClick=${() => send("POST", `nodes/${name}/${isRunning ? "kill" : "restart"}`)}>
        ${isRunning ? t`Kill this node` : t`Restart`}
      </button>
    </li>`;
}
