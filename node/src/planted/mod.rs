//! What the simulator needs of a node: the names of planted bugs, and a view of its state.
//!
//! A bug of a line or two is behind `host.bugs().has(..)`, where it takes effect. Longer ones are
//! in their module's `planted.rs`. A release lacks the feature `planted`.

#[cfg_attr(feature = "planted", path = "simulated.rs")]
#[cfg_attr(not(feature = "planted"), path = "shipped.rs")]
mod twin;

pub use fipple_cluster::planted::*;
pub use twin::Inspector;
