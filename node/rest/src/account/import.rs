//! Importing an account.

use serde::{Deserialize, Serialize};

/// The result of importing a document.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ImportedDocument {
    /// The document's ID.
    pub id: String,
    /// What happened to it.
    #[cfg_attr(test, schemars(extend("enum" = [
        "new", "changed", "same", "skipped", "refused",
    ])))]
    pub outcome: String,
    /// Why it was refused, or which rules it breaks even though it was imported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// The result of importing an audio file or a fax.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ImportedAudio {
    /// False if no document in the account refers to the file.
    pub is_stored: bool,
}
