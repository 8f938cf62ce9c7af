//! Bugs that the simulator plants in stores, for its checkers to find. They exist only with the
//! feature `planted`, which the simulator's own package of these sources enables.

use std::collections::BTreeSet;

use crate::Store;
use crate::change::Change;

/// A bug in a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Planted {
    /// A change is taken though one that it builds on is missing, which then counts as known.
    LosesBases,
    /// The history of a document begins anew with each write, whoever has not seen the old one.
    BeginsAnewEarly,
    /// A delete names only as many changes as fit into one.
    ShortDeletes,
}

impl Store {
    /// From now on the store has this bug.
    pub fn plant(&self, bug: Planted) {
        // A store has one for good.
        let _earlier = self.memory().planted.set(bug);
    }
}

/// The changes that a store takes that loses those on which others build.
pub(crate) fn without_bases(known: &[Change], mut new: Vec<Change>) -> Vec<Change> {
    let merges = |change: &Change| change.merges.clone().into_iter().flat_map(|one| one.changes);
    let bases: BTreeSet<_> = known.iter().flat_map(merges).flat_map(|merge| merge.deps).collect();
    new.retain(|change| !merges(change).any(|merge| bases.contains(&merge.hash)));
    new
}
