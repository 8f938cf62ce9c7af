//! Store maintenance: discarding obsolete data, and repairing disk damage.

use std::collections::BTreeSet;
use std::ops::{Bound, Range};

use redb::ReadableTable;

use crate::change::ChangeId;
use crate::document::Document;
use crate::limits::{
    FORGOTTEN_CHANGES, FORGOTTEN_MS, GENERATION_BYTES, HISTORY_CHANGES, MAX_PAGE_ROWS,
};
use crate::merging::is_marker;
use crate::message::Elsewhere;
use crate::read::{from_after, last_name};
use crate::records::{
    DatabaseState, DocumentState, Forgotten, Records, Tables, bucket_key, key, key_below, names_in,
    split,
};
use crate::transaction::{Loaded, Transaction};
use crate::{Error, Part, Store};

impl Store {
    /// A page of the databases after the one named `after`, in the order of their names, each with
    /// the numbers of those of its changes that [`Store::forget`] has not looked at.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn not_forgotten(
        &self,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Vec<(String, Range<u64>)>, Error> {
        self.read(|Tables { databases, .. }| {
            let after = after.map(|database| key(&[database]));
            let rows = databases.range(&[], from_after(&[], after.as_deref()))?;
            let states = rows.take(limit.min(MAX_PAGE_ROWS)).map(|row| {
                let (key, content) = row?;
                let name = last_name(&key, &[]).ok_or_else(|| databases.damaged(&key))?;
                let state: DatabaseState = databases.decode(&key, &content)?;
                Ok((name.to_owned(), state.forgotten..state.sequence))
            });
            states.collect()
        })
    }

