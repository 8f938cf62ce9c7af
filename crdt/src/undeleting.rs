//! Lists the documents that were deleted on one node, and that an edit on another has brought back.
//!
//! A document stays listed until it is deleted again, or patched with [`KEPT_FIELD`]. All stores
//! with the same changes list the same marked deletions. One without a marker, which an older
//! release has made, is listed only by the stores that saw its delete.

use std::ops::Bound;

use serde_json::{Map, Value};

use crate::change::SignedChange;
use crate::limits::MAX_PAGE_ROWS;
use crate::merging::{Trace, absorbed, marker, undone};
use crate::records::{key, split};
use crate::transaction::{Loaded, Transaction};
use crate::write::sign;
use crate::{Error, Origin, Store};

/// The field that is true in a document that [`OnUndelete::Flag`] applies to. The store derives it:
/// only a create can set it, so that it survives a backup, and no write can remove it.
pub const UNDELETED_FIELD: &str = "pvt_undeleted";

/// A patch that gives this field a new value withdraws the deletions that this store knows of.
pub const KEPT_FIELD: &str = "pvt_kept";

/// What follows when a concurrent edit undoes the deletion of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnUndelete {
    /// Nothing.
    Ignore,
    /// [`Store::undeleted`] lists it.
    List,
    /// It is listed, and has [`UNDELETED_FIELD`] if the deletion was marked.
    Flag,
}

/// Chooses by a document's database and fields. All nodes should choose the same.
pub type UndeleteRule = fn(&str, &Map<String, Value>) -> OnUndelete;

/// A document whose deletion was undone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undeleted {
    /// Its database.
    pub database: String,
    /// Its name.
    pub document: String,
    /// When it was last deleted, in Unix milliseconds, if that is known.
    pub deleted_at_ms: Option<u64>,
}

impl Store {
    /// Follows this rule. [`Store::complete_indexes`] applies it to the documents that exist
    /// already.
    #[must_use]
    pub fn with_undelete_rule(mut self, rule: UndeleteRule) -> Self {
        self.on_undelete = rule;
        self
    }

    /// The documents whose deletion was undone, in one database or in all: at most
    /// [`MAX_PAGE_ROWS`].
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`], [`Error::DamagedRecord`].
    pub fn undeleted(&self, database: Option<&str>) -> Result<Vec<Undeleted>, Error> {
        let prefix = key(database.as_slice());
        self.read(|tables| {
            let table = &tables.undeleted;
            let rows = table.range(&prefix, Bound::Included(&prefix))?.take(MAX_PAGE_ROWS);
            let all = rows.map(|row| {
                let (key, content) = row?;
                let (database, document) = split(&key).ok_or_else(|| table.damaged(&key))?;
                let traces: Vec<Trace> = table.decode(&key, &content)?;
                Ok(Undeleted {
                    database: database.to_owned(),
                    document: document.to_owned(),
                    deleted_at_ms: traces.iter().filter_map(|trace| trace.time_ms).max(),
                })
            });
            all.collect()
        })
    }
}

impl Transaction<'_> {
    /// Whether it matters if the deletion of a document with these fields is undone.
    pub(crate) fn is_watched(&self, loaded: &Loaded, fields: &Map<String, Value>) -> bool {
        loaded.document.is_merging()
            && (self.on_undelete)(&loaded.database, fields) != OnUndelete::Ignore
    }

    /// Adds a marker to a document, which the caller still has to publish.
    pub(crate) fn mark(
        loaded: &mut Loaded,
        counter: u64,
        origin: Origin<'_>,
    ) -> Result<SignedChange, Error> {
        let change = sign(loaded, counter, marker(loaded.document.changes()), origin)?;
        let signed = change.signed.clone();
        // A marker overwrites nothing.
        loaded.document.merge(vec![change]);
        Ok(signed)
    }

    /// What this store has noted about a document's undone deletions.
    pub(crate) fn traces(&self, loaded: &Loaded) -> Result<Vec<Trace>, Error> {
        Ok(self.tables.undeleted.get_value(&loaded.key())?.unwrap_or_default())
    }

    /// Lists a document or takes it off the list, and flags its fields, which are none if it is
    /// deleted.
    pub(crate) fn keep_undeleted(
        &mut self,
        loaded: &Loaded,
        fields: Option<&mut Map<String, Value>>,
    ) -> Result<(), Error> {
        let earlier = self.traces(loaded)?;
        let mut traces = Vec::new();
        if let Some(fields) = fields {
            fields.remove(UNDELETED_FIELD);
            if self.is_watched(loaded, fields) {
                traces = present_traces(loaded, &earlier);
            }
            if traces.iter().any(|trace| trace.is_marker)
                && (self.on_undelete)(&loaded.database, fields) == OnUndelete::Flag
            {
                fields.insert(UNDELETED_FIELD.to_owned(), true.into());
            }
        }
        if traces == earlier {
            Ok(())
        } else if traces.is_empty() {
            self.tables.undeleted.remove(&loaded.key())
        } else {
            self.tables.undeleted.put_value(&loaded.key(), traces)
        }
    }

    /// Lists a live document if it came back while an older release had the store.
    pub(crate) fn find_undeleted(&mut self, database: &str, document: &str) -> Result<(), Error> {
        let mut loaded = self.load(database, document)?;
        let Some(fields) = &loaded.fields else { return Ok(()) };
        if !self.is_watched(&loaded, fields) {
            return Ok(());
        }
        if fields.contains_key(UNDELETED_FIELD) || !undone(loaded.document.changes()).is_empty() {
            return self.publish(&mut loaded, &[]);
        }
        // A live document has nothing to forget but a delete. One that was created again would also
        // have forgotten its first life, and have no change from before that.
        let forgotten = self.forgotten(&loaded)?;
        let merged = loaded.document.changes().iter().filter(|change| change.merges.is_some());
        let mut times = merged.filter_map(|change| change.time_ms);
        if let [change] = forgotten.changes[..]
            && times.any(|time_ms| forgotten.at_ms == 0 || time_ms < forgotten.at_ms)
            && !fields.contains_key(KEPT_FIELD)
        {
            let traces = vec![Trace { change, time_ms: None, is_marker: false }];
            self.tables.undeleted.put_value(&loaded.key(), traces)?;
        }
        Ok(())
    }
}

/// The traces among a document's changes, or else the `earlier` ones of deletes without a marker,
/// which have been forgotten since.
fn present_traces(loaded: &Loaded, earlier: &[Trace]) -> Vec<Trace> {
    let changes = loaded.document.changes();
    let traces = undone(changes);
    if !traces.is_empty() || earlier.is_empty() || earlier.iter().any(|trace| trace.is_marker) {
        return traces;
    }
    let withdrawn = absorbed(changes);
    earlier.iter().filter(|trace| !withdrawn.contains(&trace.change)).copied().collect()
}
