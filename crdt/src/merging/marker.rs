//! Finds the deletions that concurrent edits have undone.
//!
//! Every release forgets a delete once all members have it, even if the document has survived. So a
//! *marker* goes with it: a change that edits nothing, and that the delete names like any other.
//! If the document stays deleted, both are forgotten. If it survives, so does the marker, also on
//! members that do not know what it means.

use std::collections::BTreeSet;

use minicbor::{Decode, Encode};

use super::{absorbed, live, to_operations, with_bases};
use crate::change::{Change, ChangeId};
use crate::operation::Operations;

/// What is left of a deletion that was undone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Trace {
    /// The marker, or else the delete.
    #[n(0)]
    pub(crate) change: ChangeId,
    /// When it was made, in Unix milliseconds, if that is known.
    #[n(1)]
    pub(crate) time_ms: Option<u64>,
    #[n(2)]
    pub(crate) is_marker: bool,
}

/// The marker for the deletion of a document with these changes.
pub(crate) fn marker(changes: &[Change]) -> Operations {
    let merges = changes.iter().filter_map(|change| change.merges.as_ref());
    let generation = merges.map(|merges| merges.generation).max().unwrap_or_default();
    to_operations(generation, vec![ChangeId::DELETION], &[])
}

pub(crate) fn is_marker(change: &Change) -> bool {
    let Some(merges) = &change.merges else { return false };
    merges.changes.is_empty() && merges.absorbed == [ChangeId::DELETION]
}

/// The markers among the changes of a live document, and the deletes that have none.
pub(crate) fn undone(changes: &[Change]) -> Vec<Trace> {
    let deletes = || changes.iter().filter_map(|change| Some((change, change.deletes()?)));
    if deletes().next().is_some() && !continues_deleted(changes) {
        return Vec::new();
    }
    // A delete names all that its marker has absorbed.
    let unmarked = deletes().filter(|(_, seen)| !seen.contains(&ChangeId::DELETION));
    let markers = changes.iter().filter(|change| is_marker(change));
    let trace = |change: &Change| Trace {
        change: change.id(),
        time_ms: change.time_ms,
        is_marker: is_marker(change),
    };
    markers.chain(unmarked.map(|(delete, _)| delete)).map(trace).collect()
}

/// Whether a document goes back to what was deleted. It does not if a node that had already
/// forgotten the old one has created it again.
fn continues_deleted(changes: &[Change]) -> bool {
    let deleted: BTreeSet<ChangeId> =
        changes.iter().filter_map(Change::deletes).flatten().collect();
    with_bases(changes, &live(changes)).into_iter().any(|place| {
        let change = &changes[place];
        change.merges.is_none()
            || deleted.contains(&change.id())
            || !absorbed(std::slice::from_ref(change)).is_disjoint(&deleted)
    })
}
