//! Retention periods and erasure: `routes` store the orders, and each node's `purge` applies them.

mod feature;
pub mod purge;
#[cfg(feature = "server")]
mod routes;

pub(crate) use feature::RetentionFeature;
