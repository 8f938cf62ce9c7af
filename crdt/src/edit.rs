//! The edits that can be requested, and what a document may contain.

use serde_json::{Map, Value};

use crate::limits::{MAX_DEPTH, MAX_DOCUMENT_BYTES};

/// What to do with a document.
#[derive(Clone, Debug, PartialEq)]
pub enum Edit {
    /// Make a new document of these fields. One that was deleted may be created again.
    Create(Map<String, Value>),
    /// Make these the fields of an existing document. Fields that stay as they are, are not
    /// written, so that another node's simultaneous change of them survives.
    Replace(Map<String, Value>),
    /// Merge these fields into an existing document by the rules of JSON merge patch (RFC 7396):
    /// null removes a field, an object is merged, everything else replaces.
    Patch(Map<String, Value>),
    /// Delete the document. It lives on if another node edits it without having seen the delete.
    Delete,
}

impl Edit {
    /// The fields that the document is to have, where it has `present` now; none for a delete.
    pub fn target(&self, present: &Map<String, Value>) -> Option<Map<String, Value>> {
        match self {
            Self::Create(fields) | Self::Replace(fields) => Some(fields.clone()),
            Self::Patch(patch) => {
                let mut fields = present.clone();
                merge_patch(&mut fields, patch);
                Some(fields)
            }
            Self::Delete => None,
        }
    }
}

fn merge_patch(fields: &mut Map<String, Value>, patch: &Map<String, Value>) {
    for (name, change) in patch {
        match change {
            Value::Null => {
                fields.remove(name);
            }
            Value::Object(change) => {
                let field = fields.entry(name.clone()).or_insert_with(|| Value::Object(Map::new()));
                if !field.is_object() {
                    *field = Value::Object(Map::new());
                }
                if let Value::Object(inner) = field {
                    merge_patch(inner, change);
                }
            }
            other => {
                fields.insert(name.clone(), other.clone());
            }
        }
    }
}

/// Checks that fields can be a document.
///
/// # Errors
/// Why they cannot.
pub fn check(fields: &Map<String, Value>) -> Result<(), &'static str> {
    check_object(fields, 1)?;
    // The JSON of a map has no way to fail: its keys are strings and its numbers finite.
    match serde_json::to_vec(fields) {
        Ok(json) if json.len() <= MAX_DOCUMENT_BYTES => Ok(()),
        _ => Err("it is larger than a document may be"),
    }
}

fn check_object(fields: &Map<String, Value>, depth: usize) -> Result<(), &'static str> {
    if fields.keys().any(String::is_empty) {
        return Err("a field has no name");
    }
    fields.values().try_for_each(|value| check_value(value, depth))
}

/// The reason for refusing a document that exceeds [`MAX_DEPTH`].
pub const TOO_DEEP: &str = "it is nested too deeply";

fn check_value(value: &Value, depth: usize) -> Result<(), &'static str> {
    match value {
        Value::Object(_) | Value::Array(_) if depth == MAX_DEPTH => Err(TOO_DEEP),
        Value::Object(fields) => check_object(fields, depth + 1),
        Value::Array(elements) => {
            elements.iter().try_for_each(|element| check_value(element, depth + 1))
        }
        _ => Ok(()),
    }
}
