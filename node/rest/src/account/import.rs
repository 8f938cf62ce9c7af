//! Importing an account.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The result of importing a document.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ImportedDocument {
    /// The document's ID.
    pub id: String,
    /// Its type, such as `device`.
    #[serde(rename = "type")]
    pub kind: String,
    /// What people know it by.
    pub name: String,
    /// What happened to it, or would in a dry run.
    #[cfg_attr(test, schemars(extend("enum" = [
        "new", "changed", "same", "deleted", "kept", "skipped", "refused",
    ])))]
    pub outcome: String,
    /// Why it was refused or kept, or which rules it breaks even though it was imported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// How a `changed` one differs from what was stored.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<FieldChange>,
}

/// A field that an import changes. A secret is shown as `(secret)`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FieldChange {
    /// Its path, such as `sip.username`.
    pub path: String,
    /// Absent if the field is new.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<Value>,
    /// Absent if the field is removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<Value>,
}

/// The result of importing an audio file or a fax.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ImportedAudio {
    /// False if no document in the account refers to the file.
    pub is_stored: bool,
}
