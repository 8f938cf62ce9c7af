//! Today's calls, and callers who are blocked.

use serde::Serialize;

/// The calls of each hour, in the account's time zone.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CallsToday {
    /// From midnight.
    pub answered: [u32; 24],
    /// From midnight.
    pub unanswered: [u32; 24],
    /// False if there are too many to count, or if a node does not answer.
    pub is_complete: bool,
}

/// A number in international form, or `anonymous`.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BlockedCaller(pub String);

#[cfg(test)]
fipple_schemas::generate!("console_calls", writes: [BlockedCaller, CallsToday]);
