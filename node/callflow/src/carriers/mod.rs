//! Carriers: which numbers may be called, and through which gateways.
//!
//! `choice` puts the gateways in order, `invite` says what each is sent, and `failover` whether the
//! next one is tried. `numbers` writes numbers as a carrier wants them. The switch itself counts a
//! carrier's calls and failures: see `fipple_outside.lua`.

mod check;
mod choice;
mod failover;
mod invite;
mod numbers;

use crate::caller::Party;
use crate::engine::{Fields, Turn, object, text};
use crate::number::{Class, normalized};

pub use check::carrier_problems;
pub(crate) use choice::{Outgoing, gateways};
pub use failover::NO_CREDIT;
pub(crate) use failover::{Codes, is_final, is_refused_by_carrier};
pub use invite::{COST, PRICE, RATED_NUMBER};
pub use numbers::NUMBER_FORMATS;

/// The name of a carrier's gateway in the switch's configuration. `index` is its place in the
/// carrier's `gateways`, from 0. The account's ID keeps carriers of different tenants apart.
///
/// The operator can use gateways with other names: the carrier's `pvt_gateways` lists them in the
/// same order. Tenants cannot write private fields, and so cannot name somebody else's gateway.
pub fn gateway_name(account: &str, carrier: &str, index: usize) -> String {
    format!("{account}-{carrier}-{}", index + 1)
}

/// Whether a party may not call this number.
pub(crate) fn is_barred(turn: &Turn<'_>, party: &Party<'_>, dialled: &str) -> bool {
    let account = &turn.program.account;
    let class = Class::of(dialled, &account.country);
    if class == Class::Emergency {
        return false;
    }
    let action = |settings: &&Fields| {
        let restrictions = object(settings, "call_restriction")?;
        let names = [class.name(), class.name_in_kazoo()].into_iter();
        let mut actions =
            names.filter_map(|name| Some(text(object(restrictions, name)?, "action")));
        Some(actions.any(|action| action == "deny"))
    };
    party.settings.iter().filter_map(action).any(|is_denied| is_denied)
        || class.is_expensive() && !account.allowed.contains(class.name())
        || is_stopped(turn, class)
}

/// The ID of the document that says why an account's calls look like fraud.
pub const FRAUD_ALARM: &str = "fraud-alarm";

/// Whether the account's fraud alarm stops calls of this class.
fn is_stopped(turn: &Turn<'_>, class: Class) -> bool {
    let stops = turn.document(FRAUD_ALARM).map_or("", |alarm| text(alarm, "stops"));
    let is_free = matches!(class, Class::Internal | Class::TollFree);
    stops == "all" && !is_free || stops == "abroad" && class.attracts_fraud()
}

/// The number that a text from a document or a caller means in this account.
pub(crate) fn meant(turn: &Turn<'_>, text: &str) -> String {
    normalized(text, &turn.program.account.country)
}
