//! What a node does for a switch that it is attached to.
//!
//! One `supervisor` for each switch keeps a connection, a `session`. One of the nodes that reach
//! the switch takes its gate and attaches (`serving`). That node listens to the switch's events and
//! keeps a `table` of its channels, which it first reads with `inventory` (`reconcile` without the
//! scripts). It gives each call an owner (`claims`, `appoint`), renews the owners' leases
//! (`lease`), and carries their steps (`requests`, `runs`) and `commands` to the switch.

pub mod appoint;
pub(crate) mod channel;
pub mod claims;
pub mod clock;
pub mod commands;
mod congestion;
pub(crate) mod control_metrics;
pub(crate) mod deaths;
mod fenced;
mod flow_lengths;
pub(crate) mod gate_metrics;
pub mod inventory;
pub(crate) mod keyed;
pub mod lease;
mod legs;
mod link_health;
mod links;
pub mod measure;
mod merge;
pub(crate) mod metrics;
pub mod outcomes;
pub(crate) mod peers;
#[cfg(feature = "planted")]
mod planted;
pub mod queue;
pub mod reach;
mod reconcile;
pub(crate) mod requests;
mod runs;
pub mod serving;
pub mod session;
pub mod spare_cpu;
pub mod standing;
mod steps;
pub mod supervisor;
pub mod switch;
pub mod table;
pub mod trace;
