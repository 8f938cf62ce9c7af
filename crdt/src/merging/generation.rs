//! Compacts a document's history by starting a new generation from its current state.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use automerge::{Automerge, AutomergeError, Change as Merge};
use serde_json::{Map, Value};

use super::edit::edit;
use super::{NOT_MERGED, Wish, absorbed, to_operations};
use crate::Schema;
use crate::change::{Change, ChangeId};
use crate::document::Document;
use crate::limits::{MAX_MERGES, MAX_OPERATIONS, named_changes};
use crate::operation::Operations;
use crate::schema::{identity, text};

/// Why a deleted document with a very long history cannot be created again yet.
const NOT_FORGOTTEN: &str = "it can be created again once every member has heard that it was \
                             deleted: start the members that are down, or remove them";

/// The changes to absorb first, if a history is too long to compact in one step. Later changes
/// build on all of them, so they stay until the new generation begins.
pub(super) fn surplus(changes: &[Change]) -> Option<Vec<ChangeId>> {
    let absorbed = absorbed(changes);
    let left: Vec<_> = changes.iter().filter(|change| !absorbed.contains(&change.id())).collect();
    if left.len() <= named_changes() {
        return None;
    }
    let merges = left.iter().filter_map(|change| change.merges.as_ref());
    let bases: BTreeSet<_> =
        merges.flat_map(|merges| &merges.changes).flat_map(|merge| &merge.deps).collect();
    let is_base = |change: &&&Change| {
        let edit = change.merges.as_ref().and_then(|merges| merges.changes.last());
        edit.is_some_and(|edit| bases.contains(&edit.hash))
    };
    Some(left.iter().filter(is_base).map(|change| change.id()).take(named_changes()).collect())
}

/// Nodes that begin a generation with the same state at the same time write the same bytes, so that
/// automerge recognises them as one.
pub(super) fn begin(
    document: &Document,
    target: &Map<String, Value>,
    wish: &Wish<'_>,
    schema: &Schema,
) -> Result<Operations, &'static str> {
    let changes = document.changes();
    let mut anew = Arc::new(Automerge::new());
    let (mut merges, mut present) = (Vec::new(), Map::new());
    if !wish.is_new {
        let content = document.content(schema);
        let fields = content.fields();
        if fields == *target && !wish.begins_anew {
            return Ok(Operations::default());
        }
        let mut times = Times::default();
        for (path, value) in schema.unique_paths(&fields) {
            let names: Vec<&str> = path.iter().map(String::as_str).chain([&*value]).collect();
            if let Some(time_ms) = document.written_at_ms(&content, &names) {
                times.of_unique.insert([path, vec![value]].concat(), time_ms);
            }
        }
        let latest = changes.iter().filter_map(|change| change.time_ms).max().unwrap_or_default();
        times.latest = latest.max(times.of_unique.values().copied().max().unwrap_or_default());
        merges = present_state(&mut anew, &fields, &times).map_err(|_| NOT_MERGED)?;
        present = fields;
    }
    merges.extend(edit(&mut anew, &present, wish.time_ms, target).map_err(|_| NOT_MERGED)?);
    document.memory().note_edit(wish.id, BTreeSet::new(), &merges, anew);
    let generation = changes.iter().filter_map(|change| change.merges.as_ref());
    let generation = generation.map(|merges| merges.generation).max().map_or(0, |last| last + 1);
    let mut known: BTreeSet<_> = changes.iter().map(Change::id).collect();
    if !wish.begins_anew {
        // Some node may still have what is gone from here.
        known.extend(document.deleted());
        known.extend(absorbed(changes));
        known.remove(&ChangeId::ERASURE);
        known.remove(&ChangeId::DELETION);
    } else if known.len() > named_changes() {
        // Every member has the changes that absorbed them.
        known = &known - &absorbed(changes);
    }
    known.extend(wish.overwritten);
    if known.len() > MAX_OPERATIONS {
        return Err(NOT_FORGOTTEN);
    }
    Ok(to_operations(generation, wish.absorbs(known), &merges))
}

/// When values were written, in Unix milliseconds. For most of them it does not matter. If two
/// documents have the same unique value, the one that had it first wins.
#[derive(Default)]
struct Times {
    of_unique: BTreeMap<Vec<String>, u64>,
    latest: u64,
}

/// Writes the present state: one change for each time that matters.
fn present_state(
    document: &mut Arc<Automerge>,
    fields: &Map<String, Value>,
    times: &Times,
) -> Result<Vec<Merge>, AutomergeError> {
    let all: BTreeSet<u64> = times.of_unique.values().copied().chain([times.latest]).collect();
    // The edit itself comes on top.
    let step = all.len().div_ceil(MAX_MERGES - 1).max(1);
    let (mut changes, mut present) = (Vec::new(), Map::new());
    for time_ms in all.into_iter().rev().step_by(step).collect::<BTreeSet<_>>() {
        let known = times.until(&Value::Object(fields.clone()), &mut Vec::new(), time_ms);
        let Some(Value::Object(known)) = known else { continue };
        changes.extend(edit(document, &present, Some(time_ms), &known)?);
        present = known;
    }
    Ok(changes)
}

impl Times {
    /// The part of a value that had been written by then; none if there was nothing.
    fn until(&self, value: &Value, path: &mut Vec<String>, time_ms: u64) -> Option<Value> {
        let mut inner = |name: String, value: &Value| {
            path.push(name);
            let value = self.until(value, path, time_ms);
            path.pop();
            value
        };
        match value {
            Value::Object(fields) if !fields.is_empty() => {
                let known = fields
                    .iter()
                    .filter_map(|(name, value)| Some((name.clone(), inner(name.clone(), value)?)));
                Some(known.collect::<Map<_, _>>())
                    .filter(|known| !known.is_empty())
                    .map(Value::Object)
            }
            Value::Array(elements) if !elements.is_empty() => {
                let known = elements.iter().filter_map(|one| inner(text(identity(one)), one));
                Some(known.collect::<Vec<_>>()).filter(|known| !known.is_empty()).map(Value::Array)
            }
            _ => {
                let of_field = [path.as_slice(), &[text(value)]].concat();
                let time = self.of_unique.get(path).or_else(|| self.of_unique.get(&of_field));
                (*time.unwrap_or(&self.latest) <= time_ms).then(|| value.clone())
            }
        }
    }
}
