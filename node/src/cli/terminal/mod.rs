//! What commands share: a client for the node's REST, tables, output and signals.

pub(crate) mod client;
mod compat;
pub(crate) mod output;
pub(crate) mod signals;
pub(crate) mod table;
mod wording;
