//! Once nothing is broken, each managed switch is controlled by the node on its own machine.

use std::time::Duration;

use fipple_emulator::journal::Entry;

use super::control::SharedControl;
use super::gates::Gates;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases::{self, NOT_DUE};
use crate::engine::{Place, Seen};
use crate::groups::CUT_OFF;

/// That node reconnects and meets the others within 15 s, and then a standby waits 10 s.
const RETURNED_AFTER: Duration = Duration::from_secs(30);

pub(super) struct SwitchesReturnHome {
    control: SharedControl,
    gates: Gates,
}

impl SwitchesReturnHome {
    pub(super) fn new(control: SharedControl) -> Self {
        Self { control, gates: Gates::default() }
    }
}

impl Checker for SwitchesReturnHome {
    fn invariant(&self) -> &'static str {
        "switches return home"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        if let Entry::Command { .. } = entry {
            self.gates.look(seen);
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let world = rest.world;
        let is_due = world.now() >= rest.quiet_since + RETURNED_AFTER;
        let managed = (0..world.switch_count()).filter(|it| world.is_managed(*it));
        for number in managed.filter(|it| world.switch(*it).is_some()) {
            let is_away = self.gates.holder(number) != Some(number);
            let (node, switch) = (Place::Node(number), Place::Switch(number));
            // A standby hands the switch back only to a node that it can talk to.
            let is_apart = rest.groups.with(node).is_none_or(|it| !it.switches.contains(&number))
                || self.control.borrow().outages.has(|fault| fault.disturbs(node, switch));
            let excuse = if is_apart { Some(CUT_OFF) } else { (!is_due).then_some(NOT_DUE) };
            cases::count(self.invariant(), excuse.filter(|_| is_away));
            if is_away && excuse.is_none() {
                return Err(Finding::new(format!(
                    "{node} does not hold the gate of its own {switch}"
                )));
            }
        }
        Ok(())
    }
}
