// The reader's own phone in this browser. It stays on from page to page, and after a reload.
import { ask } from "./api.js";
import { announce } from "./changes.js";
import { session } from "./session.js";
import { devices } from "./sip/audio.js";
import { Call } from "./sip/call.js";
import { Connection } from "./sip/connection.js";
import { t } from "./words.js";

/** A closed tab that could not log out rings for this long, in seconds. */
const REGISTERS_S = 120;

/** The pause between two registrations. A hidden tab runs its timers only once a minute. */
const REGISTERS_EVERY_MS = 30_000;

/** The pause after a failure, and the age at which a login is renewed. */
const RETRY_MS = 3000;
const RENEWS_MS = 3_600_000;

/** One to talk, one on hold, and one that waits. Further callers hear that the line is busy. */
const CALLS_MAX = 3;

export const softphone = {
  isOn: false,
  isReady: false,
  /** Why it is not ready. */
  problem: "",
  /** What has gone wrong with the latest call, or the latest thing done to one. */
  trouble: "",
  /** The oldest first. @type {Call[]} */
  calls: [],
};

/** @type {Connection | undefined} */
let connection;
/** @type {Dialog | undefined} */
let registration;
/** Counts how often it was switched, so that the loop of an earlier time ends. */
let turn = 0;

/** @param {Partial<typeof softphone>} change */
const set = (change) => {
  Object.assign(softphone, change);
  announce();
};

const pause = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));
const isBusy = () => softphone.calls.length > 0;
const storageKey = () => `softphone ${session.owner_id}`;

/** The ID of a user's phone in the browser. @param {string} user */
export const softphoneOf = (user) => `browser-${user}`;

/** Whether a device is such a phone. @param {string} id */
export const isSoftphone = (id) => id.startsWith(softphoneOf(""));

/** @param {number | string} failure */
const aboutFailure = (failure) =>
  ({
    microphone: t`Allow this page to use the microphone.`,
    402: t`There is no credit for this call.`,
    403: t`You may not call this number.`,
    404: t`This number does not exist.`,
    408: t`The connection to the phone system was lost.`,
    480: t`Nobody has answered.`,
    486: t`The number is busy.`,
  })[failure] ?? t`The call has failed (${failure}).`;

/** @param {Connection} line @param {string | import("./sip/message.js").Message} party */
function begin(line, party) {
  const changed = () => {
    const calls = softphone.calls.filter(({ state }) => state !== "ended");
    set({ calls, ...(call.failure && { trouble: aboutFailure(call.failure) }) });
  };
  const call = new Call(line, party, changed, { showsParty: true, isWaiting: isBusy() });
  set({ calls: [...softphone.calls, call], trouble: "" });
}

