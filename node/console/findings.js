// What needs attention: the node's notices, and what the page sees for itself.
import { nameOf } from "./lists.js";
import { isAdmin } from "./session.js";
import { list, stated, t, told } from "./words.js";

/** How many people are named one by one whose phones are not connected. */
const NAMED_MAX = 5;

/** Why a phone is not connected, or that it is. @param {PhoneState} [state] */
export function connectionOf(state) {
  if (state?.registered) return t`Connected`;
  const reasons = {
    refused: t`The phone uses a wrong password`,
    silent: t`The phone has stopped answering`,
    unreachable: t`The phone is unreachable`,
    sip_down: isAdmin() ? t`SIP is down on its switch` : t`The phone is unreachable`,
    logged_out: t`The phone has logged out`,
    switch_unreachable: isAdmin() ? t`Its switch does not answer` : t`The phone is unreachable`,
    username_conflict: t`Another phone has its username and gets its calls`,
    disabled: t`The phone is disabled`,
  };
  return reasons[state?.reason] ?? t`Not connected yet`;
}

/**
 * Whether a switch takes calls, and its state in words.
 * @param {Switch} row @param {Member[]} members @returns {[boolean, string]}
 */
export function conditionOf({ attached_to, profiles_down }, members) {
  const node = members.find(({ id }) => id === attached_to)?.name;
  if (!node) return [false, t`switch, takes no calls`];
  if (profiles_down.length) return [false, t`switch, SIP is down: ${list(profiles_down)}`];
  return [true, t`switch, controlled by ${node}`];
}

/**
 * What is down now. A notice waits first, in case it is only a restart.
 * @param {Member[]} [members] @param {Switch[]} [switches] @returns {Finding[]}
 */
export function outages(members = [], switches = []) {
  const nodes = members.filter(({ state }) => state === "down");
  const idle = switches.filter((one) => !one.is_foreign && !conditionOf(one, members)[0]);
  const titles = [
    ...nodes.map(({ name }) => t`Node ${name} does not answer`),
    ...idle.map(({ name }) => t`Switch ${name} is not taking calls`),
  ];
  const effect = t`If it is only restarting, this clears by itself.`;
  const button = { text: t`Machines`, href: "/machines" };
  return titles.map((title) => ({ key: title, tone: "warn", title, effect, button }));
}

/** The page that fixes each kind of notice. */
const buttons = () => ({
  emergency_route: { text: t`Open SIP trunks`, href: "/carriers" },
  emergency_callback: { text: t`Enter the address`, href: "/emergency" },
  emergency_address: { text: t`Enter the address`, href: "/emergency" },
  emergency_site: { text: t`Enter the address`, href: "/emergency" },
  emergency_unreachable: { text: t`Enter the number`, href: "/emergency" },
  emergency_recipients: { text: t`Choose people`, href: "/emergency" },
  emergency_numbers: { text: t`Settings`, href: "/office" },
  emergency_caller_id: { text: t`Enter the number`, href: "/emergency" },
  external_caller_id: { text: t`Enter the number`, href: "/office" },
  unlimited_calls: { text: t`Set a limit`, href: "/office" },
  dangling_references: { text: t`Show them`, href: "/numbers" },
  mailbox_full: { text: t`Show them`, href: "/messages" },
  mailbox_filling: { text: t`Show them`, href: "/messages" },
  mailbox_unattended: { text: t`Show them`, href: "/messages" },
  conflicts: { text: t`Decide`, href: "/machines" },
  undone_deletion: { text: t`Decide`, href: "/people" },
  username_conflict: { text: t`Show them`, href: "/phones" },
  phones_unreachable: { text: t`Show them`, href: "/phones" },
  no_audio: { text: t`All calls`, href: "/calls" },
  ack_timeout: { text: t`All calls`, href: "/calls" },
  email: { text: t`Open Email`, href: "/email" },
  speech: { text: t`Open Speech`, href: "/speech" },
  transcription: { text: t`Open Speech`, href: "/speech" },
  audio_url: { text: t`Show them`, href: "/numbers" },
  webhook: { text: t`Open Webhooks`, href: "/webhooks" },
  fraud: { text: t`Open Fraud`, href: "/fraud" },
  probe: { text: t`Open Uptime`, href: "/probes" },
  smsc: { text: t`Open SIP trunks`, href: "/carriers" },
  backup: { text: t`Open Backups`, href: "/backups" },
  https: { text: t`Open HTTPS`, href: "/https" },
  https_port: { text: t`Open HTTPS`, href: "/https" },
});

