//! Databases, conflicts between their documents, and exports.

use serde::{Deserialize, Serialize};

/// The name of a database.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DatabaseName(pub String);

/// What remains of a deleted document.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Deleted;

/// Says which document keeps a value that several have, or decides an undone deletion.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Resolution {
    /// The index in which the value must be unique, or `deletion`.
    pub index: String,
    /// The value. For a deletion, `keep` or `delete`.
    pub value: String,
    /// The database of `document`.
    pub database: String,
    /// The document that keeps the value, or whose deletion was undone.
    pub document: String,
}

/// Whether an export of CDRs or events works.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SinkStatus {
    /// The export's name.
    pub name: String,
    /// Null if it works.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub problem: Option<String>,
}
