//! What a node does for a switch that it is attached to.
//!
//! One `supervisor` for each switch keeps a connection, a `session`. One of the nodes that reach
//! the switch takes its gate and attaches (`serving`). That node listens to the switch's events and
//! keeps a `table` of its channels, which it first reads with `inventory` (`reconcile` without the
//! scripts). It gives each call an owner (`claims`, `appoint`), renews the owners' leases
//! (`lease`), and carries their steps (`requests`, `runs`) and `commands` to the switch.

pub(crate) mod appoint;
pub(crate) mod channel;
pub(crate) mod claims;
pub(crate) mod clock;
pub(crate) mod commands;
mod congestion;
pub(crate) mod control_metrics;
pub(crate) mod deaths;
mod fenced;
pub(crate) mod gate_metrics;
pub(crate) mod inventory;
pub(crate) mod keyed;
pub(crate) mod lease;
mod legs;
mod links;
pub(crate) mod measure;
mod merge;
pub(crate) mod metrics;
pub(crate) mod outcomes;
pub(crate) mod peers;
#[cfg(feature = "planted")]
mod planted;
pub(crate) mod queue;
pub(crate) mod reach;
mod reconcile;
pub(crate) mod requests;
mod runs;
pub(crate) mod serving;
pub(crate) mod session;
pub(crate) mod spare_cpu;
pub(crate) mod standing;
mod steps;
pub(crate) mod supervisor;
pub(crate) mod switch;
pub(crate) mod table;
pub(crate) mod trace;