/** @param {Notice} notice @returns {Finding} */
export const ofNotice = ({ key, severity, title, effect, remedy }) => ({
  key,
  tone: severity === "critical" ? "bad" : "warn",
  title: told(title),
  effect: told(effect),
  remedy: stated(remedy),
  button: buttons()[key.split("/")[0]],
});

/**
 * Replaces an account's stored notices about emergency calls with the current ones.
 * @param {Notice[]} stored @param {Notice[]} current @param {string} account
 */
export function withEmergency(stored, current, account) {
  const isReplaced = (/** @type {Notice} */ { key }) =>
    [`emergency_route/${account}`, `emergency_alerts/${account}`].includes(key);
  const kept = stored.filter((notice) => !isReplaced(notice));
  // An operator has some of them for all accounts together.
  const all = [...current.filter(({ key }) => kept.every((one) => one.key !== key)), ...kept];
  return all.sort((one, other) => one.severity.localeCompare(other.severity));
}

/** @param {Person[]} people @param {Map<string, PhoneState>} states @returns {Finding[]} */
function ofPhones(people, states) {
  const statesOf = (/** @type {Person} */ person) => person.phones.map(({ id }) => states.get(id));
  const away = people.filter((person) => {
    const enabled = statesOf(person).filter((state) => state && state.reason !== "disabled");
    return enabled.length && !enabled.some((state) => state.registered);
  });
  if (away.length > NAMED_MAX) {
    const title = t`${away.length} people have no phone connected`;
    const button = { text: t`Show them`, href: "/people" };
    return [{ key: "phones", tone: "warn", title, effect: t`Callers cannot reach them.`, button }];
  }
  return away.map((person) => ({
    key: person.id,
    tone: "warn",
    title: t`${nameOf(person)} has no phone connected`,
    effect: `${connectionOf(statesOf(person)[0])}.`,
    button: { text: t`Connect it`, href: `/people/${person.id}` },
  }));
}

/**
 * The most urgent first.
 * @param {{ notices: Notice[], people?: Person[], states?: Map<string, PhoneState>,
 *   numbers: Record<string, { used_by?: string }>, switches?: Switch[], unrecorded: Doc[],
 *   mailboxes: Doc[] }} known
 */
export function findingsOf({ notices, people, states, numbers, switches, unrecorded, mailboxes }) {
  const found = [...notices.map(ofNotice), ...(people && states ? ofPhones(people, states) : [])];
  if (switches?.length === 0) found.unshift(noSwitch());
  if (people?.length === 0 && states?.size === 0) {
    const button = { text: t`Add a person`, href: "/people/new" };
    const [title, effect] = [
      t`Nobody has a phone yet`,
      t`Each person gets an extension and a phone.`,
    ];
    found.push({ key: "people", tone: "warn", title, effect, button });
  }
  const idle = Object.keys(numbers).filter((number) => !numbers[number].used_by);
  if (idle.length) {
    found.push({
      key: "numbers",
      tone: "warn",
      title: t`${idle.length} numbers lead nowhere`,
      effect: t`Callers to ${list(idle.slice(0, NAMED_MAX))} hear that it does not exist.`,
      button: { text: t`Choose what happens`, href: "/numbers" },
    });
  }
  for (const { id, name } of unrecorded) {
    found.push({
      key: id,
      tone: "warn",
      title: t`The greeting “${name}” is not recorded`,
      effect: t`Callers hear a standard text instead, or nothing.`,
      button: { text: t`Record it`, href: `/greetings/${id}` },
    });
  }
  for (const { id, name, email_problem } of mailboxes.filter((box) => box.email_problem)) {
    found.push({
      key: id,
      tone: "warn",
      title: t`Somebody gets no emails from the mailbox ${name}`,
      effect: email_problem,
      button: { text: t`Open the mailbox`, href: `/messages/${id}` },
    });
  }
  return found;
}

/** @returns {Finding} */
export const noSwitch = () => ({
  key: "switch",
  tone: "bad",
  title: t`No FreeSWITCH is attached`,
  effect: t`Phones cannot connect or make calls.`,
  remedy: t`Run \`fipple switch install\` on its machine, and start the node with
    \`--switch NAME=127.0.0.1:8021\`.`,
});
