//! Reports of past calls: lists of `calls` and `cdrs`, a call's `trace`, the figures of `queues`,
//! and `spreadsheet` exports.

#[cfg(feature = "server")]
pub mod calls;
pub mod cdrs;
#[cfg(feature = "server")]
mod legs;
#[cfg(feature = "server")]
pub mod queues;
#[cfg(feature = "server")]
pub mod spreadsheet;
pub mod trace;
