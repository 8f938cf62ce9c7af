//! Documents whose changes automerge merges.
//!
//! A [`SignedChange`](crate::SignedChange) carries the bytes of one automerge change. A document
//! keeps them all as its history, until a node starts a new generation: one change that holds the
//! current state and absorbs all older ones. Concurrent edits to an older generation are replayed
//! in order on the current one, until the next write absorbs them too. Documents from before
//! automerge are converted the same way on their next write.
//!
//! Generations exist because automerge has no compaction (its issues 348, 740 and 799): replacing a
//! 30-step callflow as a whole tree 1,000 times leaves 3.5 MB of history.
//!
//! Each change has its own signature, so that it can be forwarded alone. Signing takes 26 µs and
//! verifying 51 µs; one signature per batch would save at most a fifth of the cost of fetching.

mod bytes;
mod columns;
mod edit;
mod generation;
mod history;
mod late;
mod marker;
mod memory;
pub(crate) mod name;
mod read;
mod trial;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use automerge::{Automerge, Change as Merge, ChangeHash, ObjId, ROOT, ReadDoc, Value as Found};
use minicbor::bytes::ByteSlice;
use serde_json::{Map, Value};

use self::name::Encoded;
use self::read::{Ranks, Reader};
use crate::change::{Change, ChangeId};
use crate::document::Document;
use crate::limits::MAX_OPERATIONS;
use crate::operation::{Operation, Operations};
use crate::schema::{identity, text};
use crate::{KEPT_FIELD, Schema, UNDELETED_FIELD};

pub(crate) use self::history::{History, Written};
pub(crate) use self::marker::{Trace, is_marker, marker, undone};
pub(crate) use self::memory::Memory;
pub(crate) use self::trial::{Tester, Trial};

/// The automerge payload of a signed change.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Merges {
    /// The generation of the document that it belongs to.
    pub(crate) generation: u64,
    /// The last is the edit. What comes before it, if anything, is the state that a new generation
    /// begins with.
    pub(crate) changes: Vec<Encoded>,
    /// The changes that are part of this one, and do not count any more.
    pub(crate) absorbed: Vec<ChangeId>,
}

impl Merges {
    /// What a change says; none if it is not for automerge.
    ///
    /// # Errors
    /// If automerge cannot read it.
    pub(crate) fn of<'a>(
        operations: impl Iterator<Item = Operation<'a>>,
    ) -> Result<Option<Self>, &'static str> {
        let (mut merges, mut absorbed) = (None, Vec::new());
        for operation in operations {
            match operation {
                Operation::Merge { generation, changes } => {
                    let changes = changes.iter().map(|bytes| Encoded::read(bytes));
                    let changes =
                        changes.collect::<Option<_>>().ok_or("automerge cannot read it")?;
                    merges = Some((generation, changes));
                }
                Operation::Absorb { seen } => absorbed = seen,
                _ => {}
            }
        }
        Ok(merges.map(|(generation, changes)| Self { generation, changes, absorbed }))
    }
}

/// A document as automerge has merged it.
#[derive(Clone)]
pub(crate) struct Merged {
    /// The present generation, and the changes that it consists of.
    document: Arc<Automerge>,
    changes: BTreeSet<ChangeHash>,
    generation: u64,
    ranks: Ranks,
    /// The fields of the current generation.
    present: Map<String, Value>,
    /// The fields that readers see: the same plus late edits, with duplicates removed from sets.
    fields: Map<String, Value>,
    /// Changes of an older state that nobody has absorbed yet.
    late: Vec<ChangeId>,
    /// When the first of them was made.
    late_since_ms: Option<u64>,
    /// Whether each change's author knew all earlier changes, so that there are no conflicts.
    is_linear: bool,
    /// The lists in which elements were looked up, since there may be thousands to look for.
    lists: RefCell<BTreeMap<ObjId, Elements>>,
}

/// The elements of a list by what they are known by, each with whether it is an object or a list.
type Elements = BTreeMap<String, Vec<(bool, ObjId)>>;

impl Merged {
    /// None if automerge has not written any of these changes.
    pub(crate) fn new(changes: &[Change], schema: &Schema, memory: &Memory) -> Option<Self> {
        let live = live(changes);
        let merges = |place: &usize| changes[*place].merges.as_ref();
        let all: Vec<&Merges> = match live.iter().any(|place| merges(place).is_some()) {
            // A deleted change counts only if a later one builds on it.
            true => with_bases(changes, &live).iter().filter_map(merges).collect(),
            false => changes.iter().filter_map(|change| change.merges.as_ref()).collect(),
        };
        let generation = all.iter().map(|merges| merges.generation).max()?;
        let (present, older): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|merges| merges.generation == generation);
        let id = changes.first().map(Change::document_id).unwrap_or_default();
        let is_linear = is_linear(&present);
        let hashes = present.iter().flat_map(|merges| &merges.changes).map(|change| change.hash);
        let hashes = hashes.collect();
        let (document, ranks) = (memory.merge(id, &present), ranks(changes));
        let present = Reader::now(&document, &ranks).fields();

