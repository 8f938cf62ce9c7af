//! Callbacks from a queue, which Kazoo calls breakouts. `fipple_breakout.lua` keeps and dials them.
//!
//! The outbound policy is asked before one is offered, and again for as long as it waits.

use fipple_model::Queue;

use crate::engine::{Account, Facts, Turn, Wanted};
use crate::policy::{Originated, Origination, originate};
use crate::privacy::Privacy;
use crate::roster::alternatives;

/// The digits that can ask for a callback. The offer has no words for star and pound.
pub const CALLBACK_DIGITS: [&str; 10] = ["1", "2", "3", "4", "5", "6", "7", "8", "9", "0"];

/// Stands for a device as the payer of a callback's PSTN leg.
pub const CALLBACK_PAYER: &str = "callback";

/// None if the queue offers no callbacks.
pub(crate) fn digit(queue: Queue<'_>) -> Option<&str> {
    queue.callback_digit().filter(|digit| CALLBACK_DIGITS.contains(digit))
}

/// Callers choose their caller ID, so it must not lead to a short code or a private trunk.
fn permitted(
    account: &Account,
    to: &str,
    facts: &Facts,
) -> Result<Option<Originated>, Vec<Wanted>> {
    let call = Origination { device: CALLBACK_PAYER, from: "", to, through: "" };
    Ok(originate(account, &call, facts)?.ok().filter(|call| call.permit.number.starts_with('+')))
}

/// The number at which this caller can be called back.
pub(crate) fn callback_number(turn: &Turn<'_>, queue: Queue<'_>) -> Option<String> {
    digit(queue)?;
    if turn.facts.device.is_some() || Privacy::of_caller(turn).hides_number {
        return None;
    }
    // Unlike `policy::ask`, this leaves no verdict in the timeline of a call that dials nobody.
    match permitted(&turn.program.account, &turn.facts.caller_number, turn.facts) {
        Ok(call) => call.map(|call| call.permit.number),
        Err(missing) => {
            for wanted in missing {
                turn.look(wanted);
            }
            None
        }
    }
}

/// The line for `fipple_account.lua` that permits or denies a waiting callback.
///
/// # Errors
/// What to add to [`Facts::live`] before asking again.
pub fn callback_line(
    account: &Account,
    number: &str,
    facts: &Facts,
) -> Result<String, Vec<Wanted>> {
    let legs = permitted(account, number, facts)?.into_iter().flat_map(|call| call.dial_strings);
    Ok(format!("callback {number} {}", alternatives(legs)))
}
