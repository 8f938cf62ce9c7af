//! Planted bugs.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use super::Planted;
use crate::Store;
use crate::change::Change;

static HAS_SHORT_HISTORIES: AtomicBool = AtomicBool::new(false);

/// Lowers the limit on a history for this process, so that a simulation reaches it.
pub fn shorten_histories() {
    HAS_SHORT_HISTORIES.store(true, Ordering::Relaxed);
}

pub(crate) fn has_short_histories() -> bool {
    HAS_SHORT_HISTORIES.load(Ordering::Relaxed)
}

/// The bug that is planted in a store, if any.
#[derive(Default)]
pub(crate) struct Bugs(OnceLock<Planted>);

impl Bugs {
    pub(crate) fn has(&self, bug: Planted) -> bool {
        self.0.get() == Some(&bug)
    }
}

impl Store {
    /// From now on the store has this bug.
    pub fn plant(&self, bug: Planted) {
        // A store keeps its first bug.
        let _earlier = self.memory().bugs.0.set(bug);
    }
}

/// The changes that a store takes that loses those on which others build.
pub(crate) fn without_bases(known: &[Change], mut new: Vec<Change>) -> Vec<Change> {
    let merges = |change: &Change| change.merges.clone().into_iter().flat_map(|one| one.changes);
    let bases: BTreeSet<_> = known.iter().flat_map(merges).flat_map(|merge| merge.deps).collect();
    new.retain(|change| !merges(change).any(|merge| bases.contains(&merge.hash)));
    new
}
