//! Sentences that clients can translate, and the catalog of their codes.

pub use fipple_message::{Coded, Codes, Message};
use serde_json::{Map, Value};

/// Each code with its English template, as JSON. A router returns no codes.
#[cfg(feature = "server")]
pub const CATALOG: &str = include_str!("messages.json");

/// The field of a document or a log entry that has the codes of its sentences.
pub const CODES: &str = "codes";

/// None if an older node has written the fields.
pub fn take_codes(fields: &mut Map<String, Value>) -> Option<Codes> {
    serde_json::from_value(fields.remove(CODES)?).ok()
}
