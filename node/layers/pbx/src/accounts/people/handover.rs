//! What becomes of the references to a person who is removed.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_callflow::Numbering;
use fipple_callflow::schema::{Reference, Rewrite, references, rewrite};
use fipple_model::{CallRule, Callflow, Fields, User};
use fipple_rest::account::Mention;
use serde_json::Value;

use super::addresses::{AddressChange, Sender};
use super::kind;
use super::office::{Document, Office, Person, is_outside, owned};
use crate::accounts::types::Type;
use crate::accounts::usage::{Referrer, is_number, is_ownership, name_of};
use crate::accounts::{Accounts, Place, Requester, Rights};

/// Who and what continues after a person.
#[derive(Default)]
pub(super) struct Heir<'a> {
    pub(super) successor: Option<Person<'a>>,
    /// Whether the successor gets their extensions.
    pub(super) gets_extensions: bool,
    /// Whether their mailboxes stay, without an owner.
    pub(super) keeps_mailboxes: bool,
}

pub(super) struct Handover {
    numbering: Numbering,
    /// The IDs and numbers that go, each with what the successor has in its place.
    leaving: BTreeMap<String, Option<String>>,
    /// The successor's documents. They get no replacement, which would make them call themselves.
    of_successor: BTreeSet<String>,
    referrers: Vec<Referrer>,
    address: Option<AddressChange>,
    senders: Vec<Sender>,
    pub(super) mentions: Vec<Mention>,
}

impl Heir<'_> {
    /// Whether the successor gets this number itself, so that references to it can stay.
    fn gets(&self, number: &str) -> bool {
        self.successor.is_some() && (self.gets_extensions || is_outside(number))
    }
}

/// The list or map in which a reference is one member among others.
fn list_of(reference: &Reference) -> Option<&[String]> {
    let is_index = |segment: &String| segment.parse::<usize>().is_ok();
    match &reference.segments[..] {
        _ if is_number(reference) => None,
        [list @ .., last] if reference.is_key || is_index(last) => Some(list),
        [list @ .., index, last] if is_index(index) && last == "id" => Some(list),
        _ => None,
    }
}

/// Switches off the call rule that has this target, and forgets the target.
fn end_forward(fields: &mut Fields, target: &Reference) {
    let Some((last, path)) = target.segments.split_last() else { return };
    let rule = path.iter().try_fold(fields, |it, name| it.get_mut(name)?.as_object_mut());
    if let Some(rule) = rule {
        rule.remove(last);
        rule.insert("enabled".to_owned(), Value::Bool(false));
    }
}

impl Handover {
    /// None if the reference is to somebody else.
    fn replacement(&self, reference: &Reference) -> Option<Option<String>> {
        let (code, named) = match is_number(reference) {
            true => self.numbering.split(&reference.value),
            false => (String::new(), reference.value.clone()),
        };
        let new = self.leaving.get(&named).filter(|_| !is_ownership(reference))?;
        Some(new.as_ref().map(|new| code + new))
    }

    /// Changes a document. Returns whether an admin still has to choose somebody for it.
    fn apply(&self, kind: &Type, id: &str, fields: &mut Fields) -> bool {
        let (all, mut needs_attention) = (references(kind.fields, fields), false);
        let mut forwards = Vec::new();
        let mut present: BTreeSet<_> =
            all.iter().filter_map(|it| Some((list_of(it)?.to_vec(), it.value.clone()))).collect();
        rewrite(kind.fields, fields, |reference| {
            let new = self.replacement(reference)?.filter(|_| !self.of_successor.contains(id));
            // Whoever gets the extension next must not get past the secretary.
            if new.is_none() && reference.path().starts_with("call_forward.exceptions.") {
                return Some(Rewrite::Remove);
            }
            let Some(list) = list_of(reference) else {
                needs_attention |= new.is_none() && reference.has_effect;
                let is_forward = CallRule::at(&reference.path()).is_some() && is_number(reference);
                forwards.extend((is_forward && new.is_none()).then(|| reference.clone()));
                return new.map(Rewrite::To);
            };
            // A hotdesk login, a directory entry and the right to an app are personal.
            let field = list.first().map_or("", String::as_str);
            if ["apps", "hotdesk", "users"].contains(&field) {
                return Some(Rewrite::Remove);
            }
            if let Some(new) = new {
                let is_new = present.insert((list.to_vec(), new.clone()));
                return Some(if is_new { Rewrite::To(new) } else { Rewrite::Remove });
            }
            let mut members = all.iter().filter(|it| list_of(it) == Some(list));
            let is_last = members.all(|it| self.replacement(it).is_some());
            needs_attention |= is_last && kind.name != "queue";
            // A step without members would be invalid.
            (!is_last || field != "flow").then_some(Rewrite::Remove)
        });
        // Otherwise the next holder of the extension would get these calls.
        forwards.iter().for_each(|target| end_forward(fields, target));
        needs_attention
    }

    fn mention(&mut self, kind: &Type, id: &str, name: String, needs_attention: bool) {
        self.mentions.retain(|mention| mention.id != id);
        let (collection, id) = (kind.collection.to_owned(), id.to_owned());
        self.mentions.push(Mention { collection, id, name, needs_attention, sends_email: false });
    }
}

