//! Removes a person with everything that they own.

use fipple_base::{Error, message};
use fipple_callflow::schema::Finding;
use fipple_crdt::{Edit, Write};
use fipple_model::{Fields, Mailbox};
use fipple_rest::account::{self as rest, DeletedDocument};
use fipple_store::documents::{MAILBOX_INDEX, database_of};
use serde_json::json;

use super::draft::fields;
use super::handover::Heir;
use super::kind;
use super::office::{Office, owned};
use super::saving::invalid;
use crate::accounts::reviews::Named;
use crate::accounts::{Accounts, Place, Rejection, Requester, Rights};

/// What becomes of the things that a person leaves behind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Succession<'a> {
    /// The ID of the person who takes their place.
    pub successor: Option<&'a str>,
    /// Whether their voicemail moves to the successor, or else stays in a mailbox without an owner.
    pub keeps_messages: bool,
    /// Whether the successor gets their extension.
    pub passes_extension: bool,
}

impl<'a> Succession<'a> {
    fn heir(self, office: &'a Office, id: &str) -> Result<Heir<'a>, Error> {
        let Some(other) = self.successor else {
            if self.passes_extension {
                return Err(invalid("successor", "required", message!("this field is required")));
            }
            return Ok(Heir { keeps_mailboxes: self.keeps_messages, ..Heir::default() });
        };
        let found = office.person(other).ok().filter(|it| it.id != id && it.extension().is_some());
        let why = "must be another person who has an extension";
        let successor = found.ok_or_else(|| invalid("successor", "invalid", why))?;
        if self.keeps_messages && successor.mailbox.is_none() {
            return Err(invalid("successor", "invalid", "needs a mailbox"));
        }
        let gets_extensions = self.passes_extension;
        Ok(Heir { successor: Some(successor), gets_extensions, keeps_mailboxes: false })
    }
}

impl Accounts {
    /// A person, with what their removal would leave to fix.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be read.
    pub async fn preview_removal(
        &self,
        account: &str,
        id: &str,
        succession: Succession<'_>,
    ) -> Result<rest::Person, Error> {
        let office = Office::read(self, account).await?;
        let person = office.person(id)?;
        let heir = succession.heir(&office, id)?;
        let handover = self.handover(account, &office, &person, &heir).await?;
        Ok(rest::Person { named_by: Some(handover.mentions), ..person.shown() })
    }

    /// Removes a person, and puts a successor in their place. The user goes last, so that the
    /// caller can try again after an error.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be written.
    pub async fn remove_person(
        &self,
        requester: &Requester,
        account: &str,
        id: &str,
        succession: Succession<'_>,
    ) -> Result<rest::Person, Error> {
        let office = Office::read(self, account).await?;
        let person = office.person(id)?;
        let heir = succession.heir(&office, id)?;
        let handover = self.handover(account, &office, &person, &heir).await?;
        let mut orphans = Named::default();
        for mention in handover.mentions.iter().filter(|it| it.needs_attention) {
            orphans.add(|| mention.name.clone());
        }
        if orphans.count > 0 {
            let why = message!("somebody has to replace this person in {0}", orphans.message());
            requester.scrutiny.judge(vec![Finding::new("successor", "in_use", why)], &[])?;
        }
        self.hand_over(requester, account, &handover).await?;
        let mut deleted = Vec::new();
        let mut delete = async |collection: &str, id: &str| {
            let place = Place { account, kind: kind(collection)?, id };
            match self.delete(requester, &Rights::All, place, None).await {
                Ok(_) => {
                    deleted.push(DeletedDocument { collection: collection.into(), id: id.into() })
                }
                Err(Error::Rejected(Rejection::Unknown(_))) => {}
                Err(error) => return Err(error),
            }
            Ok(())
        };
        let conferences = self.all_of(&Rights::All, account, kind("conferences")?).await?;
        for (collection, all) in [
            ("devices", &office.devices),
            ("callflows", &office.callflows),
            ("conferences", &conferences),
        ] {
            for (own, _) in owned(all, id) {
                delete(collection, own).await?;
            }
        }
        self.bequeath(requester, (account, &office), &handover, (&person, &heir)).await?;
        let inbox = heir.successor.as_ref().and_then(|it| it.mailbox);
        let inbox = inbox.filter(|_| succession.keeps_messages).map(|(id, _)| id.as_str());
        let mut messages = 0;
        for (own, mailbox) in owned(&office.mailboxes, id) {
            if heir.keeps_mailboxes {
                messages += self.orphan_mailbox(requester, account, own).await?;
                continue;
            }
            messages += self.empty_mailbox(account, own, inbox).await?;
            for greeting in self.own_greetings(account, own, mailbox).await? {
                delete("media", &greeting).await?;
            }
            delete("vmboxes", own).await?;
        }
        delete("users", id).await?;
        Ok(rest::Person {
            deleted: Some(deleted),
            deleted_messages: Some(if succession.keeps_messages { 0 } else { messages as u64 }),
            kept_messages: succession.keeps_messages.then_some(messages as u64),
            named_by: Some(handover.mentions),
            ..person.shown()
        })
    }

    /// Moves a mailbox's messages to the `inbox`, or else deletes them. Returns how many it had.
    async fn empty_mailbox(
        &self,
        account: &str,
        mailbox: &str,
        inbox: Option<&str>,
    ) -> Result<usize, Error> {
        let (documents, database) = (self.documents(), database_of(account));
        let messages = documents.messages_in(&database, mailbox).await?;
        let edit = || match inbox {
            Some(inbox) => Edit::Patch(fields(json!({ MAILBOX_INDEX: inbox }))),
            None => Edit::Delete,
        };
        let writes = messages.iter().map(|it| Write::new(&database, &it.document, edit()));
        let written = documents.in_bulk(writes.map(|write| documents.write(write))).await;
        written.into_iter().try_for_each(|one| one.map(drop))?;
        Ok(messages.len())
    }

    /// Leaves a mailbox to the admins: its former owner knows the PIN. Returns how many messages it
    /// has.
    async fn orphan_mailbox(
        &self,
        requester: &Requester,
        account: &str,
        id: &str,
    ) -> Result<usize, Error> {
        let change = fields(json!({ "owner_id": null, "pin": self.new_pin()? }));
        let place = Place { account, kind: kind("vmboxes")?, id };
        let patch = crate::accounts::Edit::Patch;
        self.change(&requester.unchecked(), &Rights::All, place, patch, change, None).await?;
        Ok(self.documents().messages_in(&database_of(account), id).await?.len())
    }

    /// The greetings of a mailbox that nothing else plays.
    async fn own_greetings(
        &self,
        account: &str,
        id: &str,
        mailbox: &Fields,
    ) -> Result<Vec<String>, Error> {
        let greetings = Mailbox::new(id, mailbox).greetings();
        let mut own: Vec<_> = greetings.map(|(_, media)| media.to_owned()).collect();
        for one in self.referrers(account, &[], |_, it| own.contains(&it.value)).await? {
            own.retain(|media| one.id == id || one.references.iter().all(|it| it.value != *media));
        }
        Ok(own)
    }
}
