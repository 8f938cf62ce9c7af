//! Turns a requested edit into operations on a register document.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::registers::{Node, Position};
use crate::Schema;
use crate::operation::{Operation, Operations, Path};
use crate::schema::{identity, text};

/// The minimal operations that give a document the fields `target`. A `new` document may sit on the
/// remains of a deleted one that other nodes have forgotten, so all its fields are written.
pub(crate) fn operations(
    document: &Node<'_>,
    target: &Map<String, Value>,
    schema: &Schema,
    new: bool,
) -> Operations {
    let mut writer = Writer::begin(new);
    let present = document.fields();
    writer.remove_others(&present, target);
    for (name, value) in target {
        writer.path.push(name);
        match value {
            Value::Array(elements) if schema.sets.contains(&name.as_str()) => {
                writer.write_set(document.child(name), elements);
            }
            _ if schema.registers.contains(&name.as_str()) => {
                writer.put_unless(present.get(name), value)
            }
            _ => writer.write(present.get(name), value),
        }
        writer.path.pop();
    }
    writer.operations
}

/// Rewrites every field as a single value, which supersedes all earlier changes.
pub(crate) fn rewrite(document: &Node<'_>, target: &Map<String, Value>, new: bool) -> Operations {
    let mut writer = Writer::begin(new);
    writer.remove_others(&document.fields(), target);
    for (name, value) in target {
        writer.operations.push(&Operation::Put { path: vec![name], json: &value.to_string() });
    }
    writer.operations
}

struct Writer<'a> {
    operations: Operations,
    /// Whether to write what is there already.
    new: bool,
    /// Where it writes.
    path: Path<'a>,
}

impl<'a> Writer<'a> {
    fn begin(new: bool) -> Self {
        let document = new.then(|| Operation::Object { path: Path::new() });
        Self { operations: document.into_iter().collect(), new, path: Path::new() }
    }

    fn write(&mut self, present: Option<&Value>, value: &'a Value) {
        let Value::Object(fields) = value else { return self.put_unless(present, value) };
        let present = present.and_then(Value::as_object);
        // After a concurrent removal, an object may exist only through its fields.
        if self.new || present.is_none_or(|present| fields.is_empty() && !present.is_empty()) {
            self.operations.push(&Operation::Object { path: self.path.clone() });
        }
        self.write_object(present.unwrap_or(&Map::new()), fields);
    }

    fn write_object(&mut self, present: &Map<String, Value>, fields: &'a Map<String, Value>) {
        self.remove_others(present, fields);
        for (name, value) in fields {
            self.path.push(name);
            self.write(present.get(name), value);
            self.path.pop();
        }
    }

    fn remove_others(&mut self, present: &Map<String, Value>, fields: &Map<String, Value>) {
        for name in present.keys().filter(|name| !fields.contains_key(*name)) {
            self.operations.push(&Operation::Remove { path: self.below(name) });
        }
    }

    fn put_unless(&mut self, present: Option<&Value>, value: &Value) {
        if self.new || present != Some(value) {
            self.operations
                .push(&Operation::Put { path: self.path.clone(), json: &value.to_string() });
        }
    }

    /// Writes the elements of a set, each once, and leaves those alone that are there and in their
    /// order.
    fn write_set(&mut self, present: Option<&Node<'_>>, elements: &[Value]) {
        let present = present.filter(|node| node.is_set()).map(Node::elements);
        if self.new || present.is_none() {
            self.operations.push(&Operation::Set { path: self.path.clone() });
        }
        let present = present.unwrap_or_default();
        let mut names = BTreeSet::new();
        let wanted: Vec<(String, &Value)> =
            elements.iter().map(|one| (text(identity(one)), one)).collect();
        let wanted: Vec<_> =
            wanted.into_iter().filter(|(name, _)| names.insert(name.clone())).collect();
        for (name, _) in present.values().filter(|(name, _)| !names.contains(*name)) {
            self.operations.push(&Operation::Remove { path: self.below(name) });
        }
        let old = |wanted: &str| present.iter().find(|(_, (name, _))| *name == wanted);
        let places = positions(
            wanted.iter().map(|(name, _)| old(name).map(|((position, _), _)| position.0)).collect(),
        );
        for ((name, element), position) in wanted.into_iter().zip(places) {
            let is_there = old(&name)
                .is_some_and(|((at, _), (_, value))| *at == Position(position) && value == element);
            if self.new || !is_there {
                let json = Value::from(vec![Value::from(position), element.clone()]).to_string();
                self.operations.push(&Operation::Put { path: self.below(&name), json: &json });
            }
        }
    }

    fn below<'b>(&self, name: &'b str) -> Path<'b>
    where
        'a: 'b,
    {
        self.path.iter().copied().chain([name]).collect()
    }
}

/// Ascending positions for elements of which some have one already, and keep it as far as the order
/// allows.
fn positions(old: Vec<Option<f64>>) -> Vec<f64> {
    let mut last = f64::NEG_INFINITY;
    let kept = old.into_iter().map(|position| {
        let position = position.filter(|position| *position > last)?;
        last = position;
        Some(position)
    });
    let kept: Vec<Option<f64>> = kept.collect();
    let mut positions: Vec<f64> = Vec::with_capacity(kept.len());
    for (place, position) in kept.iter().enumerate() {
        let next = kept[place..]
            .iter()
            .enumerate()
            .find_map(|(distance, next)| Some((distance as f64, (*next)?)));
        positions.push(match (position, positions.last(), next) {
            (Some(position), _, _) => *position,
            (None, None, None) => 0.0,
            (None, None, Some((distance, next))) => next - distance,
            (None, Some(last), None) => last + 1.0,
            (None, Some(last), Some((distance, next))) => last + (next - last) / (distance + 1.0),
        });
    }
    if positions.is_sorted_by(|one, next| one < next) {
        return positions;
    }
    // After some fifty halvings, no number is left between two neighbours.
    (0..positions.len()).map(|place| place as f64).collect()
}
