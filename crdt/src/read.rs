//! Reading: documents, lists, the change feed, and lookups by value.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::Arc;

use fipple_protocol::NodeId;
use redb::ReadTransaction;
use serde_json::{Map, Value};

use crate::change::{Change, ChangeId, SignedChange, is_name};
use crate::document::Document;
use crate::limits::{HISTORY_CHANGES, MAX_PAGE_ROWS, MAX_READ_BYTES};
use crate::merging::{History, Merged, Written, is_marker};
use crate::operation::{Operation, Path};
use crate::records::{
    DatabaseState, DocumentState, ReadTable, Records, Tables, bucket_key, key, key_below,
};
use crate::schema::values_at;
use crate::transaction::claim_key;
use crate::{Entry, Error, Store};

/// A document that has changed, by a write here or by a merge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeedEntry {
    /// The number of the change in its database. It grows with each, and is local to this store.
    pub sequence: u64,
    /// The document's name within the database.
    pub document: String,
    /// Whether the document was deleted.
    pub deleted: bool,
}

/// A change of a document, as far as it is still known.
#[derive(Clone, Debug, PartialEq)]
pub struct PastChange {
    /// What tells it from all others.
    pub id: ChangeId,
    /// The node that wrote it.
    pub author: NodeId,
    /// When, in Unix milliseconds by the cluster's time; none if its author did not know it.
    pub time_ms: Option<u64>,
    /// Whether any of it is still in effect.
    pub counts: bool,
    /// What it did, in its order: the names on the way to a value, and the value; none where it was
    /// removed. A delete of the whole document has no names.
    pub writes: Vec<(Vec<String>, Option<Value>)>,
}

/// A document that has a value by which it is found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claimant {
    /// Its database.
    pub database: String,
    /// Its name.
    pub document: String,
    /// Since when, in Unix milliseconds; the latest time there is if its author did not know.
    pub since_ms: u64,
}

/// A value that must be unique, but appears in several documents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// The name of the index by which the value is unique.
    pub index: String,
    /// The value.
    pub value: String,
    /// The documents that have it. The first one wins.
    pub claimants: Vec<Claimant>,
}

/// A document in which people have written different values to the same field at the same time.
#[derive(Clone, Debug, PartialEq)]
pub struct Contested {
    /// Its database.
    pub database: String,
    /// Its name.
    pub document: String,
    /// The names that lead to each such field, and its values. The last one counts.
    pub fields: Vec<(Vec<String>, Vec<Value>)>,
}

/// All documents as they were when it was taken.
pub struct Snapshot {
    transaction: ReadTransaction,
    /// The key of the last document that was read.
    after: Option<Vec<u8>>,
}

impl Snapshot {
    /// The next documents with their databases, in ascending order: at most [`MAX_PAGE_ROWS`], and
    /// fewer if they are large; none when there are no more.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn next_page(&mut self) -> Result<Vec<(String, Entry)>, Error> {
        let documents = Records::read(&self.transaction, "documents")?;
        let (mut page, mut size_bytes) = (Vec::new(), 0);
        let mut last = self.after.take();
        for row in
            documents.range(&[], from_after(&[], last.clone().as_deref()))?.take(MAX_PAGE_ROWS)
        {
            let (key, content) = row?;
            size_bytes += content.len();
            if size_bytes > MAX_READ_BYTES && !page.is_empty() {
                break;
            }
            let names =
                str::from_utf8(&key).ok().and_then(|key| key.strip_suffix('\0')?.split_once('\0'));
            let read = names.and_then(|(database, document)| {
                Some((database.to_owned(), Entry::read(&content, document)?))
            });
            page.push(read.ok_or_else(|| documents.damaged(&key))?);
            last = Some(key);
        }
        self.after = last;
        Ok(page)
    }
}

impl Store {
    /// Takes a snapshot of the current state. It does not block writes.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`].
    pub fn snapshot(&self) -> Result<Snapshot, Error> {
        self.begin_read().map(|transaction| Snapshot { transaction, after: None })
    }

