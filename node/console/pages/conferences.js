// Rooms where callers meet.
import { useDocuments } from "../documents.js";
import { ConferenceForm } from "../forms/conference.js";
import { DeletionWithExtension } from "../forms/own-extension.js";
import { Collection, bulkDeletion, withDeletion } from "../parts/collection.js";
import { html } from "../ui.js";
import { t } from "../words.js";

const Details = withDeletion(ConferenceForm, "conferences", "/conferences", DeletionWithExtension);

/** @param {{ id?: string }} properties */
export function Conferences({ id }) {
  const [rooms, callflows = []] = [useDocuments("conferences"), useDocuments("callflows")];
  const rowOf = (/** @type {Doc} */ room) => {
    const own = callflows.filter(({ flow }) => JSON.stringify(flow).includes(room.id));
    const about = own.flatMap(({ numbers = [] }) => numbers).join(", ");
    return { about, state: !own.length && t`No number leads here`, tone: "warn" };
  };
  return html`
    <${Collection} path="/conferences" id=${id} title=${t`Conferences`} documents=${rooms}
      about=${t`Give a conference an extension, or add it to a number’s call flow.`} rowOf=${rowOf}
      adding=${{ new: t`Add a conference` }} empty=${t`No conferences.`} Details=${Details}
      actions=${[bulkDeletion("conferences")]} />`;
}
