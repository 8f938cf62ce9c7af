//! Serves HTTP: connections, authentication, limits, and the form of requests and responses.

pub mod action;
pub mod admin_key;
pub mod admission;
pub mod authentication;
pub mod body;
pub mod capacity;
#[cfg(feature = "server")]
mod catalog;
#[cfg(feature = "server")]
mod compat;
pub mod cookie;
pub mod cors;
pub mod csv;
pub mod envelope;
pub mod headers;
pub mod idempotency;
pub(super) mod idle;
pub mod lists;
#[cfg(feature = "server")]
mod messages;
pub mod metrics;
pub mod outcome;
pub mod paging;
pub mod path;
pub mod proxies;
pub mod published;
pub mod query;
pub mod recheck;
pub mod refusal;
pub mod route;
pub mod scrutiny;
pub mod server;
pub mod slot;
pub(super) mod stalled;
pub mod tls;
