//! Routes for live calls, their events and their CDRs.

pub(super) mod blackhole;
pub(super) mod channels;
pub(super) mod conferences;
pub(super) mod dry_run;
pub(super) mod events;
#[cfg(feature = "server")]
pub(super) mod websocket;
