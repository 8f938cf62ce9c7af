//! Removes a person with everything that he owns, and the references to him.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_crdt::Write;
use fipple_model::{Callflow, Device, Directory, Document, Endpoint, Fields, Group, Mailbox, User};
use fipple_rest::account::{self as rest, DeletedDocument};
use fipple_store::documents::database_of;
use serde_json::{Value, json};

use super::kind;
use super::office::{Office, Person, owned};
use crate::accounts::{Accounts, Edit, Place, Rejection, Requester, Rights};

/// A document of somebody else that names a person, or something of his.
#[derive(Debug)]
pub(crate) struct Mention {
    collection: &'static str,
    id: String,
    name: String,
    /// Whether it still refers to him after he is removed. An admin has to choose a replacement.
    needs_attention: bool,
    /// What takes him out of it.
    patch: Option<Value>,
}

/// The IDs of a person's documents.
type Ids<'a> = BTreeSet<&'a str>;

fn name_of(id: &str, document: &Fields) -> String {
    let names = [Document(document).name()].into_iter().chain(Callflow(document).numbers());
    { names }.find(|name| !name.is_empty()).unwrap_or(id).to_owned()
}

/// Whether one of the IDs occurs anywhere in a flow.
fn names(value: &Value, ids: &Ids<'_>) -> bool {
    match value {
        Value::Array(elements) => elements.iter().any(|element| names(element, ids)),
        Value::Object(fields) => fields.values().any(|field| names(field, ids)),
        other => other.as_str().is_some_and(|id| ids.contains(id)),
    }
}

/// A flow whose groups ring without these members. A group keeps its last one: somebody has to
/// decide who rings instead.
fn without_members(mut step: Value, ids: &Ids<'_>) -> Value {
    if let Some(Value::Array(members)) = step.pointer_mut("/data/endpoints")
        && !members.iter().all(|member| ids.contains(Endpoint::of(member).id()))
    {
        members.retain(|member| !ids.contains(Endpoint::of(member).id()));
    }
    if let Some(Value::Object(children)) = step.get_mut("children") {
        children.values_mut().for_each(|child| *child = without_members(child.take(), ids));
    }
    step
}

/// The patch that removes these keys from an object; none if it has none of them.
fn without_keys<'a>(keys: impl Iterator<Item = &'a str>, ids: &Ids<'_>) -> Option<Value> {
    let keys = keys.filter(|key| ids.contains(*key));
    let patch: Fields = keys.map(|key| (key.to_owned(), Value::Null)).collect();
    (!patch.is_empty()).then_some(Value::Object(patch))
}

impl Mention {
    fn new(collection: &'static str, id: &str, document: &Fields, patch: Option<Value>) -> Self {
        let (id, name) = (id.to_owned(), name_of(id, document));
        Self { collection, id, name, needs_attention: false, patch }
    }

    pub(super) fn shown(self) -> rest::Mention {
        let Self { collection, id, name, needs_attention, .. } = self;
        rest::Mention { collection: collection.to_owned(), id, name, needs_attention }
    }
}

