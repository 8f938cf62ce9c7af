//! Routes for rate decks, charges, statements, credit and fraud alarms.

pub(super) mod charges;
pub(super) mod fraud;
pub(super) mod ledgers;
pub(super) mod ratedecks;
pub(super) mod statements;
