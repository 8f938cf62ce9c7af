//! The caller's declarations about fields: how they merge, and which are indexed.

use serde_json::{Map, Value};

/// What the caller declares. All nodes should declare the same; where they do not, documents still
/// converge.
#[derive(Clone, Copy, Debug, Default)]
pub struct Schema {
    /// Fields of a document that are lists without an order that matters, such as the numbers of a
    /// call flow: what one node adds and what another adds at the same time are both there
    /// afterwards. An element that is an object is known by its `id`.
    pub sets: &'static [&'static str],
    /// Fields that are one value however much is in them, such as the tree of a call flow: of two
    /// that are written at the same time one wins as a whole. All other objects merge field by
    /// field, and all other lists are one value.
    pub registers: &'static [&'static str],
    /// The indexes for looking up documents.
    pub indexes: &'static [Index],
}

impl Schema {
    /// The values in these fields that must be unique, each with the name of its index.
    pub fn unique_values(
        &self,
        fields: &Map<String, Value>,
    ) -> impl Iterator<Item = (&'static str, String)> {
        let unique = self.indexes.iter().filter(|index| index.unique.is_some());
        unique.flat_map(move |index| {
            index.claims(fields).into_iter().map(move |value| (index.name, value))
        })
    }

    /// The values among these fields that must be unique, each with the names of the fields that
    /// lead to it.
    pub(crate) fn unique_paths(&self, fields: &Map<String, Value>) -> Vec<(Vec<String>, String)> {
        let unique = self.indexes.iter().filter(|index| index.unique.is_some());
        let paths = unique.flat_map(|index| {
            let path: Vec<String> = index.path.iter().map(|name| (*name).to_owned()).collect();
            index.claims(fields).into_iter().map(move |value| (path.clone(), value))
        });
        paths.collect()
    }
}

/// A value by which documents are found.
#[derive(Clone, Copy, Debug)]
pub struct Index {
    /// Its name.
    pub name: &'static str,
    /// The names of the fields on the way to the value. Of a list each element counts, of an object
    /// each name in it.
    pub path: &'static [&'static str],
    /// The scope within which a value must be unique.
    pub unique: Option<Scope>,
}

/// A set of documents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Those of one database.
    Database,
    /// All that there are.
    Everywhere,
    /// Those of another set that are of one type, or of none. In documents of other types, a field
    /// of the same name means something else.
    OfType {
        /// The other set.
        within: &'static Self,
        /// The field that holds the type of a document.
        field: &'static str,
        /// The type.
        name: &'static str,
    },
}

impl Scope {
    /// Whether it spans all databases.
    pub fn is_everywhere(self) -> bool {
        match self {
            Self::Database => false,
            Self::Everywhere => true,
            Self::OfType { within, .. } => within.is_everywhere(),
        }
    }

    /// Whether a document with these fields belongs to it.
    pub(crate) fn contains(self, fields: &Map<String, Value>) -> bool {
        match self {
            Self::Database | Self::Everywhere => true,
            Self::OfType { field, name, .. } => fields.get(field).is_none_or(|kind| kind == name),
        }
    }
}

impl Index {
    /// The unique values that a document with these fields claims.
    pub(crate) fn claims(&self, fields: &Map<String, Value>) -> Vec<String> {
        let is_in_scope = self.unique.is_some_and(|scope| scope.contains(fields));
        if is_in_scope { self.values(fields) } else { Vec::new() }
    }

    /// The index values of a document with these fields: strings as they are, anything else as
    /// JSON.
    pub(crate) fn values(&self, fields: &Map<String, Value>) -> Vec<String> {
        values_at(&mut self.path.iter().copied(), fields)
    }
}

/// The values where these names lead: all elements of a list, or the names in an object.
pub(crate) fn values_at(
    path: &mut dyn Iterator<Item = &str>,
    fields: &Map<String, Value>,
) -> Vec<String> {
    let first = path.next().and_then(|name| fields.get(name));
    match path.fold(first, |value, name| value?.get(name)) {
        None | Some(Value::Null) => Vec::new(),
        Some(Value::Array(elements)) => elements.iter().map(|one| text(identity(one))).collect(),
        Some(Value::Object(fields)) => fields.keys().cloned().collect(),
        Some(scalar) => vec![text(scalar)],
    }
}

/// What an element of a set is known by.
pub(crate) fn identity(element: &Value) -> &Value {
    element.get("id").unwrap_or(element)
}

/// A value as one writes it.
pub(crate) fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