    /// The last sequence of a database passed to [`Store::forget`] as acknowledged by every member.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn heard_by_all(&self, database: &str) -> Result<u64, Error> {
        Ok(self.read(|tables| tables.database(database))?.forgotten)
    }

    /// Forgets deleted documents and removed fields that every member has heard of. Until then they
    /// must be kept, or a node that was offline could bring them back.
    ///
    /// `acknowledged` is the sequence up to which every member that keeps the database has all
    /// changes. To compute it, track [`Received::in_step`](crate::Received::in_step) for each
    /// member, and reset that after a repair. Returns whether there is more to do. The first store
    /// to forget notifies the others: see [`Verifier::believes`](crate::Verifier::believes).
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::WritesRefused`], [`Error::DamagedStore`],
    /// [`Error::DamagedRecord`].
    pub fn forget(&self, database: &str, acknowledged: u64, now_ms: u64) -> Result<bool, Error> {
        self.tidy_with(database, acknowledged, now_ms, Document::forget)
    }

    /// [`Store::forget`] for a store that others do not believe: it waits to be told what to
    /// forget. If it went first, the digests would differ, and nobody could tell what it has heard.
    ///
    /// # Errors
    /// As for [`Store::forget`].
    pub fn tidy(&self, database: &str, acknowledged: u64, now_ms: u64) -> Result<bool, Error> {
        self.tidy_with(database, acknowledged, now_ms, |_| Vec::new())
    }

    fn tidy_with(
        &self,
        database: &str,
        acknowledged: u64,
        now_ms: u64,
        forget: fn(&mut Document) -> Vec<ChangeId>,
    ) -> Result<bool, Error> {
        let DatabaseState { forgotten: begun, sequence, .. } =
            self.read(|tables| tables.database(database))?;
        let acknowledged = acknowledged.min(sequence);
        if acknowledged <= begun {
            return Ok(false);
        }
        let changed = self.changes(database, begun, MAX_PAGE_ROWS)?;
        let reached = if changed.len() == MAX_PAGE_ROWS {
            changed.last().map(|last| last.sequence)
        } else {
            None
        };
        let reached = reached.map_or(acknowledged, |reached| reached.min(acknowledged));
        self.commit(|transaction| {
            transaction.expire(database, acknowledged, now_ms)?;
            let mut has_forgotten = false;
            for entry in changed.iter().filter(|entry| entry.sequence <= reached) {
                let mut loaded = transaction.load(database, &entry.document)?;
                let gone = forget(&mut loaded.document);
                has_forgotten |= !gone.is_empty();
                transaction.keep_without(&mut loaded, gone, now_ms)?;
                transaction.settle(&mut loaded)?;
            }
            let state = transaction.database(database)?;
            state.forgotten = reached;
            state.sequence += u64::from(has_forgotten);
            Ok(reached < acknowledged)
        })
    }

    /// Forgets what another store has forgotten: it knew that every member had heard of it.
    pub(crate) fn forget_too(
        &self,
        database: &str,
        documents: Vec<(String, Vec<ChangeId>)>,
    ) -> Result<(), Error> {
        let all =
            documents.into_iter().map(|(document, gone)| (document, gone.into_iter().collect()));
        let all: Vec<(String, BTreeSet<ChangeId>)> = all.collect();
        let is_here = self.read(|tables| {
            let mut here = Vec::new();
            for (document, gone) in &all {
                let changes = tables.changes_of(database, document)?;
                here.push(changes.iter().any(|change| gone.contains(&change.id())));
            }
            Ok(here)
        })?;
        let concerned: Vec<_> = all
            .into_iter()
            .zip(is_here)
            .filter_map(|(one, is_here)| is_here.then_some(one))
            .collect();
        if concerned.is_empty() {
            return Ok(());
        }
        self.commit(|transaction| {
            for (document, gone) in &concerned {
                let mut loaded = transaction.load(database, document)?;
                let gone = loaded.document.drop_all(gone);
                transaction.keep_without(&mut loaded, gone, 0)?;
            }
            transaction.database(database)?.sequence += 1;
            Ok(())
        })
    }

    /// Removes a database that this node should not keep, or should fetch again. Readers of its
    /// change feed see the documents as deleted; other nodes are not notified.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::WritesRefused`], [`Error::DamagedStore`],
    /// [`Error::DamagedRecord`].
    pub fn discard(&self, database: &str) -> Result<(), Error> {
        while self.commit(|transaction| transaction.discard(database))? {}
        Ok(())
    }

    /// Removes documents that do not belong to the part of a database that this store keeps, unless
    /// they have changed since another store had them in this state. They are returned.
    pub(crate) fn drop_documents(
        &self,
        elsewhere: Elsewhere,
        part: &Part,
    ) -> Result<Vec<(String, String)>, Error> {
        let Elsewhere { database, documents } = elsewhere;
        self.commit(|transaction| {
            let mut dropped = Vec::new();
            for (name, digest) in &documents {
                let mut loaded = transaction.load(&database, name)?;
                let fields = loaded.document.content(transaction.schema()).fields();
                if loaded.state.digest as u64 == *digest && !part.has(name, &fields) {
                    transaction.remove(&mut loaded)?;
                    dropped.push((database.clone(), name.clone()));
                }
            }
            Ok(dropped)
        })
    }

    /// Removes damaged records and rebuilds derived data from the rest. Other members see from the
    /// digest which changes are missing and resend them; until then a document reads as before.
    /// Returns the documents with missing changes.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::WritesRefused`], [`Error::DamagedStore`].
    pub fn repair(&self) -> Result<Vec<(String, String)>, Error> {
        let lost = self.commit(|transaction| {
            let lost = transaction.tables.take_out_damaged()?;
            transaction.rebuild()?;
            Ok(lost)
        })?;
        self.cache().clear();
        let names = lost.iter().filter_map(|key| names_in(key));
        Ok(names.map(|(database, document)| (database.to_owned(), document.to_owned())).collect())
    }
}

