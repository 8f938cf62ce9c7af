//! Documents, their history, and their conflicts.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

// The node writes `Fields` as the JSON text that it has stored.
/// A document in a list.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Document<Fields = Map<String, Value>> {
    /// Its name in the database.
    pub id: String,
    /// Send it as `If-Match` to write only if the document has not changed.
    pub revision: String,
    /// Its fields, with `(secret)` in place of secrets.
    pub fields: Fields,
}

/// A change in a document's history.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DocumentChange {
    /// Names the change in the path of `history`.
    pub id: String,
    /// The ID of the node that wrote it.
    pub author: String,
    /// That node's name, if it is still a member.
    pub author_name: Option<String>,
    /// Unix time, if that node knew it.
    pub time_ms: Option<u64>,
    /// Whether any value from this change is still in the document.
    pub counts: bool,
    /// Whether it deleted the document.
    pub deleted: bool,
    /// The fields that it changed.
    pub writes: Vec<FieldWrite>,
}

/// A value that was written or removed.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FieldWrite {
    /// The keys that lead to the field.
    pub path: Vec<String>,
    /// Whether the field was removed.
    pub removed: bool,
    /// Its new value.
    pub value: Value,
}

/// A document that has changed.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ChangedDocument {
    /// Send it as `since` to get later changes.
    pub sequence: u64,
    /// Its name in the database.
    pub id: String,
    /// Whether it was deleted.
    pub deleted: bool,
}

/// A database that was copied.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Copy"))]
pub struct DatabaseCopy {
    /// The name of the node that sent the copy.
    pub from: String,
    /// How many documents it has.
    pub documents: usize,
}

/// A document with concurrent edits of the same field.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ContestedDocument {
    /// Its database.
    pub database: String,
    /// Its name in the database.
    pub document: String,
    /// The fields in conflict.
    pub fields: Vec<ContestedField>,
}

/// A field with concurrent edits.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ContestedField {
    /// The keys that lead to the field.
    pub path: Vec<String>,
    /// All values. The last one counts.
    pub values: Vec<Value>,
}

/// A value that must be unique but is in several documents, or a deletion that an edit has undone.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Conflict {
    /// The kind of value, such as `number`; or `deletion`.
    pub index: String,
    /// The value, or the name of what was deleted.
    pub value: String,
    /// The documents with this value. Only the first one uses it. For a deletion, the document
    /// that has come back, and then those that it owns.
    pub documents: Vec<Claimant>,
}

impl Conflict {
    /// The `index` of a deletion that an edit has undone.
    pub const DELETION: &'static str = "deletion";
}

/// A document in a conflict.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Claimant {
    /// Its database.
    pub database: String,
    /// Its name in the database.
    pub document: String,
    /// When it got the value, or was deleted; null if the time is unknown.
    pub since_ms: Option<u64>,
}

/// The outcome of resolving a conflict.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ResolvedConflict {
    /// The database and name of each document that has lost the value, or was deleted.
    pub taken_from: Vec<[String; 2]>,
}
