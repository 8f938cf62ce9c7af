//! Phones that forward to each other do so three times at most in one call.

use std::collections::BTreeMap;

use fipple_emulator::journal::Entry;

use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};
use crate::office::CIRCLE;

/// Refusals with 302 in one call to phones that do nothing else: three that were followed, and one
/// that was not.
const FORWARDS_MAX: u32 = 4;

#[derive(Default)]
pub(super) struct ForwardsEnd {
    /// The legs of such calls that have not ended, and whose they are.
    legs: BTreeMap<(usize, String), String>,
    /// How many phones have forwarded a call.
    forwards: BTreeMap<(usize, String), u32>,
}

impl Checker for ForwardsEnd {
    fn invariant(&self) -> &'static str {
        "forwards end"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        match entry {
            Entry::Created { uuid, outbound: true } => {
                let caller = seen.state.channel_variable(uuid, "originating_leg_uuid");
                let call = caller.and_then(|caller| seen.state.ledger().call(caller));
                if let Some(call) = call.filter(|call| call.destination == CIRCLE) {
                    self.legs.insert((seen.switch, uuid.to_string()), call.uuid.to_string());
                }
            }
            Entry::HungUp { uuid, cause, .. } => {
                let caller = self.legs.remove(&(seen.switch, uuid.to_string()));
                let Some(caller) = caller.filter(|_| *cause == "REDIRECTION_TO_NEW_DESTINATION")
                else {
                    return Ok(());
                };
                cases::judged(self.invariant());
                let count = self.forwards.entry((seen.switch, caller.clone())).or_default();
                *count += 1;
                if *count > FORWARDS_MAX {
                    return Err(Finding::new(format!(
                        "phones have forwarded call {caller} on {} {count} times",
                        Place::Switch(seen.switch)
                    )));
                }
            }
            Entry::Ended { uuid } => {
                self.forwards.remove(&(seen.switch, uuid.to_string()));
            }
            _ => {}
        }
        Ok(())
    }
}
