//! Tells an account's admins before voicemail is refused, or goes unheard.

use fipple_base::message;
use fipple_model::MailServer;
use fipple_store::documents::{CLUSTER_DATABASE, MAIL_SERVER};

use super::{Notice, Notices};

const MAKE_ROOM: &str =
    "On the Voicemail page, delete messages, raise the limit, or have them deleted after emailing.";

impl Notices {
    /// Call it after the accounts have been reviewed.
    pub(super) async fn about_mailboxes(&self) -> Vec<Notice> {
        let (server, mut found) = (self.document(CLUSTER_DATABASE, MAIL_SERVER).await, Vec::new());
        let sends_email = MailServer(&server).server().is_some();
        for (id, name, review) in self.accounts.mailbox_reviews() {
            let unheard = if sends_email { &review.unattended } else { &review.without_listener };
            let full = Notice::new(
                format!("mailbox_full/{id}"),
                message!("Mailboxes of {0} are full: {1}", name, review.full.message()),
                "Callers cannot leave a message.",
                MAKE_ROOM,
            );
            let filling = Notice::new(
                format!("mailbox_filling/{id}"),
                message!("Mailboxes of {0} are almost full: {1}", name, review.filling.message()),
                "Callers will soon be unable to leave a message.",
                MAKE_ROOM,
            );
            let unattended = Notice::new(
                format!("mailbox_unattended/{id}"),
                message!("Nobody at {0} is told of voicemail in: {1}", name, unheard.message()),
                "Callers leave messages, and nobody calls back.",
                "On the Voicemail page, add members who have a phone, or an email address. Emails \
                 need a mail server.",
            );
            let all = [(&review.full, full), (&review.filling, filling), (unheard, unattended)];
            let raised = all.into_iter().filter(|(mailboxes, _)| mailboxes.count > 0);
            found.extend(raised.map(|(_, notice)| notice.of_account(&id)));
        }
        found
    }
}
