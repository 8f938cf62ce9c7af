//! Finds a caller among an account's contacts.
//!
//! Contacts are stored as typed, so the store cannot index them. The index here is read once, and
//! then follows the documents that change: each voicemail would empty a `PerAccount` cache.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_base::Error;
use fipple_callflow::display_name;
use fipple_callflow::engine::Account;
use fipple_cluster::net::Locked;
use fipple_crdt::Entry;
use fipple_model::{Contact, Document, Fields};
use fipple_store::documents::{Documents, TYPE_INDEX, database_of};
use tokio::time::timeout;

use super::{BATCH_ROWS, CONTACT, NUMBERS_MAX, canonical};

/// How long a step waits for a name. The next one continues reading where this one has stopped.
const WAIT: Duration = Duration::from_millis(500);

/// With more accounts, or more numbers in all of them, the cache starts again.
const ACCOUNTS_CACHED: usize = 4_096;
const NUMBERS_CACHED: usize = 4 * NUMBERS_MAX;

/// After more changes in an account, reading its contacts again is no slower than following them.
const CHANGES_MAX: usize = 200;

/// How many contacts with the same number are compared. A display has room for fewer.
const SHARING_MAX: usize = 5;

#[derive(Default)]
pub(crate) struct CallerNames(Mutex<Cache>);

#[derive(Default)]
struct Cache {
    /// How many changes of documents have been seen.
    count: Option<u64>,
    by_database: BTreeMap<String, Arc<Slot>>,
}

#[derive(Default)]
struct Slot {
    /// The documents that have changed since the last lookup.
    changed: Mutex<BTreeSet<String>>,
    /// Calls that arrive together share one reading.
    index: tokio::sync::Mutex<Index>,
}

#[derive(Default)]
struct Index {
    country: String,
    /// Canonical numbers, each with the ID of a contact.
    numbers: BTreeSet<(String, String)>,
    last_read: Option<String>,
    is_complete: bool,
    /// Changed documents whose numbers were taken out, and are still to be read.
    pending: BTreeSet<String>,
}

impl CallerNames {
    /// The name to show for a PSTN number. No call fails for want of it.
    pub(crate) async fn of(
        &self,
        documents: &Documents,
        account: &Account,
        number: &str,
    ) -> Option<String> {
        let number = Some(canonical(number, &account.country)).filter(|it| it.starts_with('+'))?;
        let database = database_of(&account.id);
        let slot = self.0.locked().slot(documents, &database);
        let lookup = async {
            let mut index = slot.index.lock().await;
            index.invalidate(&account.country, std::mem::take(&mut *slot.changed.locked()));
            if index.update(documents, &database).await.is_err() {
                *index = Index::default();
            }
            let mut found = Vec::new();
            for (own, id) in index.numbers.range((number.clone(), String::new())..) {
                if *own != number || found.len() == SHARING_MAX {
                    break;
                }
                found.push(documents.get(&database, id).await.ok()??.fields());
            }
            Some(display_name(&shared_name(&found)))
        };
        timeout(WAIT, lookup).await.ok()?.filter(|name| !name.is_empty())
    }
}

impl Cache {
    fn slot(&mut self, documents: &Documents, database: &str) -> Arc<Slot> {
        let ((count, places), slots) = (documents.changed_since(self.count), &mut self.by_database);
        self.count = Some(count);
        let size = |slot: &Arc<Slot>| slot.index.try_lock().map_or(0, |it| it.numbers.len());
        let is_full = !slots.contains_key(database)
            && (slots.len() >= ACCOUNTS_CACHED
                || slots.values().map(size).sum::<usize>() > NUMBERS_CACHED);
        if places.is_none() || is_full {
            slots.clear();
        }
        for (database, id) in places.into_iter().flatten() {
            let Some(slot) = slots.get_mut(&database) else { continue };
            slot.changed.locked().insert(id);
            if slot.changed.locked().len() > CHANGES_MAX {
                *slot = Arc::default();
            }
        }
        slots.entry(database.to_owned()).or_default().clone()
    }
}

impl Index {
    fn invalidate(&mut self, country: &str, changed: BTreeSet<String>) {
        if self.country != country || self.pending.len() > CHANGES_MAX {
            *self = Self { country: country.to_owned(), ..Self::default() };
        } else if !changed.is_empty() {
            self.numbers.retain(|(_, id)| !changed.contains(id));
            self.pending.extend(changed);
        }
    }

    /// It can be canceled at any point.
    async fn update(&mut self, documents: &Documents, database: &str) -> Result<(), Error> {
        while !self.is_complete {
            let after = self.last_read.clone();
            let page = documents.find_entries(database, TYPE_INDEX, CONTACT, after, BATCH_ROWS);
            let page = page.await?;
            page.iter().for_each(|entry| self.add(entry));
            self.last_read = page.last().map(|entry| entry.document.clone());
            self.is_complete = page.is_empty();
        }
        while let Some(id) = self.pending.first().cloned() {
            if let Some(entry) = documents.get(database, &id).await? {
                self.add(&entry);
            }
            self.pending.remove(&id);
        }
        Ok(())
    }

    fn add(&mut self, entry: &Entry) {
        let fields = entry.fields();
        if Document(&fields).kind() == CONTACT {
            for number in Contact(&fields).numbers().take(NUMBERS_MAX - self.numbers.len()) {
                self.numbers.insert((canonical(number, &self.country), entry.document.clone()));
            }
        }
    }
}

/// A switchboard's number is named after the company, and a family's after all its members.
fn shared_name(contacts: &[Fields]) -> String {
    let (mut names, mut companies) = (BTreeSet::new(), BTreeSet::new());
    for contact in contacts.iter().map(Contact) {
        names.insert(contact.name());
        companies
            .insert(Some(contact.company()).filter(|it| !it.is_empty()).unwrap_or(contact.name()));
    }
    let is_switchboard = names.len() > 1 && companies.len() == 1;
    Vec::from_iter(if is_switchboard { companies } else { names }).join(", ")
}
