//! Routes for rate decks, charges, statements, credit and fraud alarms.

#[cfg(feature = "server")]
pub(super) mod charges;
#[cfg(feature = "server")]
pub(super) mod fraud;
#[cfg(feature = "server")]
pub(super) mod ledgers;
#[cfg(feature = "server")]
pub(super) mod ratedecks;
#[cfg(feature = "server")]
pub(super) mod statements;
