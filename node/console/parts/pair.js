// The standby of a switch that two machines share, and the planned move.
import { ask } from "../api.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Confirm } from "./layers.js";

/** Longer than a node waits for a move. */
const MOVE_SECONDS = 45;

/** @param {{ row: Switch, members: Member[] }} properties */
export function Standby({ row: { name, pair }, members }) {
  const [isAsking, setAsking] = useState(false);
  const [force, setForce] = useState(false);
  const standby = members.find((member) => member.id === pair?.standby)?.name;
  if (!standby) return t`It has no standby.`;
  if (!pair?.is_ready) return t`Its standby ${standby} is not ready.`;
  const move = () =>
    ask("POST", `/v2/managed_switches/${name}/move`, { force }, MOVE_SECONDS).catch(
      (/** @type {import("../api.js").Refusal} */ refusal) => {
        if (refusal.code === "standby_blocked") setForce(true);
        throw refusal;
      },
    );
  const close = () => {
    setAsking(false);
    setForce(false);
  };
  const question = html`
    <${Confirm} title=${t`Move ${name} to ${standby}?`} action=${move} close=${close}
      button=${force ? t`Move anyway` : t`Move`}>
      <p>${t`Calls continue after a second or two of silence. Faxes and browser calls end.`}</p>
    </${Confirm}>`;
  return html`
    <button onClick=${() => setAsking(true)}>${t`Move to ${standby}`}</button>
    ${isAsking && question}`;
}
