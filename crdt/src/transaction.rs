//! Changes of documents that reach the disk together, with all that follows from them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use redb::{ReadableTable, WriteTransaction};
use serde_json::{Map, Value};

use crate::cache::Published;
use crate::change::{Change, ChangeId, SignedChange, is_name};
use crate::document::{Content, Document};
use crate::limits::{HISTORY_CHANGES, MAX_COUNTER_STEP};
use crate::longest::Longest;
use crate::merging::{Memory, erased};
use crate::outgoing::Announced;
use crate::records::{
    DatabaseState, DocumentState, Forgotten, Tables, WriteTable, bucket, bucket_key, digest, key,
    key_below,
};
use crate::schema::{Index, Scope};
use crate::{Announcer, Entry, Error, Order, Revision, Schema, Store, UndeleteRule};

/// The key of the counter from which databases begin.
pub(crate) const BEGINNING: &str = "beginning";

/// A document taken out of the store to be changed.
pub(crate) struct Loaded {
    pub(crate) database: String,
    pub(crate) name: String,
    pub(crate) state: DocumentState,
    pub(crate) document: Document,
    /// The fields that reads return; none if the document does not exist.
    pub(crate) fields: Option<Map<String, Value>>,
    /// The revision of those fields.
    pub(crate) revision: Revision,
}

impl Loaded {
    /// A document that the store has never heard of.
    fn nothing(database: &str, name: &str, memory: Arc<Memory>) -> Self {
        Self {
            database: database.to_owned(),
            name: name.to_owned(),
            state: DocumentState::default(),
            document: Document::new(Vec::new(), memory),
            fields: None,
            revision: Revision::default(),
        }
    }

    pub(crate) fn key(&self) -> Vec<u8> {
        key(&[&self.database, &self.name])
    }

    pub(crate) fn invalid(&self, reason: &'static str) -> Error {
        let (database, document) = (self.database.clone(), self.name.clone());
        Error::InvalidDocument { database, document, reason }
    }

    pub(crate) fn bucket_key(&self) -> Vec<u8> {
        bucket_key(&self.database, &self.name)
    }
}

/// A write transaction over all tables.
pub(crate) struct Transaction<'a> {
    pub(crate) tables: Tables<WriteTable<'a>>,
    schema: &'a Schema,
    pub(crate) orders: &'static [Order],
    pub(crate) on_undelete: UndeleteRule,
    /// Whether documents that automerge does not merge yet are written so that it does.
    pub(crate) merges: bool,
    /// What was merged lately.
    memory: Arc<Memory>,
    longest: &'a Longest,
    databases: BTreeMap<String, DatabaseState>,
    /// The digests of buckets, by their keys: many documents of one change in a commit.
    buckets: BTreeMap<Vec<u8>, u64>,
    /// What readers will see.
    published: Vec<Published>,
    pub(crate) announcer: Option<&'a dyn Announcer>,
    pub(crate) announced: Announced,
}

impl<T: ReadableTable<&'static [u8], &'static [u8]>> Tables<T> {
    /// The changes of a document that count.
    pub(crate) fn changes_of(
        &self,
        database: &str,
        document: &str,
    ) -> Result<Vec<SignedChange>, Error> {
        Ok(self.changes.get_value(&bucket_key(database, document))?.unwrap_or_default())
    }

    pub(crate) fn database(&self, database: &str) -> Result<DatabaseState, Error> {
        if let Some(state) = self.databases.get_value(&key(&[database]))? {
            return Ok(state);
        }
        let counter = self.store.get_value(&key(&[BEGINNING]))?.unwrap_or_default();
        Ok(DatabaseState { counter, ..DatabaseState::default() })
    }
}

impl<'a> Transaction<'a> {
    pub(crate) fn begin(
        transaction: &'a WriteTransaction,
        store: &'a Store,
    ) -> Result<Self, Error> {
        Ok(Self {
            tables: Tables::write(transaction)?,
            schema: store.schema(),
            orders: store.orders,
            on_undelete: store.on_undelete,
            merges: store.merges(),
            memory: store.memory().clone(),
            longest: store.longest(),
            databases: BTreeMap::new(),
            buckets: BTreeMap::new(),
            published: Vec::new(),
            announcer: store.announcer().get().map(|announcer| &**announcer),
            announced: Announced::default(),
        })
    }

    /// What readers will see when it is committed; none if nothing was changed.
    pub(crate) fn finish(mut self) -> Result<Option<Vec<Published>>, Error> {
        if self.databases.is_empty() && !self.announced.is_removed {
            return Ok(None);
        }
        for (database, state) in &self.databases {
            self.tables.databases.put_value(&key(&[database]), state)?;
        }
        for (bucket_key, digest) in &self.buckets {
            self.tables.buckets.put_value(bucket_key, digest)?;
        }
        Ok(Some(self.published))
    }

