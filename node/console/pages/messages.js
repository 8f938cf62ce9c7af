// Voicemail: the messages, and the mailboxes that they are in.
import { MailboxForm } from "../forms/mailbox.js";
import { Collection, bulkDeletion, withDeletion } from "../parts/collection.js";
import { MessageList } from "../parts/messages.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {Doc} box */
const rowOf = (box) => ({
  about: box.mailbox,
  state: box.email_problem && t`Emails do not arrive`,
  tone: "bad",
});

const Details = withDeletion(MailboxForm, "vmboxes", "/messages");

/** @param {{ id?: string }} properties */
export const Messages = ({ id }) => html`
  <${Collection} path="/messages" id=${id} title=${t`Voicemail`} paged="vmboxes"
    rowOf=${rowOf} adding=${{ new: t`Add a mailbox` }} empty=${t`No mailboxes.`} Details=${Details}
      actions=${[bulkDeletion("vmboxes")]}>
    <${MessageList} /><h2>${t`Mailboxes`}</h2>
  </${Collection}>`;
