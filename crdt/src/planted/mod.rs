//! Bugs that the simulator plants in stores, for its checkers to find. A release lacks the feature
//! `planted`, and gets an empty twin.

#[cfg_attr(feature = "planted", path = "simulated.rs")]
#[cfg_attr(not(feature = "planted"), path = "shipped.rs")]
mod twin;

#[cfg(feature = "planted")]
pub use twin::shorten_histories;
pub(crate) use twin::{Bugs, has_short_histories, without_bases};

/// A bug in a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Planted {
    /// A change is taken though one that it builds on is missing, which then counts as known.
    LosesBases,
    /// Every write starts a new generation, even if some members have not seen the old one.
    BeginsAnewEarly,
    /// A delete names only as many changes as fit into one.
    ShortDeletes,
}
