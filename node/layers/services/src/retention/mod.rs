//! Retention periods and erasure: `routes` store the orders, and each node's `purge` applies them.

pub mod purge;
#[cfg(feature = "server")]
pub mod routes;
