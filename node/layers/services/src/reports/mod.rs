//! Reports of past calls: lists of `calls` and `cdrs`, a call's `trace`, the figures of `queues`,
//! and `spreadsheet` exports.

#[cfg(feature = "server")]
pub mod calls;
mod cdrs;
#[cfg(feature = "server")]
mod counts;
mod feature;
#[cfg(feature = "server")]
mod legs;
#[cfg(feature = "server")]
mod queues;
#[cfg(feature = "server")]
pub(crate) mod spreadsheet;
mod trace;

pub(crate) use feature::ReportsFeature;
