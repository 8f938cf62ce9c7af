//! Serves HTTP: connections, authentication, limits, and the form of requests and responses.

pub(super) mod action;
pub(super) mod admin_key;
pub(super) mod admission;
pub(super) mod authentication;
pub mod body;
pub mod capacity;
#[cfg(feature = "server")]
mod catalog;
pub(super) mod cookie;
pub(super) mod cors;
pub(super) mod csv;
pub(super) mod envelope;
pub(super) mod headers;
pub(super) mod idempotency;
pub(super) mod idle;
pub(super) mod lists;
#[cfg(feature = "server")]
mod messages;
pub(super) mod metrics;
#[cfg(feature = "server")]
mod older_nodes;
pub(super) mod outcome;
pub(super) mod paging;
pub(super) mod path;
pub(super) mod proxies;
pub(super) mod published;
pub(super) mod query;
pub(super) mod recheck;
pub mod refusal;
pub(super) mod route;
pub(super) mod scrutiny;
pub mod server;
pub(super) mod slot;
pub(super) mod stalled;
pub(super) mod tls;
