//! Reads a register document, in which the last write to each value wins ([`Change::rank`]).
//!
//! A change counts until all of its operations have been overwritten. Then each node drops it
//! independently, so a document stays as small as its fields however often it is edited. Nodes with
//! the same changes see the same document, in any order and with or without the overwritten ones.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use serde_json::{Map, Value};

use crate::change::Change;
use crate::document::Document;
use crate::operation::{Operation, Path};

impl Document {
    /// What the changes have made, whether it is deleted or not.
    pub(crate) fn tree(&self) -> Node<'_> {
        let mut root = Node::default();
        for (place, change) in self.changes().iter().enumerate() {
            change.operations().for_each(|operation| root.take(place, operation));
        }
        root
    }

    /// When a value of this document's tree was written, in Unix milliseconds: none if its author
    /// did not know the time. `path` leads to it, and beyond into the names that the elements of a
    /// set have.
    pub(crate) fn written_in_tree_at_ms(&self, tree: &Node<'_>, path: &[&str]) -> Option<u64> {
        let (mut node, mut places) = (tree, BTreeSet::new());
        for name in path {
            match node.children.get(name) {
                Some(child) => node = child,
                None => break,
            }
        }
        node.collect_places(&mut places);
        self.changes()[*places.first()?].time_ms
    }
}

/// Where changes have written.
#[derive(Default)]
pub(crate) struct Written<'a> {
    /// Whole values, which may hold something at places below.
    values: BTreeSet<Path<'a>>,
    all: BTreeSet<Path<'a>>,
}

impl<'a> Written<'a> {
    pub(crate) fn add(&mut self, change: &'a Change) {
        for (path, is_value) in change.written() {
            if is_value {
                self.values.insert(path.clone());
            }
            self.all.insert(path);
        }
    }

    /// Whether a value may exist at or below this path.
    pub(crate) fn is_at(&self, path: &[&'a str]) -> bool {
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
    pub(crate) fn collect_places(&self, places: &mut BTreeSet<usize>) {
        places.extend(self.value.map(|(place, _)| place));
        places.extend(self.shape.map(|(place, _)| place));
        self.children.values().for_each(|child| child.collect_places(places));
    }

    /// The same without those that have only removed something.
    pub(crate) fn collect_holding(&self, places: &mut BTreeSet<usize>) {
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
