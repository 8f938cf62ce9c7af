// The BLF keys for night service, forwarding, agent login and shared mailboxes.
import { useDocuments } from "../documents.js";
import { switchesOf } from "../forms/night.js";
import { t } from "../words.js";

/**
 * The value and label of each key that a phone can use.
 * @param {string} [owner] The ID of its user.
 * @returns {string[][] | undefined}
 */
export function useFeatureKeys(owner) {
  const collections = ["temporal_rules", "callflows", "vmboxes", "users"];
  const [rules, callflows, boxes, users] = collections.map(useDocuments);
  if (!rules || !callflows || !boxes || !users) return undefined;
  const user = users.find(({ id }) => id === owner);
  const switched = rules.filter(({ id }) => switchesOf(callflows, id).length > 0);
  const shared = boxes.filter((box) => box.members?.includes(owner) || (!box.owner_id && box.pin));
  return [
    ...switched.map(({ id, name }) => [`night+${id}`, name]),
    ...(user ? [[`forward+${owner}`, t`Call forwarding`]] : []),
    ...(user?.queues?.length ? [[`agent+${owner}`, t`Agent login`]] : []),
    ...shared.map(({ id, name }) => [`vm+${id}`, t`Mailbox ${name}`]),
  ];
}
