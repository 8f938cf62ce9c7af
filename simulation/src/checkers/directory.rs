//! When a switch may fail to find a registered phone: it has no offline copy of the directory, and
//! reaches none of the nodes that it asks.

use std::time::Duration;

use super::control::Control;
use super::outages::{Period, before};
use super::{Finding, Verdict};
use crate::cases;
use crate::engine::Place;
use crate::office::RefusedCall;

/// How long a switch's directory lookups take to time out, and a node to start.
const LOOKUP: Duration = Duration::from_secs(5);

/// Whether faults affected all the nodes that a switch asks about phones.
pub(super) fn was_unreachable(control: &Control, switch: usize, (from, to): Period) -> bool {
    let period = (before(from, LOOKUP), to + LOOKUP);
    let mut asked = control.directories[switch].iter().copied().map(Place::Node);
    asked.all(|node| control.outages.any(period, |it| it.disturbs(node, Place::Switch(switch))))
}

pub(super) fn judge_refusal(control: &Control, rule: &'static str, call: &RefusedCall) -> Verdict {
    let RefusedCall { switch, phone, number, status, period, has_copy } = *call;
    let is_excused = !has_copy && was_unreachable(control, switch, period);
    cases::count(rule, is_excused.then_some("no directory"));
    if is_excused {
        return Ok(());
    }
    let switch = Place::Switch(switch);
    Err(Finding::new(format!("phone {phone} called {number}, and {switch} answered {status}")))
}