/** @param {string} number */
const digitsOf = (number) => number.replace(/\(0\)|[^\d+*#]/g, "");

/** Makes way for one call. Resolves to whether all others are on hold. @param {Call} [next] */
async function holdOthers(next) {
  const others = softphone.calls.filter((call) => call !== next);
  others.filter(({ state }) => state === "calling").forEach((call) => call.hangUp());
  const areHeld = (await Promise.all(others.map((call) => call.hold(true)))).every(Boolean);
  set({ trouble: areHeld ? "" : t`The call could not be put on hold.` });
  return areHeld;
}

/** @param {string} number */
export async function dial(number) {
  if (!digitsOf(number) || !softphone.isReady) return;
  if (softphone.calls.length >= CALLS_MAX) return set({ trouble: t`End a call first.` });
  if ((await holdOthers()) && connection) begin(connection, digitsOf(number));
}

/** @param {Call} call */
export const answer = async (call) => (await holdOthers(call)) && call.answer();

/** @param {Call} call */
export async function toggleHold(call) {
  if (call.isHeld && !(await holdOthers(call))) return;
  set({ trouble: (await call.hold(!call.isHeld)) ? "" : t`The phone system has refused this.` });
}

/** The call that a transfer applies to: the one being talked on, or else the latest on hold. */
export function currentCall() {
  const up = softphone.calls.filter(({ state }) => state === "talking");
  return up.find(({ isHeld }) => !isHeld) ?? up.at(-1);
}

/** @param {Call} call @param {string | Call} target A number, or the call that has announced it. */
export async function transfer(call, target) {
  const status = await call.transfer(typeof target === "string" ? digitsOf(target) : target);
  set({ trouble: status < 300 ? "" : t`The transfer has failed (${status}).` });
}

/** Also for the calls that are up. @param {keyof typeof devices} kind @param {string} id */
export function chooseDevice(kind, id) {
  devices[kind] = id;
  localStorage.setItem(`softphone ${kind}`, id);
  softphone.calls
    .filter(({ state }) => state !== "ringing")
    .forEach((call) => call.audio.useDevices());
}

for (const kind of Object.keys(devices))
  devices[kind] = localStorage.getItem(`softphone ${kind}`) ?? "";

/** Switches it on if it was on when the page was left. */
export const resume = () => localStorage.getItem(storageKey()) && switchOn();

export function switchOn() {
  localStorage.setItem(storageKey(), "on");
  if (!softphone.isOn) keepRegistered(++turn);
}

export function switchOff() {
  localStorage.removeItem(storageKey());
  leave();
}

function unregister() {
  const left = connection;
  left?.ask(registration, { method: "REGISTER", headers: ["Expires: 0"] }).then(() => left.close());
  connection = undefined;
  set({ isReady: false });
}

function leave() {
  turn++;
  softphone.calls.forEach((call) => call.hangUp());
  unregister();
  set({ isOn: false, problem: "", trouble: "" });
}

/** @param {number} own */
async function keepRegistered(own) {
  set({ isOn: true });
  let [login, loggedInAt] = [undefined, 0];
  const isWanted = () => turn === own;
  while (isWanted()) {
    try {
      if (login?.lacks_primary || Date.now() > loggedInAt + RENEWS_MS) {
        const path = `/v2/accounts/${session.account_id}/users/${session.owner_id}/browser_phone`;
        // The old one lasts for hours, and the phone works on while the node is down.
        login = await ask("POST", path, {}).catch((refusal) => {
          if (!login || refusal.status) throw refusal;
          return login;
        });
        loggedInAt = Date.now();
      }
      if (!connection && !(await connect(login, isWanted))) continue;
      await register(login);
      if (isWanted()) set({ isReady: true, problem: "" });
      await Promise.race([pause(REGISTERS_EVERY_MS), connection?.closed]);
      if ((await connection?.canFailBack()) && isWanted() && !isBusy()) unregister();
    } catch (error) {
      loggedInAt = 0;
      if (isWanted()) set({ isReady: false, problem: error.message });
      await pause(RETRY_MS);
    }
  }
}

/** @param {BrowserLogin} login @param {() => boolean} isWanted */
async function connect(login, isWanted) {
  const opened = await Connection.open(login);
  if (!opened)
    throw new Error(t`The phone system does not answer, or the browser refuses its certificate.`);
  if (!isWanted()) return opened.close();
  [connection, registration] = [opened, opened.dialog()];
  opened.onCall = (invite) =>
    softphone.calls.length < CALLS_MAX
      ? begin(opened, invite)
      : opened.send(invite.response("486 Busy Here"));
  opened.closed.then(() => {
    if (connection !== opened) return;
    connection = undefined;
    set({ isReady: false });
  });
  return true;
}

/** @param {BrowserLogin} login */
async function register(login) {
  const own = connection;
  if (own.login.username !== login.username) {
    own.login = login;
    const { from, to } = own.dialog();
    Object.assign(registration, { from, to });
  }
  own.login = login;
  const headers = [`Expires: ${REGISTERS_S}`];
  const { status } = await own.ask(registration, { method: "REGISTER", headers });
  if (status === 408) own.close();
  if (status !== 200) throw new Error(t`The phone system refuses this phone (${status}).`);
}

addEventListener("pagehide", leave);
addEventListener("pageshow", ({ persisted }) => persisted && resume());
// Leaving the page would end the call.
addEventListener("beforeunload", (event) => isBusy() && event.preventDefault());
