// What callers hear: greetings, announcements and music.
import { useDocuments } from "../documents.js";
import { GreetingForm, isRecorded } from "../forms/greeting.js";
import { Collection, bulkDeletion, withDeletion } from "../parts/collection.js";
import { isTyped } from "../parts/speech.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {Doc} media */
const rowOf = (media) => ({
  about: isTyped(media) && t`Text to speech`,
  tone: "warn",
  state: !isRecorded(media) && (isTyped(media) ? t`Not rendered yet` : t`Not recorded yet`),
});

const Details = withDeletion(GreetingForm, "media", "/greetings");

/** @param {{ id?: string }} properties */
export const Greetings = ({ id }) => html`
  <${Collection} path="/greetings" id=${id} title=${t`Greetings`} documents=${useDocuments("media")}
    about=${t`For menus, announcements, mailboxes and music on hold.`} rowOf=${rowOf}
    adding=${{ new: t`Add a greeting` }} empty=${t`No greetings.`} Details=${Details}
      actions=${[bulkDeletion("media")]} />`;
