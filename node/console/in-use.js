// Which of the pages that one office rarely needs are in use, and so belong into the navigation.
import { useMachines } from "./lists.js";
import { accounts, below, isAdmin } from "./session.js";
import { useAnswer, useData } from "./store.js";

const SETTING = "all pages";

const BILLING = ["/customers", "/prices", "/charges", "/statements", "/credit"];

/** Whether the reader has asked for all pages in this browser. */
export const wantsAllPages = () => Boolean(localStorage.getItem(SETTING));

/** @param {boolean} isWanted */
export const setAllPages = (isWanted) =>
  isWanted ? localStorage.setItem(SETTING, "yes") : localStorage.removeItem(SETTING);

/** @param {string} path Of a list below the account. */
const useHasAny = (path) => useData(isAdmin() && below(path))?.length > 0;

/** Whether there is more than one machine, or one that is not well. */
export function useHasCluster() {
  const { members = [], switches = [] } = useMachines();
  return members.length > 1 || switches.length > 1 || switches.some((one) => !one.attached_to);
}

/** The paths of the pages that are left out. @returns {string[]} */
export function useIdlePages() {
  const isPrepaid = useData(isAdmin() && below("limits"))?.prepaid;
  const [hasProvider, hasDecks] = ["tree", "ratedecks?page_size=1"].map(useHasAny);
  const hasBilling = accounts.length > 1 || hasProvider || hasDecks || isPrepaid;
  const branding = useAnswer(isAdmin() && below("whitelabel")).data ?? {};
  const uses = {
    ...Object.fromEntries(BILLING.map((path) => [path, hasBilling])),
    "/machines": useHasCluster(),
    "/probes": useHasAny("probes"),
    "/alerts": useHasAny("alerts?page_size=1"),
    "/whitelabel": Object.keys(branding).some((name) => name !== "id"),
  };
  return Object.entries(uses).flatMap(([path, isUsed]) => (isUsed || wantsAllPages() ? [] : path));
}
