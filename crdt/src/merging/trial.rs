//! Tries changes that other nodes have sent before they become part of a document: some malformed
//! ones make automerge panic, or leave a document that it cannot read.
//!
//! Of 60,000 changes with a correct checksum and a few altered bytes, 14.7% made automerge panic
//! and 3.5% left a document that could not be loaded.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use automerge::{Automerge, Change as Merge, ChangeHash, ReadDoc};

use super::name::Encoded;
use super::read::{Ranks, Reader};
use super::{Memory, Merges};
use crate::change::Change;

/// The outcome for one change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trial {
    Harmless,
    /// It builds on changes that are not here yet.
    Early,
    Malformed,
}

/// Tries changes of one document.
pub(crate) struct Tester {
    known: Arc<Automerge>,
}

impl Tester {
    /// `known` are the changes that are here, of all generations.
    pub(crate) fn new(known: &[Change], memory: &Memory) -> Self {
        let Some(first) = known.first() else { return Self { known: Arc::default() } };
        let merges: Vec<&Merges> =
            known.iter().filter_map(|change| change.merges.as_ref()).collect();
        Self { known: memory.merge(first.document_id(), &merges) }
    }

    /// Tries a change upon what it builds on, and nothing else. So the outcome is the same on all
    /// nodes.
    pub(crate) fn test(&mut self, change: &Change, is_trusted: bool) -> Trial {
        let Some(merges) = &change.merges else { return Trial::Harmless };
        let Some(first) = merges.changes.first() else { return Trial::Harmless };
        if first.deps.iter().any(|hash| self.known.get_change_by_hash(hash).is_none()) {
            return Trial::Early;
        }
        let Some(merges) = self.parse(&merges.changes) else { return Trial::Malformed };
        let known = &*self.known;
        let tried = catch_unwind(AssertUnwindSafe(|| {
            let tried = try_upon_its_bases(known, &first.deps, &merges, is_trusted)?;
            if known.get_heads() == first.deps {
                return Some(tried);
            }
            let mut all = known.clone();
            all.apply_changes(merges.clone()).ok()?;
            Some(all)
        }));
        match tried {
            Ok(Some(all)) => {
                self.known = Arc::new(all);
                Trial::Harmless
            }
            Ok(None) | Err(_) => Trial::Malformed,
        }
    }

    /// Tries changes together: one by one, a long history would take minutes. If it fails, nothing
    /// has happened.
    pub(crate) fn test_all(&mut self, changes: &[Change], are_trusted: bool) -> bool {
        let (mut all, mut merged) = (Vec::new(), BTreeMap::new());
        for merges in changes.iter().filter_map(|change| change.merges.as_ref()) {
            let Some(first) = merges.changes.first() else { continue };
            let last = first
                .deps
                .iter()
                .map(|hash| merged.get(hash).copied().or_else(|| self.last_operation(hash)));
            let last = last.collect::<Option<Vec<u64>>>();
            let Some(last) = last.map(|last| last.into_iter().max().unwrap_or_default()) else {
                return false;
            };
            let Some(changes) = parse(&merges.changes, last) else { return false };
            merged.extend(changes.iter().map(|change| (change.hash(), change.max_op())));
            all.extend(changes);
        }
        let mut document = Automerge::clone(&self.known);
        let tried = AssertUnwindSafe(|| {
            document.apply_changes(all).is_ok() && (are_trusted || can_be_loaded(&document))
        });
        if !catch_unwind(tried).unwrap_or_default() {
            return false;
        }
        self.known = Arc::new(document);
        true
    }

    fn parse(&self, changes: &[Encoded]) -> Option<Vec<Merge>> {
        let last = changes.first()?.deps.iter().map(|hash| self.last_operation(hash));
        parse(changes, last.max().flatten().unwrap_or_default())
    }

    /// The number of the last operation in a change; none if it is not known.
    fn last_operation(&self, change: &ChangeHash) -> Option<u64> {
        self.known.get_change_by_hash(change).map(|change| change.max_op())
    }

    /// The document with all changes that were harmless.
    pub(crate) fn into_document(self) -> Arc<Automerge> {
        self.known
    }
}

/// Reads changes of which each builds on the one before it. Their operations have to be numbered
/// from where those end that the first builds on: otherwise a change could win against all later
/// ones.
fn parse(changes: &[Encoded], mut last: u64) -> Option<Vec<Merge>> {
    let mut previous = None;
    let parsed = changes.iter().map(|change| {
        let merge = change.parse()?;
        let is_next = previous.is_none_or(|hash| change.deps == [hash]);
        let is_numbered = merge.start_op().get() == last + 1;
        (previous, last) = (Some(change.hash), merge.max_op());
        (is_next && is_numbered).then_some(merge)
    });
    parsed.collect()
}

/// What changes make of the document that they build on; none if that is of no use.
fn try_upon_its_bases(
    known: &Automerge,
    bases: &[ChangeHash],
    merges: &[Merge],
    is_trusted: bool,
) -> Option<Automerge> {
    let mut document = match bases {
        [] => Automerge::new(),
        bases if known.get_heads() == bases => known.clone(),
        bases => known.fork_at(bases).ok()?,
    };
    document.apply_changes(merges.to_vec()).ok()?;
    (is_trusted || can_be_loaded(&document)).then_some(document)
}

/// Whether automerge reads from the document what it has written. Some malformed changes spoil
/// that, and later edits with it.
fn can_be_loaded(document: &Automerge) -> bool {
    let Ok(loaded) = Automerge::load(&document.save()) else { return false };
    let ranks = Ranks::new();
    loaded.get_heads() == document.get_heads()
        && Reader::now(&loaded, &ranks).fields() == Reader::now(document, &ranks).fields()
}
