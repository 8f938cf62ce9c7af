//! Removes a person with everything that they own.

use fipple_base::{Error, message};
use fipple_callflow::schema::Finding;
use fipple_crdt::Write;
use fipple_model::{Fields, Mailbox};
use fipple_rest::account::{self as rest, DeletedDocument};
use fipple_store::documents::database_of;

use super::kind;
use super::office::{Office, Person, owned};
use super::saving::invalid;
use crate::accounts::reviews::Named;
use crate::accounts::{Accounts, Place, Rejection, Requester, Rights};

fn successor_of<'a>(office: &'a Office, id: &str, other: &'a str) -> Result<Person<'a>, Error> {
    let found = office.person(other).ok().filter(|it| it.id != id && it.extension().is_some());
    found.ok_or_else(|| {
        invalid("successor", "invalid", "must be another person who has an extension")
    })
}

impl Accounts {
    /// A person, with what their removal in favor of `successor` would leave to fix.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be read.
    pub async fn preview_removal(
        &self,
        account: &str,
        id: &str,
        successor: &str,
    ) -> Result<rest::Person, Error> {
        let office = Office::read(self, account).await?;
        let (person, successor) = (office.person(id)?, successor_of(&office, id, successor)?);
        let handover = self.handover(account, &office, &person, Some(&successor)).await?;
        Ok(rest::Person { named_by: Some(handover.mentions), ..person.shown() })
    }

    /// Removes a person, and puts the `successor` in their place. The user goes last, so that the
    /// caller can try again after an error.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be written.
    pub async fn remove_person(
        &self,
        requester: &Requester,
        account: &str,
        id: &str,
        successor: Option<&str>,
    ) -> Result<rest::Person, Error> {
        let office = Office::read(self, account).await?;
        let person = office.person(id)?;
        let successor = successor.map(|other| successor_of(&office, id, other)).transpose()?;
        let handover = self.handover(account, &office, &person, successor.as_ref()).await?;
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
        if let Some(successor) = &successor {
            self.bequeath(requester, (account, &office), &handover, (&person, successor)).await?;
        }
        let mut deleted_messages = 0;
        for (own, mailbox) in owned(&office.mailboxes, id) {
            deleted_messages += self.delete_messages(account, own).await?;
            for greeting in self.own_greetings(account, own, mailbox).await? {
                delete("media", &greeting).await?;
            }
            delete("vmboxes", own).await?;
        }
        delete("users", id).await?;
        Ok(rest::Person {
            deleted: Some(deleted),
            deleted_messages: Some(deleted_messages as u64),
            named_by: Some(handover.mentions),
            ..person.shown()
        })
    }

    async fn delete_messages(&self, account: &str, mailbox: &str) -> Result<usize, Error> {
        let (documents, database) = (self.documents(), database_of(account));
        let messages = documents.messages_in(&database, mailbox).await?;
        let deletes = messages.iter().map(|message| {
            documents.write(Write::new(&database, &message.document, fipple_crdt::Edit::Delete))
        });
        documents.in_bulk(deletes).await.into_iter().try_for_each(|deleted| deleted.map(drop))?;
        Ok(messages.len())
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
        for one in self.referrers(account, |_, it| own.contains(&it.value)).await? {
            own.retain(|media| one.id == id || one.references.iter().all(|it| it.value != *media));
        }
        Ok(own)
    }
}
