//! Two machines that share a switch's address, as state machines without I/O.
//!
//! VRRP moves the address. [`Pair`] decides from it which machine serves, and numbers each takeover
//! with a term. Without a quorum both can serve for a while, and both can then have the same leg.
//! [`Custody`] sees to it that such a leg still gets one record.

mod custody;
mod role;

pub use custody::{Custody, HOLD_MS, Overruled, Taken};
pub use role::{Action, Address, CLAIM_VALID_MS, COPY_VALID_MS, Claim, Pair, Rank, Sight};
