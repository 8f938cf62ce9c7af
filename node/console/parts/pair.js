// The standby of a switch that two machines share, and the planned move.
import { ask } from "../api.js";
import { refresh } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";
import { Confirm } from "./layers.js";

/** Longer than a node waits for a move. */
const MOVE_SECONDS = 45;

/** @param {{ row: Switch, members: Member[] }} properties */
export function Standby({ row: { name, pair }, members }) {
  const [isAsking, setAsking] = useState(false);
  const standby = members.find((member) => member.id === pair?.standby)?.name;
  if (!standby) return t`It has no standby.`;
  if (!pair?.is_ready) return t`Its standby ${standby} is not ready.`;
  const move = () =>
    ask("POST", `/v2/managed_switches/${name}/move`, {}, MOVE_SECONDS).then(() =>
      refresh(/cluster|switches/),
    );
  const question = html`
    <${Confirm} title=${t`Move ${name} to ${standby}?`} button=${t`Move`} action=${move}
      close=${() => setAsking(false)}>
      <p>${t`Calls continue after a second or two of silence. Faxes and browser calls end.`}</p>
    </${Confirm}>`;
  return html`
    <button onClick=${() => setAsking(true)}>${t`Move to ${standby}`}</button>
    ${isAsking && question}`;
}
