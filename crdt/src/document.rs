//! A document: the changes that are still in effect, and the value they produce.
//!
//! automerge merges them (`merging`), unless they are older than that (`compat::registers`).
//!
//! A delete lists the changes it has seen. If it missed one, the whole document survives.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Map, Value};

use crate::change::{Change, ChangeId};
use crate::compat::registers::{Node, Written};
use crate::limits::MAX_TRIALS;
use crate::merging::{Memory, Merged, Tester, Trial, absorbed, needed};
use crate::{Error, Schema, Verifier};

/// The changes of a document that count, the last one last.
#[derive(Clone, Debug, Default)]
pub(crate) struct Document {
    changes: Vec<Change>,
    /// The store's cache of recent merges.
    memory: Arc<Memory>,
}

impl Document {
    /// A document of these changes, all of which count.
    pub(crate) fn new(changes: Vec<Change>, memory: Arc<Memory>) -> Self {
        Self { changes, memory }
    }

    pub(crate) fn memory(&self) -> &Memory {
        &self.memory
    }

    pub(crate) fn changes(&self) -> &[Change] {
        &self.changes
    }

    pub(crate) fn has(&self, id: ChangeId) -> bool {
        self.changes.iter().any(|change| change.id() == id)
    }

    /// Whether automerge merges it.
    pub(crate) fn is_merging(&self) -> bool {
        self.changes.iter().any(|change| change.merges.is_some())
    }

    /// What automerge has made of the changes; none if it has written none of them.
    pub(crate) fn merged(&self, schema: &Schema) -> Option<Merged> {
        Merged::new(&self.changes, schema, &self.memory)
    }

    /// What the changes have made, whether it is deleted or not.
    pub(crate) fn content(&self, schema: &Schema) -> Content<'_> {
        match self.merged(schema) {
            Some(merged) => Content::Merged(Box::new(merged)),
            None => Content::Registers(self.tree()),
        }
    }

    /// Those of these changes that automerge can merge. Changes that build on others that are not
    /// here are left out: they come again, together with these.
    pub(crate) fn tried(
        &self,
        mut new: Vec<Change>,
        verifier: &dyn Verifier,
        refused: &mut Vec<Error>,
    ) -> Vec<Change> {
        if new.iter().all(|change| change.merges.is_none()) {
            return new;
        }
        new.sort_by_key(Change::rank);
        if self.memory.bugs.has(crate::Planted::LosesBases) {
            return crate::planted::without_bases(&self.changes, new);
        }
        let mut tester = Tester::new(&self.changes, &self.memory);
        let is_trusted = |change: &Change| verifier.trusts(change.signed.author());
        if !tester.test_all(&new, new.iter().all(is_trusted)) {
            let mut left = MAX_TRIALS;
            new.retain(|change| {
                let trial = match left {
                    0 => Trial::Early,
                    _ => tester.test(change, is_trusted(change)),
                };
                left -= usize::from(trial != Trial::Early);
                if trial == Trial::Malformed {
                    refused.push(change.signed.invalid("automerge cannot merge it"));
                }
                trial == Trial::Harmless
            });
        }
        if let Some(first) = new.first() {
            let all = self.changes.iter().chain(&new);
            self.memory.remember(first.document_id(), all, tester.into_document());
        }
        new
    }

    /// Adds changes that the document lacks. Returns those, new or old, that are now overwritten.
    pub(crate) fn merge(&mut self, changes: Vec<Change>) -> Vec<Change> {
        self.changes.extend(changes);
        if self.changes.len() == 1 {
            // Nothing can have been overwritten. This is the case for most fetched documents.
            return Vec::new();
        }
        self.changes.sort_by_key(Change::rank);
        let counting = self.counting();
        self.keep(&counting)
    }

    /// Keeps the changes at these places; the others are returned.
    fn keep(&mut self, places: &BTreeSet<usize>) -> Vec<Change> {
        let mut place = 0..;
        let (kept, gone) = std::mem::take(&mut self.changes)
            .into_iter()
            .partition(|_| place.next().is_some_and(|place| places.contains(&place)));
        self.changes = kept;
        gone
    }

    /// The places of the changes that count.
    fn counting(&self) -> BTreeSet<usize> {
        if self.is_merging() {
            return needed(&self.changes, &self.deleted());
        }
        let mut counting = BTreeSet::new();
        self.tree().collect_places(&mut counting);
        let deleted = self.deleted();
        let deletes =
            self.changes.iter().enumerate().filter(|(_, change)| change.deletes().is_some());
        counting.extend(
            deletes.filter(|(_, delete)| !deleted.contains(&delete.id())).map(|(place, _)| place),
        );
        counting
    }

    /// All that the deletes have seen.
    pub(crate) fn deleted(&self) -> BTreeSet<ChangeId> {
        self.changes.iter().filter_map(Change::deletes).flatten().collect()
    }

    /// Whether the document exists.
    pub(crate) fn is_live(&self) -> bool {
        let (deleted, absorbed) = (self.deleted(), absorbed(&self.changes));
        let is_gone = |id| deleted.contains(&id) || absorbed.contains(&id);
        self.changes.iter().any(|change| change.deletes().is_none() && !is_gone(change.id()))
    }

    /// Drops and returns the changes that only remove values which are already gone, or all changes
    /// if the document is deleted. They are not needed once every member has them.
    pub(crate) fn forget(&mut self) -> Vec<ChangeId> {
        let mut needed = BTreeSet::new();
        if self.is_live() && self.is_merging() {
            let all = self.changes.iter().enumerate();
            let written = all.filter(|(_, change)| change.deletes().is_none());
            needed.extend(written.map(|(place, _)| place));
        } else if self.is_live() {
            self.tree().collect_holding(&mut needed);
            let mut written = Written::default();
            for (place, change) in self.changes.iter().enumerate() {
                // Dropping the removal would bring back an older change's value.
                if needed.contains(&place) || change.removed().any(|path| written.is_at(&path)) {
                    needed.insert(place);
                    written.add(change);
                }
            }
        }
        self.keep(&needed).iter().map(Change::id).collect()
    }

    /// Drops these changes. Those that were there are returned.
    pub(crate) fn drop_all(&mut self, ids: &BTreeSet<ChangeId>) -> Vec<ChangeId> {
        let (gone, kept) = std::mem::take(&mut self.changes)
            .into_iter()
            .partition(|change| ids.contains(&change.id()));
        self.changes = kept;
        let gone: Vec<Change> = gone;
        gone.iter().map(Change::id).collect()
    }

    /// When a value was written, in Unix milliseconds: none if its author did not know the time.
    pub(crate) fn written_at_ms(&self, content: &Content<'_>, path: &[&str]) -> Option<u64> {
        match content {
            Content::Registers(tree) => self.written_in_tree_at_ms(tree, path),
            Content::Merged(merged) => merged.written_at_ms(path),
        }
    }
}

/// What the changes of a document have made.
pub(crate) enum Content<'a> {
    /// Values of which the last one wins.
    Registers(Node<'a>),
    /// What automerge has merged.
    Merged(Box<Merged>),
}

impl Content<'_> {
    pub(crate) fn fields(&self) -> Map<String, Value> {
        match self {
            Self::Registers(tree) => tree.fields(),
            Self::Merged(merged) => merged.fields().clone(),
        }
    }

    /// Whether people have written different values to a field at the same time.
    pub(crate) fn is_contested(&self) -> bool {
        matches!(self, Self::Merged(merged) if !merged.contested().is_empty())
    }
}
