//! Billing: prepaid `credit`, `fraud` alarms, and the `routes` for rate decks, charges and statements.

pub mod credit;
pub(crate) mod fraud;
pub mod routes;
