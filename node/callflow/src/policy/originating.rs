//! Calls that the switch makes without a caller: faxes and probes.

use super::{Actor, Call, Denial, Permit, Purpose, ask};
use crate::dial::Leg;
use crate::engine::{Account, Facts, Wanted, without_call};

/// A call without a caller.
#[derive(Clone, Copy, Debug)]
pub struct Origination<'a> {
    /// What calls, such as `fax`. The CDR names it in place of a device.
    pub device: &'a str,
    /// The caller ID; empty for the account's.
    pub from: &'a str,
    /// The called number.
    pub to: &'a str,
    /// The ID of the only trunk that may take it; empty for any.
    pub through: &'a str,
}

/// How to make such a call.
#[derive(Clone, Debug)]
pub struct Originated {
    /// Its terms.
    pub permit: Permit,
    /// One for each route, such as `[variables]sofia/gateway/NAME/NUMBER`.
    pub dial_strings: Vec<String>,
    /// The tightest limit on concurrent calls; empty if there is none.
    pub places: String,
}

/// Asks the policy about a call without a caller.
///
/// # Errors
/// What to add to [`Facts::live`] before asking again.
pub fn originate(
    account: &Account,
    call: &Origination<'_>,
    facts: &Facts,
) -> Result<Result<Originated, Denial>, Vec<Wanted>> {
    let trunk = Some(call.through).filter(|trunk| !trunk.is_empty());
    let call = Call::new(Actor::Service(call.device), Purpose::Unattended(call.from), call.to);
    let verdict = without_call(account, facts, |turn| ask(turn, Call { trunk, ..call }))?;
    Ok(verdict.map(|permit| {
        let legs = (0..).map_while(|index| permit.leg(index, Permit::TIMEOUT_S));
        let legs = legs.map(Leg::with_final_statuses);
        let dial_strings = legs
            .filter_map(|leg| leg.dial_string(&account.realm, false).map(String::from))
            .collect();
        let places = permit.tightest_limit().map(|calls| calls.to_string()).unwrap_or_default();
        Originated { permit, dial_strings, places }
    }))
}
