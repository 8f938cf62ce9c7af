// The page on which each collection is edited.

/** A generated page is named after its collection. @type {Record<string, string>} */
const HOMES = {
  accounts: "/office",
  call_buttons: "/call-buttons",
  callflows: "/numbers",
  conferences: "/conferences",
  contacts: "/contacts",
  devices: "/phones",
  groups: "/groups",
  media: "/greetings",
  queues: "/queues",
  ratedecks: "/prices",
  resources: "/carriers",
  speech: "/speech",
  users: "/people",
  vmboxes: "/messages",
  webhooks: "/webhooks",
};

/** @param {string} collection */
export const homeOf = (collection) => HOMES[collection] ?? `/${collection}`;

/** The collection of a hand-made page, or "". @param {string} path */
export const collectionAt = (path) => Object.keys(HOMES).find((one) => HOMES[one] === path) ?? "";
