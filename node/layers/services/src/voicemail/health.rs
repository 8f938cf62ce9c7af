//! Tells an account's admins before voicemail is refused, or goes unheard.

use async_trait::async_trait;
use fipple_base::{Error, message};
use fipple_model::MailServer;
use fipple_pbx::accounts::Accounts;
use fipple_store::documents::{CLUSTER_DATABASE, Documents, MAIL_SERVER};

use crate::runtime::health::{HealthCheck, Notice, fields};

const MAKE_ROOM: &str =
    "On the Voicemail page, delete messages, raise the limit, or have them deleted after emailing.";

pub(super) struct Mailboxes {
    pub(super) accounts: Accounts,
    pub(super) documents: Documents,
}

#[async_trait]
impl HealthCheck for Mailboxes {
    /// The lead has just reviewed the accounts.
    async fn in_depth(&self) -> Result<Vec<Notice>, Error> {
        let server = fields(&self.documents, CLUSTER_DATABASE, MAIL_SERVER).await;
        let mut found = Vec::new();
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
        Ok(found)
    }
}
