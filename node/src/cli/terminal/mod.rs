//! What commands share: a client for the node's REST, tables, output, progress and signals.

pub(crate) mod client;
mod compat;
#[cfg(feature = "server")]
pub(crate) mod dids;
pub(crate) mod output;
pub(crate) mod progress;
pub(crate) mod signals;
pub(crate) mod table;
mod wording;
