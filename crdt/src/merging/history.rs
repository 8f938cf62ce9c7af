//! What each change did, and what a document was after it.

use std::sync::Arc;

use automerge::{Automerge, ChangeHash, ReadDoc};
use serde_json::{Map, Value};

use super::read::{Ranks, Reader};
use super::{Memory, Merged, Merges, ranks, without_doubles};
use crate::Schema;
use crate::change::Change;

/// A value that was written, with the names of the fields that lead to it; none if it was removed.
pub(crate) type Written = (Vec<String>, Option<Value>);

/// All that automerge knows of a document, older generations included.
pub(crate) struct History {
    document: Arc<Automerge>,
    ranks: Ranks,
    present: Option<Merged>,
}

impl History {
    pub(crate) fn new(changes: &[Change], schema: &Schema, memory: &Memory) -> Self {
        let merges: Vec<&Merges> =
            changes.iter().filter_map(|change| change.merges.as_ref()).collect();
        let id = changes.first().map(Change::document_id).unwrap_or_default();
        let (document, ranks) = (memory.merge(id, &merges), ranks(changes));
        Self { document, ranks, present: Merged::new(changes, schema, memory) }
    }

    /// What a change wrote; none if it was written before automerge.
    pub(crate) fn written(&self, change: &Change) -> Option<Vec<Written>> {
        let Some(edit) = change.merges.as_ref()?.changes.last() else { return Some(Vec::new()) };
        let (before, after) = (self.fields_at(&edit.deps), self.fields_at(&[edit.hash]));
        let mut written = Vec::new();
        compare(&before, &after, &mut Vec::new(), &mut written);
        Some(written)
    }

    /// Whether something that a change wrote is still there.
    pub(crate) fn counts(&self, change: &Change, written: &[Written]) -> bool {
        let Some(present) = &self.present else { return false };
        let Some(edit) = change.merges.as_ref().and_then(|merges| merges.changes.last()) else {
            return false;
        };
        written.iter().any(|(path, value)| {
            let path: Vec<&str> = path.iter().map(String::as_str).collect();
            let mut names = path.iter();
            let first = names.next().and_then(|name| present.fields().get(*name));
            let there = names.fold(first, |value, name| value?.get(name));
            there.is_some() && there == value.as_ref() && present.is_by(&path, edit.hash)
        })
    }

    /// The fields as a change's author saw them just after making it.
    pub(crate) fn fields_after(
        &self,
        change: &Change,
        schema: &Schema,
    ) -> Option<Map<String, Value>> {
        let edit = change.merges.as_ref()?.changes.last()?;
        if !self.knows(&[edit.hash]) {
            return None;
        }
        let mut fields = self.fields_at(&[edit.hash]);
        without_doubles(&mut fields, schema);
        Some(fields)
    }

    fn knows(&self, changes: &[ChangeHash]) -> bool {
        changes.iter().all(|hash| self.document.get_change_by_hash(hash).is_some())
    }

    /// Empty if something is missing that these changes build on.
    fn fields_at(&self, heads: &[ChangeHash]) -> Map<String, Value> {
        if heads.is_empty() || !self.knows(heads) {
            return Map::new();
        }
        Reader::now(&self.document, &self.ranks).at(heads).fields()
    }
}

fn compare(
    before: &Map<String, Value>,
    after: &Map<String, Value>,
    path: &mut Vec<String>,
    written: &mut Vec<Written>,
) {
    for name in before.keys().filter(|name| !after.contains_key(*name)) {
        written.push(([path.as_slice(), std::slice::from_ref(name)].concat(), None));
    }
    for (name, value) in after.iter().filter(|(name, value)| before.get(*name) != Some(value)) {
        path.push(name.clone());
        let empty = Map::new();
        match (before.get(name), value) {
            (Some(Value::Object(before)), Value::Object(after)) => {
                compare(before, after, path, written);
            }
            (None, Value::Object(after)) if !after.is_empty() => {
                compare(&empty, after, path, written);
            }
            _ => written.push((path.clone(), Some(value.clone()))),
        }
        path.pop();
    }
}
