//! A call to the emergency service goes to the gateway at once, whatever has become of the nodes.
//! Only a switch that cannot know the phone may refuse it. The office's gateway always works.

use std::collections::BTreeMap;

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;
use fipple_emulator::ledger::{CallRecord, HungUpBy};

use super::control::SharedControl;
use super::directory::Requests;
use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{Place, Seen, World};
use crate::office::EMERGENCY;

/// How long the gateway may take to answer, in microseconds: emulated ones take 0.2 s.
const ANSWERED_WITHIN_US: u64 = 1_000_000;

pub(super) struct EmergencyCalls {
    control: SharedControl,
    requests: Requests,
    /// Calls that nobody has answered, and since when they wait.
    waiting: BTreeMap<(usize, String), Time>,
}

impl EmergencyCalls {
    pub(super) fn new(control: SharedControl) -> Self {
        Self { control, requests: Requests::default(), waiting: BTreeMap::new() }
    }
}

impl Checker for EmergencyCalls {
    fn invariant(&self) -> &'static str {
        "emergency calls get through"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        if let Some(request) = self.requests.follow(seen, entry)
            && request.is_refused()
            && request.number.as_deref() == Some(EMERGENCY)
        {
            return request.judge_refusal(&self.control.borrow(), self.invariant());
        }
        match entry {
            Entry::Created { uuid, outbound: false } => {
                let call = seen.state.ledger().call(uuid);
                // After a crash, a switch brings back calls that had been answered.
                let waits = |call: &CallRecord| call.answered.is_none();
                if call.is_some_and(|call| call.destination == EMERGENCY && waits(call)) {
                    self.waiting.insert((seen.switch, uuid.to_string()), seen.at);
                }
            }
            // A bridge answers the caller when the gateway has answered.
            Entry::Answered { uuid } => {
                let waited = self.waiting.remove(&(seen.switch, uuid.to_string()));
                cases::judged_many(self.invariant(), waited.iter().len());
            }
            Entry::HungUp { uuid, cause, by } => {
                let is_waiting = self.waiting.remove(&(seen.switch, uuid.to_string())).is_some();
                let excuse = match by {
                    _ if *cause == "CRASH" => Some("switch crashed"),
                    HungUpBy::Remote => Some("caller hung up"),
                    HungUpBy::Switch | HungUpBy::Controller(_) => None,
                };
                if is_waiting {
                    cases::count(self.invariant(), excuse);
                }
                if is_waiting && excuse.is_none() {
                    let switch = Place::Switch(seen.switch);
                    return Err(Finding::new(format!(
                        "the emergency call {uuid} on {switch} ended with {cause}"
                    )));
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn looked(&mut self, world: &World) -> Verdict {
        let now = world.now();
        match self.waiting.iter().find(|(_, since)| now.micros_since(**since) > ANSWERED_WITHIN_US)
        {
            Some(((switch, uuid), _)) => Err(Finding::new(format!(
                "the emergency service has not received call {uuid} on {}",
                Place::Switch(*switch)
            ))),
            None => Ok(()),
        }
    }
}