impl Accounts {
    /// The documents that name a person.
    pub(super) async fn mentions(
        &self,
        account: &str,
        office: &Office,
        person: &Person<'_>,
    ) -> Result<Vec<Mention>, Error> {
        let all = async |collection| self.all_of(&Rights::All, account, kind(collection)?).await;
        let conferences = all("conferences").await?;
        let own = [&office.devices, &office.mailboxes, &office.callflows, &conferences];
        let own = own.into_iter().flat_map(|documents| owned(documents, person.id));
        let ids: Ids<'_> = own.map(|(id, _)| id.as_str()).chain([person.id]).collect();
        let mut found = Vec::new();
        for (id, group) in all("groups").await? {
            let members = || Group(&group).members().keys();
            let Some(patch) = without_keys(members(), &ids) else { continue };
            let needs_attention = members().all(|member| ids.contains(member));
            let mention = Mention::new("groups", &id, &group, Some(json!({ "endpoints": patch })));
            found.push(Mention { needs_attention, ..mention });
        }
        // A queue does not list its agents: each user lists his queues.
        for (id, queue) in all("queues").await? {
            let is_agent = |user: &Fields| User::new("", user).queue_ids().any(|own| own == id);
            if is_agent(person.user.fields) {
                let needs_attention =
                    office.users.values().filter(|one| is_agent(one)).count() == 1;
                found
                    .push(Mention { needs_attention, ..Mention::new("queues", &id, &queue, None) });
            }
        }
        for (id, directory) in all("directories").await? {
            let mut users = Directory(&directory).user_ids();
            let others: Vec<_> = users.clone().filter(|user| *user != person.id).collect();
            let patch = users.any(|user| user == person.id).then(|| json!({ "users": others }));
            if patch.is_some() || person.user.directories().keys().any(|own| own == id) {
                found.push(Mention::new("directories", &id, &directory, patch));
            }
        }
        for (id, device) in office.devices.iter().filter(|(id, _)| !ids.contains(id.as_str())) {
            let guests = without_keys(Device::new(id, device).guests().keys(), &ids);
            let patch = guests.map(|guests| json!({ "hotdesk": { "users": guests } }));
            found.extend(patch.map(|patch| Mention::new("devices", id, device, Some(patch))));
        }
        for (id, callflow) in office.callflows.iter().filter(|(id, _)| !ids.contains(id.as_str())) {
            let flow =
                &Value::Object(Callflow(callflow).first_step().unwrap_or_default().0.clone());
            if names(flow, &ids) {
                let rest = without_members(flow.clone(), &ids);
                let needs_attention = names(&rest, &ids);
                let patch = (rest != *flow).then(|| json!({ "flow": rest }));
                found.push(Mention {
                    needs_attention,
                    ..Mention::new("callflows", id, callflow, patch)
                });
            }
        }
        Ok(found)
    }

    /// Removes a person. His phones go first, so that they stop working at once, and the user goes
    /// last, so that the caller can try again after an error.
    ///
    /// # Errors
    /// [`Rejection::Unknown`], or if the documents cannot be written.
    pub async fn remove_person(
        &self,
        requester: &Requester,
        account: &str,
        id: &str,
    ) -> Result<rest::Person, Error> {
        let office = Office::read(self, account).await?;
        let person = office.person(id)?;
        let named_by = self.mentions(account, &office, &person).await?;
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
        for Mention { collection, id, patch, .. } in &named_by {
            let Some(Value::Object(patch)) = patch.clone() else { continue };
            let place = Place { account, kind: kind(collection)?, id };
            self.change(requester, &Rights::All, place, Edit::Patch, patch, None).await?;
        }
        let mut deleted_messages = 0;
        for (own, mailbox) in owned(&office.mailboxes, id) {
            deleted_messages += self.delete_messages(account, own).await?;
            for greeting in self.own_greetings(account, &office, (own, mailbox)).await? {
                delete("media", &greeting).await?;
            }
            delete("vmboxes", own).await?;
        }
        delete("users", id).await?;
        Ok(rest::Person {
            deleted: Some(deleted),
            deleted_messages: Some(deleted_messages as u64),
            named_by: Some(named_by.into_iter().map(Mention::shown).collect()),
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

    /// The greetings of a mailbox that no other mailbox, callflow or menu plays.
    async fn own_greetings(
        &self,
        account: &str,
        office: &Office,
        (id, mailbox): (&str, &Fields),
    ) -> Result<Vec<String>, Error> {
        let menus = self.all_of(&Rights::All, account, kind("menus")?).await?;
        let is_shared = |greeting: &str| {
            let others = office.mailboxes.iter().chain(&office.callflows).chain(&menus);
            let mut values =
                others.filter(|(other, _)| *other != id).flat_map(|(_, one)| one.values());
            values.any(|value| names(value, &Ids::from([greeting])))
        };
        let greetings = Mailbox::new(id, mailbox).greetings().map(|(_, media)| media);
        Ok(greetings.filter(|greeting| !is_shared(greeting)).map(str::to_owned).collect())
    }
}
