//! Failover: which nodes are on `standby` for a switch, and `what_if` a machine fails.

pub(crate) mod standby;
#[cfg(feature = "server")]
pub mod what_if;