        let is_late = |change: &&Change| {
            change.merges.as_ref().is_none_or(|merges| merges.generation < generation)
        };
        let late: Vec<&Change> =
            live.iter().map(|place| &changes[*place]).filter(is_late).collect();
        let older = if late.is_empty() { Arc::default() } else { merge(&older) };
        let mut fields = present.clone();
        for change in &late {
            match &change.merges {
                Some(merges) => {
                    let Some(edit) = merges.changes.last() else { continue };
                    let older = Reader::now(&older, &ranks);
                    let before = if edit.deps.is_empty() {
                        Map::new()
                    } else {
                        older.at(&edit.deps).fields()
                    };
                    late::redo(&mut fields, &before, &older.at(&[edit.hash]).fields());
                }
                None => change
                    .operations()
                    .for_each(|operation| late::redo_operation(&mut fields, &operation)),
            }
        }
        without_doubles(&mut fields, schema);
        let late_since_ms = late.iter().filter_map(|change| change.time_ms).min();
        let late = late.iter().map(|change| change.id()).collect();
        Some(Self {
            document,
            changes: hashes,
            generation,
            ranks,
            present,
            fields,
            late,
            late_since_ms,
            is_linear,
            lists: RefCell::default(),
        })
    }

    pub(crate) fn fields(&self) -> &Map<String, Value> {
        &self.fields
    }

    /// When a value was written, in Unix milliseconds; none if its author did not know the time.
    /// Elements of lists are found by what they are known by.
    pub(crate) fn written_at_ms(&self, path: &[&str]) -> Option<u64> {
        let Some(hash) = self.writer(&ROOT, path) else { return self.late_since_ms };
        let time = self.document.get_change_meta_by_hash(&hash)?.timestamp;
        u64::try_from(time).ok().filter(|time| *time > 0)
    }

    /// Whether a change wrote the value at this path.
    fn is_by(&self, path: &[&str], change: ChangeHash) -> bool {
        self.writer(&ROOT, path) == Some(change)
    }

    /// The change that wrote the value at this path, or the last value on the way to it.
    fn writer(&self, object: &ObjId, path: &[&str]) -> Option<ChangeHash> {
        let (name, rest) = path.split_first()?;
        let is_list = self.document.object_type(object).is_ok_and(|kind| kind.is_sequence());
        let found: Vec<(bool, ObjId)> = if is_list {
            let mut lists = self.lists.borrow_mut();
            let elements = lists.entry(object.clone()).or_insert_with(|| self.elements_of(object));
            elements.get(*name).cloned().unwrap_or_default()
        } else {
            let found = self.document.get_all(object, *name).ok()?.into_iter();
            found.map(|(value, id)| (value.is_object(), id)).collect()
        };
        let time = |hash: &ChangeHash| {
            self.document.get_change_meta_by_hash(hash).map(|change| change.timestamp)
        };
        let writers = found.into_iter().filter_map(|(is_object, id)| {
            let inner = is_object.then(|| self.writer(&id, rest)).flatten();
            inner.or_else(|| self.document.hash_for_opid(&id))
        });
        writers.min_by_key(|hash| (time(hash), *hash))
    }

    fn elements_of(&self, list: &ObjId) -> Elements {
        let (reader, mut elements) = (Reader::now(&self.document, &self.ranks), Elements::new());
        for item in self.document.list_range(list, ..) {
            let (value, id): (Found<'_>, _) = (item.value.clone().into(), item.id());
            let name = text(identity(&reader.value(&value, &id, 0)));
            elements.entry(name).or_default().push((value.is_object(), id));
        }
        elements
    }

    /// The fields to which people have written different values at the same time, each with all of
    /// them. The last is the one that counts.
    pub(crate) fn contested(&self) -> BTreeMap<Vec<String>, Vec<Value>> {
        let mut contested = BTreeMap::new();
        if self.is_linear {
            return contested;
        }
        self.collect_contested(&ROOT, &mut Vec::new(), &mut contested);
        contested
    }

    fn collect_contested(
        &self,
        object: &ObjId,
        path: &mut Vec<String>,
        contested: &mut BTreeMap<Vec<String>, Vec<Value>>,
    ) {
        if path.len() > crate::limits::MAX_DEPTH {
            return;
        }
        for item in self.document.map_range(object, ..) {
            path.push(item.key.to_string());
            if item.conflict {
                let reader = Reader::now(&self.document, &self.ranks);
                let mut values = reader.contested(object, &item.key, path.len());
                values.dedup();
                // Objects and lists are shown as one.
                let is_scalar = |value: &Value| !value.is_object() && !value.is_array();
                if values.len() > 1 && values.iter().any(is_scalar) {
                    contested.insert(path.clone(), values);
                }
            }
            let value: Found<'_> = item.value.clone().into();
            if value.is_object() {
                self.collect_contested(&item.id(), path, contested);
            }
            path.pop();
        }
    }
}