    pub(crate) fn schema(&self) -> &'a Schema {
        self.schema
    }

    /// The state of a database, to be changed.
    pub(crate) fn database(&mut self, database: &str) -> Result<&mut DatabaseState, Error> {
        if !self.databases.contains_key(database) {
            self.databases.insert(database.to_owned(), self.tables.database(database)?);
        }
        Ok(self.databases.entry(database.to_owned()).or_default())
    }

    pub(crate) fn load(&self, database: &str, name: &str) -> Result<Loaded, Error> {
        let state: Option<DocumentState> =
            self.tables.states.get_value(&bucket_key(database, name))?;
        let Some(state) = state else {
            return Ok(Loaded::nothing(database, name, self.memory.clone()));
        };
        let key = key(&[database, name]);
        let damaged = |_| self.tables.changes.damaged(&bucket_key(database, name));
        let changes = self.tables.changes_of(database, name)?.into_iter().map(SignedChange::read);
        let document =
            Document::new(changes.collect::<Result<_, _>>().map_err(damaged)?, self.memory.clone());
        let entry = match self.tables.documents.get(&key)? {
            Some(content) => Some(
                Entry::read(&content, name).ok_or_else(|| self.tables.documents.damaged(&key))?,
            ),
            None => None,
        };
        let revision = entry.as_ref().map(|entry| entry.revision).unwrap_or_default();
        let fields = entry.map(|entry| entry.fields());
        let (database, name) = (database.to_owned(), name.to_owned());
        Ok(Loaded { database, name, state, document, fields, revision })
    }

    /// The changes of a document that every member has, and that are gone from here.
    pub(crate) fn forgotten(&self, loaded: &Loaded) -> Result<Forgotten, Error> {
        if loaded.state == DocumentState::default() {
            return Ok(Forgotten::default());
        }
        Ok(self.tables.forgotten.get_value(&loaded.key())?.unwrap_or_default())
    }

    /// Keeps a document as it is now, with all that follows from it, and tells the feed.
    pub(crate) fn publish(
        &mut self,
        loaded: &mut Loaded,
        overwritten: &[Change],
    ) -> Result<(), Error> {
        self.keep_history(loaded, overwritten)?;
        let counter = loaded.document.changes().last().map_or(0, |change| change.counter);
        let state = self.database(&loaded.database)?;
        // A faulty member's counters must not exhaust the database's counter.
        state.counter =
            state.counter.max(counter.min(state.counter.saturating_add(MAX_COUNTER_STEP)));
        state.sequence += 1;
        let (sequence, before) = (state.sequence, loaded.state.sequence);
        self.keep_changes(loaded)?;

        let (live, content) = (loaded.document.is_live(), loaded.document.content(self.schema));
        let mut fields = live.then(|| content.fields());
        self.keep_undeleted(loaded, fields.as_mut())?;
        self.keep_indexes(loaded, &content, fields.as_ref())?;
        if live && content.is_contested() {
            self.tables.contested.put(&loaded.key(), &[])?;
        } else {
            self.tables.contested.remove(&loaded.key())?;
        }
        let document_key = loaded.key();
        let entry = fields.as_ref().map(|fields| Entry::new(&loaded.name, fields));
        loaded.revision = entry.as_ref().map(|entry| entry.revision).unwrap_or_default();
        match &entry {
            Some(entry) => self.tables.documents.put(&document_key, &entry.to_record())?,
            None => self.tables.documents.remove(&document_key)?,
        }
        let database_key = key(&[&loaded.database]);
        if before > 0 {
            self.tables.feed.remove(&key_below(&database_key, &before.to_be_bytes()))?;
        }
        self.tables
            .feed
            .put_value(&key_below(&database_key, &sequence.to_be_bytes()), (&loaded.name, !live))?;
        loaded.state = DocumentState { sequence, live, ..loaded.state };
        loaded.fields = fields;
        self.longest.note(loaded);
        self.tables.states.put_value(&loaded.bucket_key(), loaded.state)?;
        self.published.push((loaded.database.clone(), loaded.name.clone(), entry.map(Arc::new)));
        Ok(())
    }

    /// Keeps the changes of a document, and brings the digests up to date.
    pub(crate) fn keep_changes(&mut self, loaded: &mut Loaded) -> Result<(), Error> {
        let changes = loaded.document.changes();
        let (before, now) = (loaded.state.digest, digest(&loaded.key(), changes));
        loaded.state.digest = now;
        if changes.is_empty() {
            self.tables.changes.remove(&loaded.bucket_key())?;
        } else {
            let signed: Vec<_> = changes.iter().map(|change| &change.signed).collect();
            self.tables.changes.put_value(&loaded.bucket_key(), signed)?;
        }
        self.database(&loaded.database)?.digest ^= before ^ now;
        let bucket_key = key_below(&key(&[&loaded.database]), &[bucket(&loaded.name)]);
        if !self.buckets.contains_key(&bucket_key) {
            let digest = self.tables.buckets.get_value(&bucket_key)?.unwrap_or_default();
            self.buckets.insert(bucket_key.clone(), digest);
        }
        *self.buckets.entry(bucket_key).or_default() ^= before as u64 ^ now as u64;
        Ok(())
    }

    /// Keeps the latest changes that others have overwritten, unless they are erased.
    fn keep_history(&mut self, loaded: &mut Loaded, overwritten: &[Change]) -> Result<(), Error> {
        let (key, erased) = (loaded.key(), erased(loaded.document.changes()));
        if overwritten.iter().any(|change| erased.contains(&change.id())) {
            return self.remove_history(loaded);
        }
        for change in overwritten {
            let place = loaded.state.history;
            self.tables
                .history
                .put_value(&key_below(&key, &place.to_be_bytes()), &change.signed)?;
            if let Some(oldest) = place.checked_sub(HISTORY_CHANGES) {
                self.tables.history.remove(&key_below(&key, &oldest.to_be_bytes()))?;
            }
            loaded.state.history += 1;
        }
        Ok(())
    }

    /// The latest changes of a document that others have overwritten.
    pub(crate) fn overwritten(&self, loaded: &Loaded) -> Result<Vec<ChangeId>, Error> {
        let (key, end) = (loaded.key(), loaded.state.history);
        let mut all = Vec::new();
        for place in end.saturating_sub(HISTORY_CHANGES)..end {
            let change: Option<SignedChange> =
                self.tables.history.get_value(&key_below(&key, &place.to_be_bytes()))?;
            all.extend(change.map(|change| change.id()));
        }
        Ok(all)
    }

    fn keep_indexes(
        &mut self,
        loaded: &Loaded,
        content: &Content<'_>,
        fields: Option<&Map<String, Value>>,
    ) -> Result<(), Error> {
        self.keep_orders((&loaded.database, &loaded.name), loaded.fields.as_ref(), fields)?;
        for index in self.schema.indexes {
            let values = |fields: Option<&Map<String, Value>>| -> BTreeSet<String> {
                fields.map(|fields| values(index, fields)).unwrap_or_default()
            };
            let (old, new) = (values(loaded.fields.as_ref()), values(fields));
            for value in old.difference(&new) {
                self.tables.index.remove(&key(&[
                    &loaded.database,
                    index.name,
                    value,
                    &loaded.name,
                ]))?;
            }
            for value in new.difference(&old) {
                self.tables
                    .index
                    .put(&key(&[&loaded.database, index.name, value, &loaded.name]), &[])?;
            }
            let Some(scope) = index.unique else { continue };
            let is_in_scope = fields.is_some_and(|fields| scope.contains(fields));
            // An unchanged value may also have been written elsewhere at an earlier time.
            for value in old.union(&new) {
                let written_at_ms = (is_in_scope && new.contains(value)).then(|| {
                    let path: Vec<&str> =
                        index.path.iter().copied().chain([value.as_str()]).collect();
                    loaded.document.written_at_ms(content, &path).unwrap_or(u64::MAX)
                });
                let claims = claim_key(index.name, scope, &loaded.database, value);
                self.keep_claim(&claims, &loaded.key(), written_at_ms)?;
            }
        }
        Ok(())
    }

    /// Notes since when a document claims a value; none if it does not. `claims` is the
    /// [`claim_key`] of the value.
    pub(crate) fn keep_claim(
        &mut self,
        claims: &[u8],
        document_key: &[u8],
        since_ms: Option<u64>,
    ) -> Result<(), Error> {
        let claim = [claims, document_key].concat();
        match since_ms {
            Some(since_ms) => self.tables.claims.put_value(&claim, since_ms)?,
            None => self.tables.claims.remove(&claim)?,
        }
        if self.tables.claims.range(claims, Bound::Included(claims))?.take(2).count() > 1 {
            self.tables.conflicts.put(claims, &[])
        } else {
            self.tables.conflicts.remove(claims)
        }
    }
}

/// The values of an index that can be part of a key.
pub(crate) fn values(index: &Index, fields: &Map<String, Value>) -> BTreeSet<String> {
    index.values(fields).into_iter().filter(|value| is_name(value)).collect()
}

/// What the keys of all claims to a value begin with.
pub(crate) fn claim_key(index: &str, scope: Scope, database: &str, value: &str) -> Vec<u8> {
    // No database has an empty name.
    key(&[index, if scope.is_everywhere() { "" } else { database }, value])
}
