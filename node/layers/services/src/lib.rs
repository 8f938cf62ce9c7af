//! The features that run beside calls, one in each folder, and the `runtime` that they build on.
//!
//! Code belongs here if it builds on the `pbx`, which must work without it. Router builds leave
//! most of it to other nodes.

#![allow(missing_docs, rustdoc::private_intra_doc_links, reason = "only other layers use it")]
#![cfg_attr(not(feature = "server"), allow(dead_code, reason = "routers do not link it"))]

pub mod backup;
#[cfg(feature = "server")]
pub mod billing;
mod compat;
#[cfg(feature = "server")]
pub mod delivery;
pub mod emergency;
pub mod failover;
#[cfg(feature = "server")]
pub mod faxes;
#[cfg(feature = "server")]
pub mod https;
#[cfg(unix)]
pub mod managed;
pub mod notices;
pub mod probes;
pub mod queues;
#[cfg(any(unix, feature = "server"))]
pub mod reachability;
pub mod redundancy;
pub mod reports;
pub mod retention;
pub mod runtime;
#[cfg(feature = "server")]
pub mod sms;
#[cfg(feature = "server")]
pub mod speech;
mod start;
#[cfg(feature = "server")]
pub mod streams;
pub mod voicemail;

#[cfg(test)]
#[path = "../../../../tests/fixtures/rules/mod.rs"]
mod vectors;

pub use compat::paths::*;
pub use runtime::feature::Inboxes;
pub use runtime::services::Services;
#[cfg(feature = "server")]
pub use start::server::Machine;
pub use start::{Features, Settings, routes};
