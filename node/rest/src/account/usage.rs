//! References between documents.

use serde::{Deserialize, Serialize};

/// A reference to a document or a number.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Usage {
    /// The collection of the document that has the reference, such as `callflows`.
    pub collection: String,
    /// That document's ID.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Where in it the reference is, such as `flow.data.target`.
    pub path: String,
    /// The number as it was entered, unless the reference is by ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number: Option<String>,
}
