//! What the simulator needs inside a node: planted bugs, and a view of the node's state.
//!
//! A bug of a line or two is behind `host.bugs().has(..)`, where it takes effect. Longer ones are
//! here. Only the simulator's build has the feature `planted`. The program that ships gets an empty
//! twin.

#[cfg_attr(feature = "planted", path = "simulated.rs")]
#[cfg_attr(not(feature = "planted"), path = "shipped.rs")]
mod twin;

pub use fipple_cluster::planted::*;
pub use twin::Inspector;
#[cfg(feature = "webhooks")]
pub(crate) use twin::progress;
pub(crate) use twin::{CallBugs, believed, hurry, raise_late, stored_messages, written};
