//! Routes for members, zones and monitoring.

pub(crate) mod clock;
pub(super) mod conflicts;
pub mod join_commands;
pub(super) mod leaving;
pub mod membership;
pub(super) mod monitoring;
pub(super) mod overview;
pub(super) mod transfers;
pub(super) mod zones;
