//! The documents with the longest histories, because each write of one is slow.

use std::sync::{Mutex, MutexGuard};

use crate::Store;
use crate::limits::GENERATION_BYTES;
use crate::locked::locked;
use crate::transaction::Loaded;

/// With this much besides its largest change, a history is long overdue for compaction.
const LONG_BYTES: usize = 4 * GENERATION_BYTES;

/// How many are remembered: as many as a warning can name.
const KEPT: usize = 5;

/// A document whose history has not been compacted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LongHistory {
    /// The database.
    pub database: String,
    /// The document.
    pub document: String,
    /// The size of its changes.
    pub size_bytes: usize,
    /// The number of its latest change, which every member has to acknowledge.
    pub sequence: u64,
}

/// The longest first.
#[derive(Default)]
pub(crate) struct Longest(Mutex<Vec<LongHistory>>);

impl Longest {
    fn all(&self) -> MutexGuard<'_, Vec<LongHistory>> {
        locked(&self.0)
    }

    /// Takes note of a document that has changed.
    pub(crate) fn note(&self, Loaded { database, name, state, document, .. }: &Loaded) {
        let sizes = document.changes().iter().map(|change| change.signed.size_bytes());
        let (size_bytes, mut all): (usize, _) = (sizes.clone().sum(), self.all());
        all.retain(|one| (&one.database, &one.document) != (database, name));
        if state.live && size_bytes > LONG_BYTES + sizes.max().unwrap_or_default() {
            let (database, document, sequence) = (database.clone(), name.clone(), state.sequence);
            let place = all.partition_point(|one| one.size_bytes > size_bytes);
            all.insert(place, LongHistory { database, document, size_bytes, sequence });
            all.truncate(KEPT);
        }
    }
}

impl Store {
    /// The longest histories among the documents that have changed since the store was opened.
    pub fn long_histories(&self) -> Vec<LongHistory> {
        self.longest().all().clone()
    }
}
