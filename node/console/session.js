// Who has logged in, and which account the pages show.
import { afterWrites, ask, silentSince } from "./api.js";
import { announce } from "./changes.js";
import { withoutJargon } from "./jargon.js";
import { showNumbersIn } from "./phone-numbers.js";
import { refresh } from "./store.js";
import { showTimesIn } from "./times.js";
import { rewordWith } from "./words.js";

/** How often the page asks for its session, in milliseconds. This also renews it. */
const HEARTBEAT_MS = 3000;

/** Undefined until the node has answered. @type {Session | undefined} */
export let session;
/** Undefined in a cluster without accounts. @type {Account | undefined} */
export let account;
/** The accounts to choose from. @type {Account[]} */
export let accounts = [];

/** Whether the page has started again because somebody changed the reader's role. */
export const hasNewRole = Boolean(sessionStorage.getItem("new role"));
sessionStorage.removeItem("new role");

export const isOperator = () => session?.role === "operator";
export const isAdmin = () => isOperator() || session?.role === "admin";

rewordWith((text, message) => (isAdmin() ? undefined : withoutJargon(text, message)));

/** Admins have every role. @param {Role} role */
export const hasRole = (role) => isAdmin() || session?.user_role === role;

/** Whether the reader sets the account's limits and credit. Only the accounts above it can. */
export const isAbove = () => isOperator() || (isAdmin() && session.account_id !== account.id);

/** A path below the account. @param {string} rest */
export const below = (rest) => `/v2/accounts/${account?.id}/${rest}`;

/** Shows an account, or reads it again. @param {string} [id] @param {Session} [own] */
export async function openAccount(id, own = session) {
  const mayList = own.role !== "user";
  const all = mayList ? await ask("GET", "/v2/accounts?paginate=false") : [{ id: own.account_id }];
  const wanted = [id, localStorage.getItem("account"), own.account_id, all[0]?.id];
  const chosen = wanted.find((one) => all.some((/** @type {Account} */ it) => it.id === one));
  // An older node has no formats.
  if (chosen)
    await ask("GET", `/v2/accounts/${chosen}/number_formats`).then(showNumbersIn, () => {});
  account = chosen && (await ask("GET", `/v2/accounts/${chosen}`));
  accounts = all;
  if (id) localStorage.setItem("account", id);
  showTimesIn(account?.timezone);
  announce();
}

/** The paths whose writes can change the list of accounts, or how one shows numbers and times. */
const CHANGES_ACCOUNTS = /^\/v2\/accounts(\/[^/?]+(\/customers)?)?(\?|$)/;

afterWrites(async (path) => {
  const id = account?.id;
  if (!id) return;
  const latest = await ask("GET", `/v2/accounts/${id}`);
  // Somebody may have opened another account meanwhile.
  if (id !== account?.id) return;
  if (CHANGES_ACCOUNTS.test(path)) return openAccount(id);
  account = latest;
  announce();
});

/** @param {Session} next */
async function adopt(next) {
  const isSame = ["role", "user_role", "name", "account_id"].every(
    (field) => next[field] === session?.[field],
  );
  // A new page holds nothing of what somebody else was allowed to see.
  if (session?.role && !isSame) {
    if (next.role && next.name === session.name) sessionStorage.setItem("new role", "yes");
    return location.reload();
  }
  if (next.role && !isSame) await openAccount(undefined, next);
  const hasChanged = JSON.stringify(next) !== JSON.stringify(session);
  session = next;
  if (hasChanged) announce();
}

/** @param {Record<string, string>} login The fields of PasswordLogin in /openapi.json. */
export const logIn = async (login) => adopt(await ask("PUT", "/v2/session", login, 30));

/** How many changes of the reader's own login are under way, and how many have begun. */
const changes = { open: 0, begun: 0 };

/**
 * Changes the reader's password or second factor. The old cookie stops working before the new one
 * arrives, which must not count as a logout.
 * @param {string} method @param {string} path @param {object} data
 */
export async function changeLogin(method, path, data) {
  Object.assign(changes, { open: changes.open + 1, begun: changes.begun + 1 });
  const result = await ask(method, path, data, 30).finally(() => changes.open--);
  await adopt(await ask("GET", "/v2/session"));
  return result;
}

export async function logOut() {
  await ask("DELETE", "/v2/session");
  location.assign("/");
}

/** Asks for the session as long as the page is open. After a silence, all is read again. */
export async function keepSession() {
  let wasSilent = false;
  for (;;) {
    const [before, { open, begun }] = [session, changes];
    try {
      const next = await ask("GET", "/v2/session");
      // A login may have overtaken this answer.
      if (session === before && !open && begun === changes.begun) await adopt(next);
      if (wasSilent || next.node !== before?.node) refresh();
    } catch {
      // The page says that the node is silent.
    }
    wasSilent = Boolean(silentSince);
    await new Promise((resolve) => setTimeout(resolve, wasSilent ? 1000 : HEARTBEAT_MS));
  }
}
