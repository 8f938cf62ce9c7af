//! Finds the mailboxes that are filling up, or whose messages nobody would learn of.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_model::{Device, Folder, Mailbox, Message, Principal, User, is_enabled};
use fipple_store::documents::{MAILBOX_INDEX, TYPE_INDEX, database_of};

use super::Accounts;
use super::reviews::Named;

/// At the default limit, this leaves room for a weekend's messages.
const WARNING_PERCENT: u64 = 80;

/// An account's mailboxes that need attention.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MailboxReview {
    pub full: Named,
    pub filling: Named,
    /// No owner or member has a phone or a login.
    pub without_listener: Named,
    /// Those of them that send no email either.
    pub unattended: Named,
}

impl Accounts {
    pub(super) async fn review_mailboxes(&self, account: &str) -> Result<MailboxReview, Error> {
        let (documents, database) = (self.documents(), database_of(account));
        let (mut review, mut with_phone) = (MailboxReview::default(), BTreeSet::new());
        if !cfg!(feature = "server") || !documents.keeps_whole(&database) {
            return Ok(review);
        }
        self.each(account, "device", |id, fields| {
            let user = Device::new(id, fields).owner_id().filter(|_| is_enabled(fields));
            with_phone.extend(user.map(str::to_owned));
        })
        .await?;
        for entry in documents.find_all(&database, TYPE_INDEX, "vmbox").await? {
            let fields = entry.fields();
            let mailbox = Mailbox::new(&entry.document, &fields);
            let (mut has_people, mut has_listener) = (false, false);
            let mut has_email = mailbox.emails().next().is_some();
            for id in mailbox.listener_ids() {
                let Some(user) = documents.get(&database, id).await? else { continue };
                let user = user.fields();
                has_people = true;
                has_email |= mailbox.owner_id() == Some(id)
                    && mailbox.recipients(User::new(id, &user)).next().is_some();
                has_listener = is_enabled(&user)
                    && (with_phone.contains(id) || Principal(&user).login().is_some());
                if has_listener {
                    break;
                }
            }
            let most = mailbox.messages_max();
            let many = (most.saturating_mul(WARNING_PERCENT) / 100).max(1);
            // The index alone rules out most mailboxes.
            let limit = usize::try_from(many).unwrap_or(usize::MAX);
            let ids = documents.find(&database, MAILBOX_INDEX, mailbox.id, None, limit).await?;
            if has_listener && ids.len() < limit {
                continue;
            }
            let messages = documents.messages_in(&database, mailbox.id).await?;
            let folders = Vec::from_iter(messages.iter().map(|it| Message(&it.fields()).folder()));
            let name = || format!("{} ({})", mailbox.name(), mailbox.number());
            match folders.iter().filter(|it| **it != Folder::Deleted).count() as u64 {
                count if count >= most => review.full.add(name),
                count if count >= many => review.filling.add(name),
                _ => {}
            }
            // A new employee may still be waiting for a phone.
            if !has_listener && (!has_people || folders.contains(&Folder::New)) {
                review.without_listener.add(name);
                if !has_email || mailbox.email_problem().is_some() {
                    review.unattended.add(name);
                }
            }
        }
        Ok(review)
    }
}
