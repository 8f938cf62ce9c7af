//! Calls, put together from the records of their legs.
//!
//! [`assemble`] is the only place that decides which legs are one call and who talked to whom. Call
//! lists, missed calls, timelines and exports all use it. Nothing is rewritten when a transfer
//! joins two calls: records may have been exported by then, and no node may be running.

mod assembly;
mod call;
mod lookup;
#[cfg(feature = "server")]
mod outcome;
mod segments;
#[cfg(test)]
mod tests;
#[cfg(feature = "server")]
pub(crate) mod waits;

pub(crate) use assembly::assemble;
pub(crate) use call::{Call, Owners, user_of};
pub(crate) use lookup::{History, Query};
#[cfg(feature = "server")]
pub(crate) use outcome::Outcome;