impl Transaction<'_> {
    /// Stores a document without these changes, and records them so that they are not accepted
    /// again.
    fn keep_without(
        &mut self,
        loaded: &mut Loaded,
        gone: Vec<ChangeId>,
        now_ms: u64,
    ) -> Result<(), Error> {
        if gone.is_empty() {
            return Ok(());
        }
        let Forgotten { mut changes, .. } = self.forgotten(loaded)?;
        changes.extend(gone);
        let sequence = self.database(&loaded.database)?.sequence + 1;
        self.tables
            .forgotten
            .put_value(&loaded.key(), Forgotten { at_ms: now_ms, changes, sequence })?;
        let fields =
            loaded.document.is_live().then(|| loaded.document.content(self.schema()).fields());
        // A node that had forgotten the old document has recreated it. Or one that never had it has
        // created it too, which shows as an undone deletion only now that the delete is gone.
        if fields != loaded.fields || loaded.document.changes().iter().any(is_marker) {
            return self.publish(loaded, &[]);
        }
        self.keep_changes(loaded)?;
        self.tables.states.put_value(&loaded.bucket_key(), loaded.state)
    }

    /// Lets the next write start a new generation if the history is long. Every member has all of
    /// it.
    fn settle(&mut self, loaded: &mut Loaded) -> Result<(), Error> {
        let changes = loaded.document.changes();
        let size_bytes: usize = changes.iter().map(|change| change.signed.size_bytes()).sum();
        if !loaded.document.is_merging() || size_bytes < GENERATION_BYTES {
            return Ok(());
        }
        loaded.state.settled = Some(loaded.state.sequence);
        self.tables.states.put_value(&loaded.bucket_key(), loaded.state)
    }

    /// Clears away the traces of what was forgotten long ago, and by everybody.
    fn expire(&mut self, database: &str, acknowledged: u64, now_ms: u64) -> Result<(), Error> {
        let prefix = key(&[database]);
        let (mut expired, mut changed) = (Vec::new(), Vec::new());
        for row in self.tables.forgotten.range(&prefix, Bound::Included(&prefix))? {
            let (key, content) = row?;
            let mut forgotten: Forgotten = self.tables.forgotten.decode(&key, &content)?;
            let by_all = forgotten.sequence <= acknowledged;
            if forgotten.at_ms == 0 {
                forgotten.at_ms = now_ms;
                changed.push((key, forgotten));
            } else if by_all && now_ms.saturating_sub(forgotten.at_ms) > FORGOTTEN_MS {
                // A clock that was set back makes it wait, at worst as long again.
                expired.push(key);
            } else if by_all && forgotten.changes.len() > FORGOTTEN_CHANGES {
                forgotten.changes.drain(..forgotten.changes.len() - FORGOTTEN_CHANGES);
                changed.push((key, forgotten));
            }
        }
        changed
            .iter()
            .try_for_each(|(key, forgotten)| self.tables.forgotten.put_value(key, forgotten))?;
        for document_key in expired {
            self.tables.forgotten.remove(&document_key)?;
            let Some(document) = last_name(&document_key, &prefix) else { continue };
            let loaded = self.load(database, document)?;
            if loaded.state.digest != 0 || loaded.fields.is_some() {
                continue;
            }
            self.tables.states.remove(&bucket_key(database, document))?;
            self.tables.feed.remove(&key_below(&prefix, &loaded.state.sequence.to_be_bytes()))?;
            self.remove_history(&loaded)?;
        }
        Ok(())
    }

    /// Removes some documents of a database. Whether there are more is returned.
    fn discard(&mut self, database: &str) -> Result<bool, Error> {
        let prefix = key(&[database]);
        let mut names = BTreeSet::new();
        for row in self.tables.changes.range(&prefix, Bound::Included(&prefix))?.take(MAX_PAGE_ROWS)
        {
            names.extend(names_in(&row?.0).map(|(_, document)| document.to_owned()));
        }
        for records in [&self.tables.documents, &self.tables.forgotten] {
            for row in records.range(&prefix, Bound::Included(&prefix))?.take(MAX_PAGE_ROWS) {
                names.extend(last_name(&row?.0, &prefix).map(str::to_owned));
            }
        }
        for name in &names {
            let mut loaded = self.load(database, name)?;
            self.remove(&mut loaded)?;
        }
        Ok(!names.is_empty())
    }

    /// Removes a document with all traces of it.
    fn remove(&mut self, loaded: &mut Loaded) -> Result<(), Error> {
        self.tables.forgotten.remove(&loaded.key())?;
        self.remove_history(loaded)?;
        loaded.document = Document::default();
        self.publish(loaded, &[])
    }

    pub(crate) fn remove_history(&mut self, loaded: &Loaded) -> Result<(), Error> {
        let (key, end) = (loaded.key(), loaded.state.history);
        (end.saturating_sub(HISTORY_CHANGES)..end).try_for_each(|place| {
            self.tables.history.remove(&key_below(&key, &place.to_be_bytes()))
        })
    }

    /// Rebuilds everything that is derived from the documents' changes.
    fn rebuild(&mut self) -> Result<(), Error> {
        for key in self.tables.databases.keys()? {
            if let Some(database) = last_name(&key, &[]) {
                self.database(database)?;
            }
        }
        let buckets = self.tables.buckets.keys()?;
        buckets.iter().try_for_each(|key| self.tables.buckets.remove(key))?;
        // A document whose changes are gone is still read, and counts as one that is not here.
        for document_key in self.tables.documents.keys()? {
            let Some((database, document)) = split(&document_key) else { continue };
            let state_key = bucket_key(database, document);
            if self.tables.changes.get(&state_key)?.is_none() {
                let mut state: DocumentState =
                    self.tables.states.get_value(&state_key)?.unwrap_or_default();
                (state.digest, state.live) = (0, true);
                self.tables.states.put_value(&state_key, state)?;
            }
        }
        for state_key in self.tables.changes.keys()? {
            let Some((database, document)) = names_in(&state_key) else { continue };
            if self.tables.states.get(&state_key)?.is_none() {
                // Without one it would count as unknown.
                self.tables.states.put_value(&state_key, DocumentState::default())?;
            }
            let mut loaded = self.load(database, document)?;
            // The digests are summed up from nothing, and every value is put into its index.
            (loaded.state.digest, loaded.fields) = (0, None);
            self.publish(&mut loaded, &[])?;
        }
        Ok(())
    }
}

