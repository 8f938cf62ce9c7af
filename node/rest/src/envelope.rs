//! What surrounds the `data` of a response.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{Unreadable, read};

/// Reads the `data` of a whole response.
///
/// # Errors
/// If a field has another type than expected.
pub fn read_data<'a, T: Deserialize<'a>>(response: &'a Value) -> Result<T, Unreadable> {
    read(&response["data"])
}

/// The list in the `data` of a whole response, with all the fields that the node sent.
pub fn entries(response: &Value) -> &[Value] {
    response["data"].as_array().map_or(&[], Vec::as_slice)
}

/// The fields next to `data` that many routes have.
#[derive(Deserialize)]
pub struct Envelope {
    /// The revision of the document in `data`.
    pub revision: Option<String>,
    /// Where the next page of a list starts, if there may be one.
    pub next: Option<String>,
    /// Nodes whose entries are missing from a list.
    pub unanswered: Vec<UnansweredNode>,
    /// Whether a list has more entries than one response can hold.
    pub truncated: bool,
    /// Whether nothing was written, as the request asked.
    pub dry_run: bool,
    /// Why the request failed.
    pub message: Option<String>,
}

/// A node that did not answer in time.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UnansweredNode {
    /// The node's ID.
    pub id: String,
    /// Its name, if known.
    pub name: Option<String>,
}
