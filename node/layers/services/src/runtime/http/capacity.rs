//! How many requests of each kind a node serves at a time. `shares` says who gets the places.

use std::time::Duration;

use fipple_base::fair_share::Shares;
use fipple_protocol::peer::ChannelCommand;

/// How many requests the node works on at a time. Each can hold a megabyte.
pub const API_REQUESTS_MAX: usize = 256;

/// How many of these places are for switches and the operator alone.
pub const API_REQUESTS_RESERVED: usize = 64;

/// How long a request waits for its turn before it gets 429.
pub const API_TURN_TIMEOUT: Duration = Duration::from_secs(10);

/// How many requests can wait until somebody answers a phone, presses keys or changes a document.
/// A quarter is for the operator.
pub const API_WAITING_MAX: usize = 96;

/// How many programs can listen to events. Each takes 20 to 50 KB. A twentieth is for the operator.
pub const API_LISTENERS_MAX: usize = 10_000;

/// How many files the node receives at a time. Each takes up to 32 MB until it is stored.
pub const API_UPLOADS_MAX: usize = 4;

/// The places of all kinds. A request that gets one of the others gives its first one back.
pub struct Places {
    pub requests: Shares,
    pub waiting: Shares,
    pub listeners: Shares,
    pub(crate) uploads: Shares,
}

impl Default for Places {
    fn default() -> Self {
        let waiting = "requests that wait for a phone, for keys or for a change";
        Self {
            requests: Shares::new("requests", API_REQUESTS_MAX, API_REQUESTS_RESERVED),
            waiting: Shares::new(waiting, API_WAITING_MAX, API_WAITING_MAX / 4),
            listeners: Shares::new("listeners", API_LISTENERS_MAX, API_LISTENERS_MAX / 20),
            uploads: Shares::new("uploads", API_UPLOADS_MAX, 0),
        }
    }
}

/// Whether a command gets its response only when somebody has picked up or pressed keys.
pub fn waits_for_people(command: &ChannelCommand) -> bool {
    match command {
        ChannelCommand::Bridge { .. } | ChannelCommand::CollectDigits(_) => true,
        ChannelCommand::Execute { application, .. } => application == "bridge",
        _ => false,
    }
}