impl Tables<crate::records::WriteTable<'_>> {
    /// Removes all damaged records, and returns the keys of the changes that were among them.
    fn take_out_damaged(&mut self) -> Result<Vec<Vec<u8>>, Error> {
        let lost = self.changes.remove_damaged()?;
        for records in [
            &mut self.states,
            &mut self.buckets,
            &mut self.documents,
            &mut self.feed,
            &mut self.history,
            &mut self.index,
            &mut self.claims,
            &mut self.conflicts,
            &mut self.contested,
            &mut self.undeleted,
            &mut self.forgotten,
            &mut self.outgoing,
        ] {
            records.remove_damaged()?;
        }
        // Feed numbers must keep rising, or readers would miss changes.
        for key in self.databases.remove_damaged()? {
            let last = self.feed.range(&key, Bound::Included(&key))?.filter_map(Result::ok).last();
            let number = last.and_then(|(feed_key, _)| feed_key.get(key.len()..)?.try_into().ok());
            let sequence = number.map_or(0, u64::from_be_bytes);
            self.databases
                .put_value(&key, DatabaseState { sequence, ..DatabaseState::default() })?;
        }
        for key in self.databases.keys()? {
            let state: DatabaseState = self.databases.get_value(&key)?.unwrap_or_default();
            self.databases.put_value(&key, DatabaseState { digest: 0, ..state })?;
        }
        Ok(lost)
    }
}

impl Records<crate::records::WriteTable<'_>> {
    fn remove_damaged(&mut self) -> Result<Vec<Vec<u8>>, Error> {
        let damaged = self.damaged_keys()?;
        damaged.iter().try_for_each(|key| self.remove(key))?;
        Ok(damaged)
    }
}

impl<T: ReadableTable<&'static [u8], &'static [u8]>> Records<T> {
    pub(crate) fn keys(&self) -> Result<Vec<Vec<u8>>, Error> {
        let rows = self.range(&[], Bound::Unbounded)?;
        rows.map(|row| Ok(row?.0)).collect()
    }
}
