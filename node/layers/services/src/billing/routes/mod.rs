//! Routes for rate decks, charges, statements, credit and fraud alarms.

pub mod charges;
pub mod fraud;
pub mod ledgers;
pub mod ratedecks;
pub mod statements;
