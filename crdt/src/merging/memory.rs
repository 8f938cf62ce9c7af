//! Documents that were merged lately. To merge a long history takes milliseconds, and most changes
//! come soon after others of the same document.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

use automerge::{Automerge, Change as Merge, ChangeHash};

use super::Merges;
use super::name::Encoded;
use crate::change::Change;
use crate::locked::locked;

/// How many documents are remembered: with the longest histories they take 10 MB, and 1 MB on a
/// router.
const REMEMBERED: usize = if cfg!(target_pointer_width = "64") { 64 } else { 8 };

/// A document with the changes that are in it.
struct Known {
    changes: BTreeSet<ChangeHash>,
    document: Arc<Automerge>,
}

/// The documents that were merged lately, by what identifies them.
#[derive(Default)]
pub(crate) struct Memory {
    documents: Mutex<VecDeque<(u128, Known)>>,
    /// A bug of the store that merges them.
    pub(crate) bugs: crate::planted::Bugs,
}

impl Memory {
    /// Merges the changes of a document, as far as that has not been done before. One that makes
    /// automerge panic is left out, on all nodes alike: they come in the same order.
    pub(super) fn merge(&self, id: u128, all: &[&Merges]) -> Arc<Automerge> {
        let mut changes: BTreeMap<ChangeHash, &Encoded> = BTreeMap::new();
        for change in all.iter().flat_map(|merges| &merges.changes) {
            changes.insert(change.hash, change);
        }
        let known = self.take(id);
        let known =
            known.filter(|known| known.changes.iter().all(|hash| changes.contains_key(hash)));
        let (document, there) = known
            .map_or_else(Default::default, |known| (Arc::clone(&known.document), known.changes));
        let new = all.iter().flat_map(|merges| &merges.changes);
        let new: Vec<_> = new.filter(|change| !there.contains(&change.hash)).collect();
        let document = if new.is_empty() { document } else { Arc::new(with(&document, &new)) };
        let changes = changes.into_keys().collect();
        self.keep(id, Known { changes, document: Arc::clone(&document) });
        document
    }

    /// Remembers a document that consists of these changes.
    pub(crate) fn remember<'a>(
        &self,
        id: u128,
        changes: impl Iterator<Item = &'a Change>,
        document: Arc<Automerge>,
    ) {
        let merges = changes.filter_map(|change| change.merges.as_ref());
        let changes = merges.flat_map(|merges| &merges.changes).map(|change| change.hash);
        self.keep(id, Known { changes: changes.collect(), document });
    }

    /// Remembers a document after an edit, with the changes that it had before.
    pub(super) fn note_edit(
        &self,
        id: u128,
        mut changes: BTreeSet<ChangeHash>,
        edits: &[Merge],
        document: Arc<Automerge>,
    ) {
        changes.extend(edits.iter().map(Merge::hash));
        self.keep(id, Known { changes, document });
    }

    fn keep(&self, id: u128, known: Known) {
        let mut documents = locked(&self.documents);
        documents.retain(|(one, _)| *one != id);
        documents.push_back((id, known));
        if documents.len() > REMEMBERED {
            documents.pop_front();
        }
    }

    fn take(&self, id: u128) -> Option<Known> {
        let mut documents = locked(&self.documents);
        let place = documents.iter().rposition(|(one, _)| *one == id)?;
        documents.remove(place).map(|(_, known)| known)
    }
}

/// The document with these changes.
fn with(document: &Automerge, new: &[&Encoded]) -> Automerge {
    let apply = |document: &mut Automerge, changes: &[&Encoded]| {
        let changes: Option<Vec<_>> = changes.iter().map(|change| change.parse()).collect();
        let Some(changes) = changes else { return false };
        catch_unwind(AssertUnwindSafe(|| document.apply_changes(changes).is_ok())).unwrap_or(false)
    };
    let mut all = document.clone();
    if apply(&mut all, new) {
        return all;
    }
    let mut all = document.clone();
    for change in new {
        let mut next = all.clone();
        if apply(&mut next, &[change]) {
            all = next;
        }
    }
    all
}

impl std::fmt::Debug for Memory {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Memory")
    }
}