    /// Whether a document was deleted here, or elsewhere, as long as some member may not know it.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn is_deleted(&self, database: &str, document: &str) -> Result<bool, Error> {
        let key = bucket_key(database, document);
        let state: Option<DocumentState> = self.read(|tables| tables.states.get_value(&key))?;
        Ok(state.is_some_and(|state| state.digest != 0 && !state.live))
    }

    /// Like [`Store::is_deleted`], but also after every member has forgotten the document.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn was_deleted(&self, database: &str, document: &str) -> Result<bool, Error> {
        let trace = self.read(|tables| tables.forgotten.get(&key(&[database, document])))?;
        Ok(self.is_deleted(database, document)?
            || trace.is_some() && self.get(database, document)?.is_none())
    }

    /// Reads a document: nothing if it does not exist or was deleted.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn get(&self, database: &str, document: &str) -> Result<Option<Arc<Entry>>, Error> {
        if let Some(entry) = self.cached(database, document) {
            return Ok(Some(entry));
        }
        // Taken before the read, so that the result cannot replace a newer write in the cache.
        let (moment, key) = (self.cache().moment(), key(&[database, document]));
        let entry = self.read(|Tables { documents, .. }| {
            let Some(content) = documents.get(&key)? else { return Ok(None) };
            Entry::read(&content, document).map(Some).ok_or_else(|| documents.damaged(&key))
        })?;
        let entry = entry.map(Arc::new);
        if let Some(entry) = &entry {
            self.cache().keep(moment, database, entry.clone());
        }
        Ok(entry)
    }

    /// The size of the changes that make up a document, in bytes. Each write reads and stores all
    /// of them.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`].
    pub fn history_bytes(&self, database: &str, document: &str) -> Result<usize, Error> {
        let changes = self.read(|tables| tables.changes.get(&bucket_key(database, document)))?;
        Ok(changes.map_or(0, |changes| changes.len()))
    }

    /// A recently read or written document, from the cache; none on a miss.
    pub fn cached(&self, database: &str, document: &str) -> Option<Arc<Entry>> {
        self.cache().get(database, document)
    }

    /// Reads the documents after the one named `after`, or from the first, in ascending order of
    /// their names: at most `limit`, never more than [`MAX_PAGE_ROWS`], and fewer if they are
    /// large; none when there are no more.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn list(
        &self,
        database: &str,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Vec<Entry>, Error> {
        self.read(|Tables { documents, .. }| {
            let prefix = key(&[database]);
            let after = after.map(|document| key(&[database, document]));
            let rows = documents.range(&prefix, from_after(&prefix, after.as_deref()))?;
            let (mut entries, mut size_bytes) = (Vec::new(), 0);
            for row in rows.take(limit.min(MAX_PAGE_ROWS)) {
                let (key, content) = row?;
                size_bytes += content.len();
                if size_bytes > MAX_READ_BYTES && !entries.is_empty() {
                    break;
                }
                let entry =
                    last_name(&key, &prefix).and_then(|document| Entry::read(&content, document));
                entries.push(entry.ok_or_else(|| documents.damaged(&key))?);
            }
            Ok(entries)
        })
    }

    /// The names of the documents of a database that have a value, by an index of the
    /// [`Schema`](crate::Schema): those after the name `after`, or from the first, and never more
    /// than [`MAX_PAGE_ROWS`].
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn find(
        &self,
        database: &str,
        index: &str,
        value: &str,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Vec<String>, Error> {
        let prefix = key(&[database, index, value]);
        let after = after.map(|document| [prefix.as_slice(), &key(&[document])].concat());
        self.read(|tables| names(&tables.index, &prefix, after.as_deref(), limit))
    }

    /// The databases after the one named `after`, or from the first, in ascending order of their
    /// names: at most `limit`, and never more than [`MAX_PAGE_ROWS`].
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn databases(&self, after: Option<&str>, limit: usize) -> Result<Vec<String>, Error> {
        let after = after.map(|database| key(&[database]));
        self.read(|tables| names(&tables.databases, &[], after.as_deref(), limit))
    }

    /// The documents that have changed after `since`, each at its latest change, oldest first: at
    /// most `limit`, and never more than [`MAX_PAGE_ROWS`]. The sequence of the last is the `since`
    /// of the next call. A `since` beyond this store's sequence comes from another store, or from
    /// its damaged predecessor, so the feed starts from the beginning.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn changes(
        &self,
        database: &str,
        since: u64,
        limit: usize,
    ) -> Result<Vec<FeedEntry>, Error> {
        self.read(|Tables { feed, databases, .. }| {
            let prefix = key(&[database]);
            let state: DatabaseState = databases.get_value(&prefix)?.unwrap_or_default();
            let since = if since > state.sequence { 0 } else { since };
            let after = key_below(&prefix, &since.to_be_bytes());
            let rows = feed.range(&prefix, Bound::Excluded(&after))?;
            let entries = rows.take(limit.min(MAX_PAGE_ROWS)).map(|row| {
                let (key, content) = row?;
                let number = key.get(prefix.len()..).and_then(|number| number.try_into().ok());
                let sequence = number.map(u64::from_be_bytes).ok_or_else(|| feed.damaged(&key))?;
                let (document, deleted) = feed.decode(&key, &content)?;
                Ok(FeedEntry { sequence, document, deleted })
            });
            entries.collect()
        })
    }

    /// What has been done to a document, the latest last: all that still counts, and the last
    /// [`HISTORY_CHANGES`](crate::limits::HISTORY_CHANGES) that this node has seen overwritten.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn history(&self, database: &str, document: &str) -> Result<Vec<PastChange>, Error> {
        let (all, counting) = self.all_changes(database, document)?;
        let history = History::new(&all, self.schema(), self.memory());
        let past = all.iter().filter(|change| !is_marker(change)).map(|change| {
            let merged = history.written(change);
            let (writes, counts) = match merged {
                Some(writes) => {
                    let counts = history.counts(change, &writes);
                    (writes, counts)
                }
                None => (written(change), counting.contains(&change.id())),
            };
            let (id, author) = (change.id(), change.signed.author());
            PastChange { id, author, time_ms: change.time_ms, counts, writes }
        });
        Ok(past.collect())
    }

    /// The fields that a document had after one of its changes, as its author saw them. None if the
    /// change is not known any more, deleted the document, or was made before automerge merged it.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn fields_after(
        &self,
        database: &str,
        document: &str,
        change: ChangeId,
    ) -> Result<Option<Map<String, Value>>, Error> {
        let (all, _) = self.all_changes(database, document)?;
        let found = all.iter().find(|one| one.id() == change);
        Ok(found.and_then(|found| {
            History::new(&all, self.schema(), self.memory()).fields_after(found, self.schema())
        }))
    }

    /// The texts that a field of a document has, and had before its last [`HISTORY_CHANGES`]
    /// changes. `path` has the names that lead to the field.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn latest_texts(
        &self,
        database: &str,
        document: &str,
        path: &[&str],
    ) -> Result<BTreeSet<String>, Error> {
        let (all, _) = self.all_changes(database, document)?;
        let history = History::new(&all, self.schema(), self.memory());
        let merged = all.iter().rev().filter(|change| change.merges.is_some());
        let states = merged.take(HISTORY_CHANGES as usize + 1);
        let states = states.filter_map(|change| history.fields_after(change, self.schema()));
        let present = self.get(database, document)?.map(|entry| entry.fields());
        let text = |fields: &Map<String, Value>| {
            let (first, rest) = path.split_first()?;
            let value = rest.iter().fold(fields.get(*first), |value, name| value?.get(*name));
            value?.as_str().map(str::to_owned)
        };
        let mut texts: BTreeSet<String> =
            states.chain(present).filter_map(|fields| text(&fields)).collect();
        let before = all.iter().filter(|change| change.merges.is_none()).flat_map(written);
        let before = before.filter(|(written, _)| written == path);
        texts.extend(before.filter_map(|(_, value)| Some(value?.as_str()?.to_owned())));
        Ok(texts)
    }

    /// All changes of a document that are still known, in their order, and which of them count.
    fn all_changes(
        &self,
        database: &str,
        document: &str,
    ) -> Result<(Vec<Change>, BTreeSet<ChangeId>), Error> {
        self.read(|tables| {
            let key = key(&[database, document]);
            let damaged = |_| tables.changes.damaged(&key);
            let open = |signed: SignedChange| signed.read().map_err(damaged);
            let counting = tables.changes_of(database, document)?.into_iter().map(open);
            let mut all = counting.collect::<Result<Vec<_>, _>>()?;
            let counting = all.iter().map(Change::id).collect();
            for row in tables.history.range(&key, Bound::Included(&key))? {
                let (key, content) = row?;
                all.push(open(tables.history.decode(&key, &content)?)?);
            }
            all.sort_by_key(Change::rank);
            // A member that lags behind may send again what is in the history already.
            all.dedup_by_key(|change| change.id());
            Ok((all, counting))
        })
    }

    /// What a document takes in the store, its history included, in bytes.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn stored_bytes(&self, database: &str, document: &str) -> Result<usize, Error> {
        self.read(|tables| {
            let key = key(&[database, document]);
            let changes = tables.changes.get(&bucket_key(database, document))?;
            let mut size_bytes = key.len() + changes.map_or(0, |changes| changes.len());
            for records in [&tables.documents, &tables.history] {
                for row in records.range(&key, Bound::Included(&key))? {
                    let (key, content) = row?;
                    size_bytes += key.len() + content.len();
                }
            }
            Ok(size_bytes)
        })
    }

    /// The documents that claim a unique value; the first one wins. `database` matters only if the
    /// value is unique per database.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn claimants(
        &self,
        index: &str,
        database: &str,
        value: &str,
    ) -> Result<Vec<Claimant>, Error> {
        let declared = self.schema().indexes.iter().find(|declared| declared.name == index);
        let Some(scope) = declared.and_then(|index| index.unique) else { return Ok(Vec::new()) };
        self.read(|tables| {
            read_claimants(&tables.claims, &claim_key(index, scope, database, value))
        })
    }

    /// Those of these documents that have a value in one of these fields, in the order of
    /// [`Store::claimants`]. This is for values that no unique index covers. Their times last until
    /// a document's history is compacted, and are then that of its last change before.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn claimants_among(
        &self,
        database: &str,
        documents: &[String],
        fields: &[&[&str]],
        value: &str,
    ) -> Result<Vec<Claimant>, Error> {
        let mut claimants = Vec::new();
        for name in documents {
            let (mut changes, counting) = self.all_changes(database, name)?;
            changes.retain(|change| counting.contains(&change.id()));
            let document = Document::new(changes, self.memory().clone());
            let content = document.content(self.schema());
            let present = content.fields();
            let times = fields.iter().filter_map(|path| {
                let values = values_at(&mut path.iter().copied(), &present);
                values.iter().any(|own| own == value).then(|| {
                    let path = [*path, &[value]].concat();
                    document.written_at_ms(&content, &path).unwrap_or(u64::MAX)
                })
            });
            if let Some(since_ms) = times.min() {
                let database = database.to_owned();
                claimants.push(Claimant { database, document: name.clone(), since_ms });
            }
        }
        Ok(earliest_first(claimants))
    }

    /// The unique values that appear in several documents: at most [`MAX_PAGE_ROWS`].
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn conflicts(&self) -> Result<Vec<Conflict>, Error> {
        self.read(|tables| {
            let rows = tables.conflicts.range(&[], Bound::Unbounded)?;
            let conflicts = rows.take(MAX_PAGE_ROWS).map(|row| {
                let (key, _) = row?;
                let parts: Vec<&str> =
                    str::from_utf8(&key).unwrap_or_default().split('\0').collect();
                let [index, _, value, _] = parts[..] else {
                    return Err(tables.conflicts.damaged(&key));
                };
                let claimants = read_claimants(&tables.claims, &key)?;
                Ok(Conflict { index: index.to_owned(), value: value.to_owned(), claimants })
            });
            conflicts.collect()
        })
    }
}