impl Accounts {
    /// Finds what refers to a person, without changing it.
    pub(super) async fn handover(
        &self,
        account: &str,
        office: &Office,
        person: &Person<'_>,
        heir: &Heir<'_>,
    ) -> Result<Handover, Error> {
        let successor = heir.successor.as_ref();
        let all = async |collection| self.all_of(&Rights::All, account, kind(collection)?).await;
        let (numbering, conferences) = (self.numbering(account).await?, all("conferences").await?);
        let successor_id = successor.map(|it| it.id.to_owned());
        let mut of_successor = BTreeSet::from_iter(successor_id.clone());
        let mut leaving = BTreeMap::from([(person.id.to_owned(), successor_id)]);
        let no_mailboxes = BTreeMap::new();
        let mailboxes = if heir.keeps_mailboxes { &no_mailboxes } else { &office.mailboxes };
        let id_of = |(id, _): Document<'_>| id.clone();
        for (documents, new) in [
            (&office.devices, successor.and_then(|it| it.phones.first().copied())),
            (mailboxes, successor.and_then(|it| it.mailbox)),
            (&office.callflows, successor.and_then(|it| it.callflow)),
            (&conferences, None),
        ] {
            leaving.extend(owned(documents, person.id).map(|old| (id_of(old), new.map(id_of))));
            let theirs = successor.into_iter().flat_map(|it| owned(documents, it.id));
            of_successor.extend(theirs.chain(new).map(id_of));
        }
        for number in owned(&office.callflows, person.id).flat_map(|it| Callflow(it.1).numbers()) {
            // If two sites have assigned a number, references stay with whoever keeps it.
            let mut others = office.callflows.iter().filter(|(id, _)| !leaving.contains_key(*id));
            if others.any(|(_, other)| Callflow(other).has_number(number)) {
                continue;
            }
            let (_, number) = numbering.split(number);
            if !heir.gets(&number) {
                leaving.insert(number, successor.and_then(Person::extension).map(str::to_owned));
            }
        }
        let address = AddressChange::of(office, person, successor);
        let mut senders = match &address {
            Some(change) => self.senders(account, change).await?,
            None => Vec::new(),
        };
        senders.retain(|sender| !leaving.contains_key(&sender.id));
        let (referrers, mentions) = Default::default();
        let mut handover =
            Handover { numbering, leaving, of_successor, referrers, address, senders, mentions };
        let dids =
            Vec::from_iter(handover.leaving.keys().map(String::as_str).filter(|it| is_outside(it)));
        let mut found =
            self.referrers(account, &dids, |_, it| handover.replacement(it).is_some()).await?;
        found.retain(|one| !handover.leaving.contains_key(&one.id));
        for one in &found {
            if let Some(entry) = self.entry(one.place(account)).await?.filter(|_| !one.is_generated)
            {
                let needs_attention = handover.apply(one.kind, &one.id, &mut entry.fields());
                handover.mention(one.kind, &one.id, one.name.clone(), needs_attention);
            }
        }
        // Users list their own queues and directories.
        for (id, queue) in all("queues").await? {
            let is_agent = |user: &&Fields| User::new("", user).queue_ids().any(|own| own == id);
            if is_agent(&person.user.fields) {
                let is_last = office.users.values().filter(is_agent).count() == 1;
                let name = name_of(&id, &queue);
                handover.mention(kind("queues")?, &id, name, is_last && successor.is_none());
            }
        }
        for (id, directory) in all("directories").await? {
            if person.user.directories().keys().any(|own| own == id) {
                handover.mention(kind("directories")?, &id, name_of(&id, &directory), false);
            }
        }
        handover.mentions.extend(handover.senders.iter().map(|sender| Mention {
            collection: sender.kind.collection.to_owned(),
            id: sender.id.clone(),
            name: sender.name.clone(),
            needs_attention: false,
            sends_email: true,
        }));
        Ok(Handover { referrers: found, ..handover })
    }

    pub(super) async fn hand_over(
        &self,
        requester: &Requester,
        account: &str,
        handover: &Handover,
    ) -> Result<(), Error> {
        for one in &handover.referrers {
            let change = |fields: &mut Fields| _ = handover.apply(one.kind, &one.id, fields);
            self.amend(requester, one.place(account), &change).await?;
        }
        let Some(address) = &handover.address else { return Ok(()) };
        for Sender { kind, id, .. } in &handover.senders {
            let change = |fields: &mut Fields| _ = address.apply(fields);
            self.amend(requester, Place { account, kind, id }, &change).await?;
        }
        Ok(())
    }

    /// Gives a successor the person's queues and numbers, which must be free by now.
    pub(super) async fn bequeath(
        &self,
        requester: &Requester,
        (account, office): (&str, &Office),
        handover: &Handover,
        (person, heir): (&Person<'_>, &Heir<'_>),
    ) -> Result<(), Error> {
        let Some(successor) = &heir.successor else { return Ok(()) };
        let numbers = owned(&office.callflows, person.id).flat_map(|it| Callflow(it.1).numbers());
        let numbers =
            Vec::from_iter(numbers.filter(|it| heir.gets(&handover.numbering.split(it).1)));
        let callflow = successor.callflow.map_or("", |(id, _)| id);
        for (collection, id, field, items) in [
            ("callflows", callflow, "numbers", numbers),
            ("users", successor.id, "queues", person.user.queue_ids().collect()),
        ] {
            let add = |fields: &mut Fields| {
                for item in &items {
                    let list = fields.entry(field).or_insert_with(|| serde_json::json!([]));
                    let list = list.as_array_mut().filter(|all| !all.iter().any(|it| it == item));
                    list.into_iter().for_each(|list| list.push((*item).into()));
                }
            };
            self.amend(requester, Place { account, kind: kind(collection)?, id }, &add).await?;
        }
        Ok(())
    }
}
