// The reader's own phone in this browser. It stays on from page to page, and after a reload.
import { ask } from "./api.js";
import { announce } from "./changes.js";
import { session } from "./session.js";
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

/** `call` stays after it has ended, until the next one. */
export const softphone = {
  isOn: false,
  isReady: false,
  problem: "",
  /** @type {Call | undefined} */
  call: undefined,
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
const isBusy = () => Boolean(softphone.call && softphone.call.state !== "ended");
const storageKey = () => `softphone ${session.owner_id}`;

/** The ID of a user's phone in the browser. @param {string} user */
export const softphoneOf = (user) => `browser-${user}`;

/** Whether a device is such a phone. @param {string} id */
export const isSoftphone = (id) => id.startsWith(softphoneOf(""));

/** @param {string} number */
export function dial(number) {
  const keys = number.replace(/[^\d+*#]/g, "");
  if (keys && softphone.isReady && !isBusy()) set({ call: new Call(connection, keys, announce) });
}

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
  softphone.call?.hangUp();
  unregister();
  set({ isOn: false, problem: "", call: undefined });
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
  if (!opened) throw new Error(t`No switch answers, or the browser refuses its certificate.`);
  if (!isWanted()) return opened.close();
  [connection, registration] = [opened, opened.dialog()];
  opened.onCall = (invite) =>
    isBusy()
      ? opened.send(invite.response("486 Busy Here"))
      : set({ call: new Call(opened, invite, announce) });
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
  if (status !== 200) throw new Error(t`The switch refuses this phone (${status}).`);
}

addEventListener("pagehide", leave);
addEventListener("pageshow", ({ persisted }) => persisted && resume());
// Leaving the page would end the call.
addEventListener("beforeunload", (event) => isBusy() && event.preventDefault());