impl Store {
    /// The documents in which people have written different values to the same field at the same
    /// time, until somebody writes this field again: never more than [`MAX_PAGE_ROWS`].
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn contested(&self) -> Result<Vec<Contested>, Error> {
        let keys = self.read(|tables| {
            let rows = tables.contested.range(&[], Bound::Unbounded)?.take(MAX_PAGE_ROWS);
            rows.map(|row| row.map(|(key, _)| key)).collect::<Result<Vec<_>, _>>()
        })?;
        let names = keys
            .iter()
            .filter_map(|key| str::from_utf8(key).ok()?.strip_suffix('\0')?.split_once('\0'));
        let contested = names.map(|(database, document)| {
            let (changes, counting) = self.all_changes(database, document)?;
            let changes: Vec<Change> =
                changes.into_iter().filter(|change| counting.contains(&change.id())).collect();
            let merged = Merged::new(&changes, self.schema(), self.memory());
            let fields = merged.map(|merged| merged.contested()).unwrap_or_default();
            let (database, document) = (database.to_owned(), document.to_owned());
            Ok(Contested { database, document, fields: fields.into_iter().collect() })
        });
        contested.collect()
    }
}

/// The names that end the keys below `prefix`.
fn names(
    records: &Records<ReadTable>,
    prefix: &[u8],
    after: Option<&[u8]>,
    limit: usize,
) -> Result<Vec<String>, Error> {
    let rows = records.range(prefix, from_after(prefix, after))?;
    let names = rows.take(limit.min(MAX_PAGE_ROWS)).map(|row| {
        let (key, _) = row?;
        last_name(&key, prefix).map(str::to_owned).ok_or_else(|| records.damaged(&key))
    });
    names.collect()
}

