//! A document: the changes that are still in effect, and the value they produce.
//!
//! Each value in a document is a last-writer-wins register ([`Change::rank`]). A change counts
//! until all of its operations have been overwritten. Then each node drops it independently, so a
//! document stays as small as its fields however often it is edited. Nodes with the same changes
//! see the same document, in any order and with or without the overwritten ones.
//!
//! A delete lists the changes it has seen. If it missed one, the whole document survives.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use serde_json::{Map, Value};

use crate::change::{Change, ChangeId};
use crate::limits::MAX_TRIALS;
use crate::merging::{Memory, Merged, Tester, Trial, absorbed, needed};
use crate::operation::{Operation, Path};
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

    /// What the changes have made, whether it is deleted or not.
    pub(crate) fn tree(&self) -> Node<'_> {
        let mut root = Node::default();
        for (place, change) in self.changes.iter().enumerate() {
            change.operations().for_each(|operation| root.take(place, operation));
        }
        root
    }

    /// When a value was written, in Unix milliseconds: none if its author did not know the time.
    pub(crate) fn written_at_ms(&self, content: &Content<'_>, path: &[&str]) -> Option<u64> {
        match content {
            Content::Registers(tree) => self.written_in_tree_at_ms(tree, path),
            Content::Merged(merged) => merged.written_at_ms(path),
        }
    }

    /// When a value of this document's tree was written, in Unix milliseconds: none if its author
    /// did not know the time. `path` leads to it, and beyond into the names that the elements of a
    /// set have.
    fn written_in_tree_at_ms(&self, tree: &Node<'_>, path: &[&str]) -> Option<u64> {
        let (mut node, mut places) = (tree, BTreeSet::new());
        for name in path {
            match node.children.get(name) {
                Some(child) => node = child,
                None => break,
            }
        }
        node.collect_places(&mut places);
        self.changes[*places.first()?].time_ms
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

/// Where changes have written.
#[derive(Default)]
struct Written<'a> {
    /// Whole values, which may hold something at places below.
    values: BTreeSet<Path<'a>>,
    all: BTreeSet<Path<'a>>,
}

impl<'a> Written<'a> {
    fn add(&mut self, change: &'a Change) {
        for (path, is_value) in change.written() {
            if is_value {
                self.values.insert(path.clone());
            }
            self.all.insert(path);
        }
    }

    /// Whether a value may exist at or below this path.
    fn is_at(&self, path: &[&'a str]) -> bool {
        let below = self.all.range::<[&str], _>((Bound::Included(path), Bound::Unbounded)).next();
        below.is_some_and(|first| first.starts_with(path))
            || (0..path.len()).any(|length| self.values.contains(&path[..length]))
    }
}

/// A value of a document, with the places of the changes that made it.
#[derive(Default)]
pub(crate) struct Node<'a> {
    /// The last value put here; none if it was removed.
    value: Option<(usize, Option<&'a str>)>,
    /// The kind of container declared here since then.
    shape: Option<(usize, Shape)>,
    children: BTreeMap<&'a str, Node<'a>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Shape {
    Object,
    Set,
}

impl<'a> Node<'a> {
    /// Applies an operation of a change that ranks after all those applied so far.
    fn take(&mut self, place: usize, operation: Operation<'a>) {
        match operation {
            Operation::Put { path, json } => self.replace(&path, (place, Some(json))),
            Operation::Remove { path } => self.replace(&path, (place, None)),
            Operation::Object { path } => self.at(&path).shape = Some((place, Shape::Object)),
            Operation::Set { path } => self.at(&path).shape = Some((place, Shape::Set)),
            Operation::Delete { .. } | Operation::Merge { .. } | Operation::Absorb { .. } => {}
        }
    }

    fn replace(&mut self, path: &[&'a str], value: (usize, Option<&'a str>)) {
        *self.at(path) = Self { value: Some(value), ..Self::default() };
    }

    fn at(&mut self, path: &[&'a str]) -> &mut Self {
        path.iter().fold(self, |node, name| node.children.entry(name).or_default())
    }

    /// Collects the indexes of all changes with an operation here or below that has not been
    /// overwritten.
    fn collect_places(&self, places: &mut BTreeSet<usize>) {
        places.extend(self.value.map(|(place, _)| place));
        places.extend(self.shape.map(|(place, _)| place));
        self.children.values().for_each(|child| child.collect_places(places));
    }

    /// The same without those that have only removed something.
    fn collect_holding(&self, places: &mut BTreeSet<usize>) {
        places.extend(self.value.filter(|(_, json)| json.is_some()).map(|(place, _)| place));
        places.extend(self.shape.map(|(place, _)| place));
        self.children.values().for_each(|child| child.collect_holding(places));
    }

    /// The node as JSON; none if it is empty. `under` is this path's part of a value put higher up.
    fn read(&self, under: Option<&Value>) -> Option<Value> {
        if self.is_set() {
            return Some(Value::Array(
                self.elements().into_values().map(|(_, element)| element).collect(),
            ));
        }
        let before = match self.value {
            Some((_, json)) => json.map(parse),
            None => under.cloned(),
        };
        if self.shape.is_none() && self.children.is_empty() {
            return before;
        }
        let fields = self.fields_over(before.as_ref());
        if self.shape.is_none() && fields.is_empty() { before } else { Some(Value::Object(fields)) }
    }

    /// The fields of an object, in ascending order of their names.
    pub(crate) fn fields(&self) -> Map<String, Value> {
        self.fields_over(None)
    }

    fn fields_over(&self, before: Option<&Value>) -> Map<String, Value> {
        let mut fields = before.and_then(Value::as_object).cloned().unwrap_or_default();
        for (name, child) in &self.children {
            match child.read(fields.get(*name)) {
                Some(value) => fields.insert((*name).to_owned(), value),
                None => fields.remove(*name),
            };
        }
        fields
    }

    /// The elements of a set in their order, by position and name, which is returned with each.
    pub(crate) fn elements(&self) -> BTreeMap<(Position, &'a str), (&'a str, Value)> {
        let elements = self.children.iter().filter_map(|(name, child)| match child.read(None)? {
            Value::Array(mut pair) if pair.len() == 2 => {
                let value = pair.pop()?;
                Some(((Position::of(&pair[0]), *name), (*name, value)))
            }
            _ => None,
        });
        elements.collect()
    }

    /// Whether it is a set.
    pub(crate) fn is_set(&self) -> bool {
        self.shape.is_some_and(|(_, shape)| shape == Shape::Set)
    }

    /// The child with this name.
    pub(crate) fn child(&self, name: &str) -> Option<&Self> {
        self.children.get(name)
    }
}

/// Invalid JSON means that the author had a bug; it reads as null on all nodes.
fn parse(json: &str) -> Value {
    serde_json::from_str(json).unwrap_or(Value::Null)
}

/// An element's position in its set: a number, so that another fits between any two.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Position(pub(crate) f64);

impl Position {
    fn of(value: &Value) -> Self {
        Self(value.as_f64().unwrap_or_default())
    }
}

impl PartialEq for Position {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Position {}

impl PartialOrd for Position {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Position {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.0.total_cmp(&other.0)
    }
}