/// Why a document cannot be written that automerge does not accept.
const NOT_MERGED: &str = "automerge cannot edit it. Delete the document and create it again";

/// A requested write.
pub(crate) struct Wish<'a> {
    /// Identifies the document in memory.
    pub(crate) id: u128,
    /// What the document is to be.
    pub(crate) target: &'a Map<String, Value>,
    /// Changes that others have overwritten here. Some node may still have them.
    pub(crate) overwritten: &'a [ChangeId],
    /// The deletions of the document that edits have undone.
    pub(crate) undone: &'a [Trace],
    /// Whether it is a new document.
    pub(crate) is_new: bool,
    /// Whether to start a new generation.
    pub(crate) begins_anew: bool,
    /// Unix milliseconds; none if this node does not know the time.
    pub(crate) time_ms: Option<u64>,
    /// The fields that the request wrote, even with an unchanged value; none if it wrote all.
    pub(crate) written: Option<&'a Map<String, Value>>,
}

impl Wish<'_> {
    /// What the write absorbs, given what it has seen. Only a decision ends an undone deletion.
    fn absorbs(&self, seen: impl IntoIterator<Item = ChangeId>) -> Vec<ChangeId> {
        let undone: Vec<ChangeId> = self.undone.iter().map(|trace| trace.change).collect();
        let mut absorbed: Vec<_> = seen.into_iter().filter(|id| !undone.contains(id)).collect();
        if self.written.is_some_and(|fields| fields.contains_key(KEPT_FIELD)) {
            absorbed.extend(undone);
        }
        absorbed
    }

    /// Whether the request wrote this field, or one that contains it.
    fn writes(&self, path: &[String]) -> bool {
        let Some(written) = self.written else { return false };
        let mut names = path.iter();
        let mut value = names.next().and_then(|name| written.get(name));
        for name in names {
            match value {
                Some(Value::Object(fields)) => value = fields.get(name),
                _ => break,
            }
        }
        value.is_some()
    }
}

/// What has to be done to a document; nothing if it already is as wanted.
///
/// # Errors
/// The reason why it cannot be written.
pub(crate) fn operations(
    document: &Document,
    wish: &Wish<'_>,
    schema: &Schema,
) -> Result<Operations, &'static str> {
    let mut target = wish.target.clone();
    without_doubles(&mut target, schema);
    target.remove(UNDELETED_FIELD);
    catch_unwind(AssertUnwindSafe(|| {
        let merged = document.merged(schema);
        let surplus = wish.begins_anew.then(|| generation::surplus(document.changes())).flatten();
        match merged.filter(|_| !wish.is_new && (!wish.begins_anew || surplus.is_some())) {
            Some(mut merged) => {
                merged.late.extend(surplus.into_iter().flatten());
                merged.late.truncate(MAX_OPERATIONS);
                edit_operations(merged, &target, wish, document.memory()).ok_or(NOT_MERGED)
            }
            None => generation::begin(document, &target, wish, schema),
        }
    }))
    .unwrap_or(Err(NOT_MERGED))
}

fn edit_operations(
    mut merged: Merged,
    target: &Map<String, Value>,
    wish: &Wish<'_>,
    memory: &Memory,
) -> Option<Operations> {
    let contested = merged.contested().into_keys().filter(|path| wish.writes(path));
    let decided: Vec<_> = contested.collect();
    if merged.fields == *target && decided.is_empty() {
        return Some(Operations::default());
    }
    let Merged { document, present, .. } = &mut merged;
    // Writing a contested field resolves the conflict, even if the value stays the same.
    decided.iter().for_each(|path| forget(present, path));
    let edit = edit::edit(document, present, wish.time_ms, target).ok()?;
    memory.note_edit(wish.id, merged.changes, edit.as_slice(), merged.document);
    Some(to_operations(merged.generation, wish.absorbs(merged.late), edit.as_slice()))
}

/// Removes a value, so that it is written again.
fn forget(fields: &mut Map<String, Value>, path: &[String]) {
    match path {
        [] => {}
        [name] => drop(fields.remove(name)),
        [name, rest @ ..] => {
            if let Some(Value::Object(inner)) = fields.get_mut(name) {
                forget(inner, rest);
            }
        }
    }
}

