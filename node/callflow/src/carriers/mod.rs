//! How to talk to a carrier that the [policy](crate::policy) has chosen.
//!
//! `invite` says what a gateway is sent, and `failover` whether the next one is tried. `numbers`
//! writes numbers as a carrier wants them. The switch itself counts a carrier's calls and failures:
//! see `fipple_outside.lua`.

mod check;
mod emergency;
mod failover;
mod headers;
mod invite;
mod numbers;

use crate::engine::Turn;
use crate::number::normalized;

pub use check::carrier_problems;
pub use emergency::EmergencyInvite;
pub use failover::NO_CREDIT;
pub(crate) use failover::{Codes, is_refused_by_carrier, is_settled};
pub use headers::{ALLOWED_HEADERS, allowed_headers};
pub(crate) use invite::Invite;
pub use invite::{COST, PRICE, RATED_NUMBER, RESALE, shows_forwarded_caller};
pub use numbers::NUMBER_FORMATS;

/// The name of a carrier's gateway in the switch's configuration. `index` is its place in the
/// carrier's `gateways`, from 0. The account's ID keeps carriers of different tenants apart.
///
/// The operator can use gateways with other names: the carrier's `pvt_gateways` lists them in the
/// same order. Tenants cannot write private fields, and so cannot name somebody else's gateway.
pub fn gateway_name(account: &str, carrier: &str, index: usize) -> String {
    format!("{account}-{carrier}-{}", index + 1)
}

/// The ID of the document that says why an account's calls look like fraud.
pub const FRAUD_ALARM: &str = fipple_model::FraudAlarm::ID;

/// The number that a text from a document or a caller means in this account.
pub(crate) fn meant(turn: &Turn<'_>, text: &str) -> String {
    normalized(text, &turn.program.account.country)
}
