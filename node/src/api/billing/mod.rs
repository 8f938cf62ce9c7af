//! Routes for rate decks, charges, statements, credit and fraud alarms.

#[cfg(feature = "rates")]
pub(super) mod charges;
#[cfg(feature = "stewards")]
pub(super) mod fraud;
#[cfg(feature = "stewards")]
pub(super) mod ledgers;
#[cfg(feature = "rates")]
pub(super) mod ratedecks;
#[cfg(feature = "console")]
pub(super) mod statements;