fn to_operations(generation: u64, absorbed: Vec<ChangeId>, changes: &[Merge]) -> Operations {
    let changes = changes.iter().map(|change| <&ByteSlice>::from(change.raw_bytes())).collect();
    let absorb = (!absorbed.is_empty()).then_some(Operation::Absorb { seen: absorbed });
    [Operation::Merge { generation, changes }].into_iter().chain(absorb).collect()
}

/// The changes that others have absorbed.
pub(crate) fn absorbed(changes: &[Change]) -> BTreeSet<ChangeId> {
    changes
        .iter()
        .filter_map(|change| change.merges.as_ref())
        .flat_map(|merges| &merges.absorbed)
        .copied()
        .collect()
}

/// The changes that an erasure has absorbed.
pub(crate) fn erased(changes: &[Change]) -> BTreeSet<ChangeId> {
    let merges = changes.iter().filter_map(|change| change.merges.as_ref());
    let erasures = merges.filter(|merges| merges.absorbed.contains(&ChangeId::ERASURE));
    erasures.flat_map(|erasure| &erasure.absorbed).copied().collect()
}

/// The places of the changes that wrote something, and that nobody has deleted or absorbed.
fn live(changes: &[Change]) -> BTreeSet<usize> {
    let absorbed = absorbed(changes);
    let deleted: BTreeSet<ChangeId> =
        changes.iter().filter_map(Change::deletes).flatten().collect();
    let is_live = |change: &Change| {
        let id = change.id();
        let is_deleted = change.merges.is_some() && deleted.contains(&id);
        change.deletes().is_none() && !absorbed.contains(&id) && !is_deleted
    };
    let live = changes.iter().enumerate().filter(|(_, change)| is_live(change));
    live.map(|(place, _)| place).collect()
}

/// These places, and those of all changes on which they build.
fn with_bases(changes: &[Change], places: &BTreeSet<usize>) -> BTreeSet<usize> {
    let mut by_hash = BTreeMap::new();
    for (place, change) in changes.iter().enumerate() {
        for merge in change.merges.iter().flat_map(|merges| &merges.changes) {
            by_hash.entry(merge.hash).or_insert((place, merge));
        }
    }
    let merges = places.iter().filter_map(|place| changes[*place].merges.as_ref());
    let merges = merges.flat_map(|merges| &merges.changes);
    let mut open: Vec<ChangeHash> = merges.flat_map(|merge| &merge.deps).copied().collect();
    let (mut all, mut seen) = (places.clone(), BTreeSet::new());
    while let Some(hash) = open.pop() {
        if let Some((place, merge)) = by_hash.get(&hash).filter(|_| seen.insert(hash)) {
            all.insert(*place);
            open.extend(&merge.deps);
        }
    }
    all
}

/// The places of the changes that a document still needs. Deleted ones are among them, since others
/// may be editing them at this moment. Deletions are needed until all nodes have heard of them.
pub(crate) fn needed(changes: &[Change], deleted: &BTreeSet<ChangeId>) -> BTreeSet<usize> {
    let absorbed = absorbed(changes);
    let is_needed = |change: &Change| {
        let id = change.id();
        !absorbed.contains(&id) && (change.deletes().is_none() || !deleted.contains(&id))
    };
    let needed = changes.iter().enumerate().filter(|(_, change)| is_needed(change));
    with_bases(changes, &needed.map(|(place, _)| place).collect())
}

/// Whether each change builds on the one before it.
fn is_linear(all: &[&Merges]) -> bool {
    let changes = || all.iter().flat_map(|merges| &merges.changes);
    let bases: BTreeSet<&[ChangeHash]> = changes().map(|change| change.deps.as_slice()).collect();
    bases.len() == changes().count() && bases.iter().all(|deps| deps.len() < 2)
}

fn ranks(changes: &[Change]) -> Ranks {
    let mut ranks = Ranks::new();
    for change in changes {
        for merge in change.merges.iter().flat_map(|merges| &merges.changes) {
            ranks.insert(merge.hash, change.rank());
        }
    }
    ranks
}

/// Merges changes of a document that is not remembered.
fn merge(all: &[&Merges]) -> Arc<Automerge> {
    Memory::default().merge(0, all)
}

/// Each element of a set counts once, even if two people have added it.
fn without_doubles(fields: &mut Map<String, Value>, schema: &Schema) {
    for name in schema.sets {
        if let Some(Value::Array(elements)) = fields.get_mut(*name) {
            let mut names = BTreeSet::new();
            elements.retain(|element| names.insert(text(identity(element))));
        }
    }
}
