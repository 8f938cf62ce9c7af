//! Each call of the office that has ended gets a CDR, in the group of its switch or in another.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_emulator::Time;
use fipple_emulator::journal::Entry;

use super::control::{SharedControl, leg_of};
use super::{Checker, Finding, Rest, Verdict};
use crate::cases::{self, NOT_DUE};
use crate::copies::Mark;
use crate::engine::{Place, Seen};
use crate::groups::CUT_OFF;

/// How long a node may take to attach to the switch and collect the CDR.
const COLLECTED: Duration = Duration::from_secs(45);

/// How long after the hangup a switch has written the CDR.
const WRITTEN: Duration = Duration::from_secs(1);

pub(super) struct CallsHaveRecords {
    control: SharedControl,
    /// The office's inbound legs.
    living: BTreeSet<String>,
    /// The switch of each that has ended, and when. None if it died with the switch.
    ended: BTreeMap<String, (usize, Option<Time>)>,
}

impl CallsHaveRecords {
    pub(super) fn new(control: SharedControl) -> Self {
        Self { control, living: BTreeSet::new(), ended: BTreeMap::new() }
    }

    fn excuse(&self, switch: usize, ended: Option<Time>, rest: &Rest<'_>) -> Option<&'static str> {
        let Some(ended) = ended else { return Some("switch crashed") };
        let outages = &self.control.borrow().outages;
        let place = Place::Switch(switch);
        // The switch may have been writing it.
        let is_cut_short = outages.any((ended, ended + WRITTEN), |fault| fault.stops(place));
        if is_cut_short {
            Some("switch crashed")
        } else if !rest.groups.can_store(place) {
            Some(CUT_OFF)
        } else {
            (ended.max(rest.quiet_since) + COLLECTED > rest.world.now()).then_some(NOT_DUE)
        }
    }
}

impl Checker for CallsHaveRecords {
    fn invariant(&self) -> &'static str {
        "calls have records"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        let Some(uuid) = leg_of(entry) else { return Ok(()) };
        // A channel and its variables may be gone when its hangup is seen.
        if seen.state.channel_variable(uuid, "fipple_account") == Some("office")
            && seen.state.ledger().call(uuid).is_some_and(|leg| !leg.outbound)
        {
            self.living.insert(uuid.to_owned());
        }
        if let Entry::HungUp { cause, .. } = entry
            // A leg that has transferred a ringing call hangs up, but stays until the ringing ends.
            && (self.living.remove(uuid) || *cause == "CRASH" && self.ended.contains_key(uuid))
        {
            let ended = (*cause != "CRASH").then_some(seen.at);
            self.ended.insert(uuid.to_string(), (seen.switch, ended));
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let legs = rest.recorded.iter().flat_map(|(_, legs)| legs);
        let recorded: BTreeSet<_> = legs.map(|leg| &leg.uuid).collect();
        for (uuid, &(switch, ended)) in &self.ended {
            if recorded.contains(uuid) {
                cases::judged(self.invariant());
                continue;
            }
            // The switch keeps a CDR until two nodes have it.
            let mark = Mark::cdr(uuid);
            let deaths = rest.losses.iter().filter(|loss| !loss.has_left);
            let destroyed = deaths.filter(|loss| loss.disks[loss.node].has(&mark)).count();
            let excuse = match (destroyed, rest.stranded_copies(uuid).count()) {
                (2.., 0) => Some("all copies destroyed"),
                (1.., 1) | (_, 2..) => Some(CUT_OFF),
                _ => self.excuse(switch, ended, rest),
            };
            cases::count(self.invariant(), excuse);
            if excuse.is_none() {
                let switch = Place::Switch(switch);
                return Err(Finding::new(format!("no node has a CDR of call {uuid} on {switch}")));
            }
        }
        Ok(())
    }
}
