// An employee's day at a glance. What they rarely change opens beside it.
import { go } from "../address.js";
import { pathOf, useDocuments } from "../documents.js";
import { RecentCalls } from "../me/recent-calls.js";
import { OwnSettings } from "../me/settings.js";
import { Status } from "../me/status.js";
import { ColleaguesTile, VoicemailTile } from "../me/tiles.js";
import { CallRules } from "../parts/call-rules.js";
import { Panel, Waiting } from "../parts/layers.js";
import { session } from "../session.js";
import { isSoftphone } from "../softphone.js";
import { useAnswer } from "../store.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {{ id?: string }} properties */
export function Me({ id = "" }) {
  const { data: user, refusal } = useAnswer(pathOf("users", session?.owner_id ?? ""), 15);
  const [boxes, devices = []] = [useDocuments("vmboxes"), useDocuments("devices")];
  if (!user || !boxes) return html`<${Waiting} refusal=${refusal} />`;
  const isOwn = (/** @type {Doc} */ { owner_id }) => owner_id === user.id;
  const phones = devices.filter((one) => isOwn(one) && !isSoftphone(one.id));
  const [title, form] =
    new Map([
      ["rules", [t`Call rules`, html`<${CallRules} user=${user} done=${() => go("/me")} />`]],
      [
        "settings",
        [
          t`My settings`,
          html`<${OwnSettings} user=${user} boxes=${boxes.filter(isOwn)} phones=${phones} />`,
        ],
      ],
    ]).get(id) ?? [];
  const heard = boxes.filter((one) => isOwn(one) || one.members?.includes(user.id));
  return html`
    <div class=${form ? "split open" : "split"}>
      <div class="page me">
        <${Status} user=${user} phones=${phones} />
        <div class="tiles">
          <${RecentCalls} user=${user.id} /><${VoicemailTile} boxes=${heard} /><${ColleaguesTile} />
        </div>
      </div>
      ${form && html`<${Panel} key=${id} title=${title} back="/me">${form}</${Panel}>`}
    </div>`;
}
