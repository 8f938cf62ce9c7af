//! Billing: prepaid `credit`, `fraud` alarms, and the `routes` for rate decks, charges and
//! statements.

pub mod credit;
mod feature;
pub(crate) mod fraud;
mod routes;
mod statement_lines;

pub(crate) use feature::BillingFeature;
pub(crate) use statement_lines::{AddCharge, StatementLines};
