//! Calls, put together from the records of their legs.
//!
//! [`assemble`] is the only place that decides which legs are one call and who talked to whom. Call
//! lists, missed calls, timelines and exports all use it. Nothing is rewritten when a transfer
//! joins two calls: records may have been exported by then, and no node may be running.

mod assembly;
mod call;
mod compat;
mod lookup;
mod outcome;
mod segments;
#[cfg(test)]
mod tests;
pub mod waits;

pub use assembly::assemble;
pub use call::{Call, Owners, user_of};
pub use lookup::{History, Query};
pub use outcome::{Outcome, Tally, UserOutcome};