/// The documents whose claims begin with `prefix`, the earliest first.
pub(crate) fn read_claimants<T: redb::ReadableTable<&'static [u8], &'static [u8]>>(
    claims: &Records<T>,
    prefix: &[u8],
) -> Result<Vec<Claimant>, Error> {
    let claimants = claims.range(prefix, Bound::Included(prefix))?.take(MAX_PAGE_ROWS).map(|row| {
        let (key, content) = row?;
        let names = key
            .get(prefix.len()..)
            .and_then(|names| str::from_utf8(names).ok())
            .unwrap_or_default();
        let mut names = names.split('\0').map(str::to_owned);
        match (names.next(), names.next()) {
            (Some(database), Some(document)) if is_name(&document) => {
                Ok(Claimant { database, document, since_ms: claims.decode(&key, &content)? })
            }
            _ => Err(claims.damaged(&key)),
        }
    });
    Ok(earliest_first(claimants.collect::<Result<_, _>>()?))
}

/// The rule by which a value goes to one document, the same on every node.
fn earliest_first(mut claimants: Vec<Claimant>) -> Vec<Claimant> {
    claimants.sort_by(|one, other| {
        let by_name = || (&one.database, &one.document).cmp(&(&other.database, &other.document));
        one.since_ms.cmp(&other.since_ms).then_with(by_name)
    });
    claimants
}

/// What a change wrote before automerge merged documents.
fn written(change: &Change) -> Vec<Written> {
    let value = |json| Some(serde_json::from_str(json).unwrap_or(Value::Null));
    let names = |path: Path<'_>| path.into_iter().map(str::to_owned).collect();
    let written = change.operations().filter_map(|operation| match operation {
        Operation::Put { path, json } => Some((names(path), value(json))),
        Operation::Remove { path } => Some((names(path), None)),
        Operation::Delete { .. } => Some((Vec::new(), None)),
        _ => None,
    });
    written.collect()
}

/// Where rows begin that come after the one with the key `after`, or are all those below `prefix`.
pub(crate) fn from_after<'a>(prefix: &'a [u8], after: Option<&'a [u8]>) -> Bound<&'a [u8]> {
    after.map_or(Bound::Included(prefix), Bound::Excluded)
}

/// The name that follows `prefix` in a key, as its last part.
pub(crate) fn last_name<'a>(key: &'a [u8], prefix: &[u8]) -> Option<&'a str> {
    let name = key.strip_prefix(prefix)?.strip_suffix(&[0])?;
    str::from_utf8(name).ok()
}
