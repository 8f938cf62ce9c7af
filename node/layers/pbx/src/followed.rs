//! Finds documents by values that are stored as typed, so that the store cannot index them.
//!
//! An account's index is read once, and then follows the documents that change: each voicemail
//! would empty a `PerAccount` cache.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_crdt::Entry;
use fipple_model::{Document, Fields};
use fipple_store::documents::{Documents, TYPE_INDEX, database_of};

/// How many documents are read at a time. Calls wait for the store meanwhile, for under a
/// millisecond.
pub(crate) const BATCH_ROWS: usize = 100;

/// The most keys of one account: 30 MB in memory, or 3 on a router.
pub(crate) const KEYS_MAX: usize = if cfg!(target_pointer_width = "64") { 100_000 } else { 10_000 };

/// With more accounts, or more keys in all of them, the cache starts again.
const ACCOUNTS_CACHED: usize = 4_096;
const KEYS_CACHED: usize = 2 * KEYS_MAX;

/// After more changes in an account, reading its documents again is no slower than following them.
const CHANGES_MAX: usize = 200;

/// Each key with the ID of a document that has it.
pub(crate) type Keys = BTreeSet<(String, String)>;

/// The keys of a document, in an account of this country.
type KeysOf = fn(&Fields, &str) -> Vec<String>;

/// An index of the documents of one kind. Clones share it.
#[derive(Clone)]
pub(crate) struct Followed {
    kind: &'static str,
    keys_of: KeysOf,
    cache: Arc<Mutex<Cache>>,
}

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
    /// Lookups that arrive together share one reading.
    index: tokio::sync::Mutex<Index>,
}

#[derive(Default)]
struct Index {
    country: String,
    keys: Keys,
    by_document: BTreeMap<String, Vec<String>>,
    last_read: Option<String>,
    is_complete: bool,
    /// Changed documents whose keys were taken out, and are still to be read.
    pending: BTreeSet<String>,
}

/// The IDs of the documents with this key.
pub(crate) fn holders<'a>(keys: &'a Keys, key: &'a str) -> impl Iterator<Item = &'a String> {
    let rest = keys.range((key.to_owned(), String::new())..);
    rest.take_while(move |(own, _)| own == key).map(|(_, id)| id)
}

impl Followed {
    pub(crate) fn new(kind: &'static str, keys_of: KeysOf) -> Self {
        Self { kind, keys_of, cache: Arc::default() }
    }

    /// Looks at an account's present keys. If it is canceled, the next lookup continues reading.
    pub(crate) async fn look<T>(
        &self,
        documents: &Documents,
        (account, country): (&str, &str),
        look: impl FnOnce(&Keys) -> T,
    ) -> Result<T, Error> {
        let database = database_of(account);
        let slot = self.cache.locked().slot(documents, &database);
        let mut index = slot.index.lock().await;
        index.invalidate(country, std::mem::take(&mut *slot.changed.locked()));
        self.update(&mut index, documents, &database).await?;
        Ok(look(&index.keys))
    }

    async fn update(
        &self,
        index: &mut Index,
        documents: &Documents,
        database: &str,
    ) -> Result<(), Error> {
        while !index.is_complete {
            let after = index.last_read.clone();
            let page = documents.find_entries(database, TYPE_INDEX, self.kind, after, BATCH_ROWS);
            let page = page.await?;
            page.iter().for_each(|entry| self.add(index, entry));
            index.last_read = page.last().map(|entry| entry.document.clone());
            index.is_complete = page.is_empty();
        }
        while let Some(id) = index.pending.first().cloned() {
            match documents.get(database, &id).await {
                Ok(found) => found.iter().for_each(|entry| self.add(index, entry)),
                Err(error) => {
                    // Otherwise one unreadable document would fail every later lookup.
                    *index = Index::default();
                    return Err(error);
                }
            }
            index.pending.remove(&id);
        }
        Ok(())
    }

    fn add(&self, index: &mut Index, entry: &Entry) {
        let fields = entry.fields();
        if Document(&fields).kind() != self.kind {
            return;
        }
        let id = &entry.document;
        index.remove(id);
        let mut keys = (self.keys_of)(&fields, &index.country);
        keys.truncate(KEYS_MAX - index.keys.len());
        if !keys.is_empty() {
            index.keys.extend(keys.iter().map(|key| (key.clone(), id.clone())));
            index.by_document.insert(id.clone(), keys);
        }
    }
}

impl Cache {
    fn slot(&mut self, documents: &Documents, database: &str) -> Arc<Slot> {
        let (count, places) = documents.changed_since(self.count);
        self.count = Some(count);
        let slots = &mut self.by_database;
        let size = |slot: &Arc<Slot>| slot.index.try_lock().map_or(0, |it| it.keys.len());
        let is_full = !slots.contains_key(database)
            && (slots.len() >= ACCOUNTS_CACHED
                || slots.values().map(size).sum::<usize>() > KEYS_CACHED);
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
            return;
        }
        changed.iter().for_each(|id| self.remove(id));
        self.pending.extend(changed);
    }

    fn remove(&mut self, id: &str) {
        for key in self.by_document.remove(id).unwrap_or_default() {
            self.keys.remove(&(key, id.to_owned()));
        }
    }
}
