//! Counts of calls, and callers who are blocked.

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

/// The calls of a list, by their `result`.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CallTotals {
    /// All of them.
    pub calls: u32,
    /// Those that reached a person or a service.
    pub answered: u32,
    /// Those that were offered to the list's user, and that somebody else took.
    pub answered_elsewhere: u32,
    /// Those that the office, or the list's user, has missed.
    pub missed: u32,
    /// The others that reached nobody, such as outbound ones.
    pub not_answered: u32,
    /// Those whose caller waits for a callback.
    pub callback: u32,
    /// Those from blocked callers.
    pub blocked: u32,
    /// How long people talked, or the list's user.
    pub talk_ms: u64,
    /// False if only the latest ones are counted, or if a node does not answer.
    pub is_complete: bool,
}

/// A number in international form, or `anonymous`.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BlockedCaller(pub String);

#[cfg(test)]
fipple_schemas::generate!("console_calls", writes: [BlockedCaller, CallTotals, CallsToday]);
