//! Routes for rate decks, charges, statements, credit and fraud alarms.

pub(crate) mod charges;
pub(crate) mod fraud;
pub(crate) mod ledgers;
pub(crate) mod ratedecks;
pub(crate) mod statements;
