//! Once nothing is broken, each managed switch is controlled by the node on its own machine.

use std::time::Duration;

use fipple_emulator::journal::Entry;

use super::gates::Gates;
use super::{Checker, Finding, Rest, Verdict};
use crate::cases;
use crate::engine::{Place, Seen};

/// That node reconnects and meets the others within 15 s, and then a standby waits 10 s.
const RETURNED_AFTER: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(super) struct SwitchesReturnHome(Gates);

impl Checker for SwitchesReturnHome {
    fn invariant(&self) -> &'static str {
        "switches return home"
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        if let Entry::Command { .. } = entry {
            self.0.look(seen);
        }
        Ok(())
    }

    fn at_rest(&mut self, rest: &Rest<'_>) -> Verdict {
        let world = rest.world;
        let is_due = world.now() >= rest.quiet_since + RETURNED_AFTER;
        let managed = (0..world.switch_count()).filter(|it| world.is_managed(*it));
        for number in managed.filter(|it| world.switch(*it).is_some()) {
            let is_away = self.0.holder(number) != Some(number);
            cases::count(self.invariant(), (is_away && !is_due).then_some("run ended"));
            if is_away && is_due {
                let (node, switch) = (Place::Node(number), Place::Switch(number));
                return Err(Finding::new(format!(
                    "{node} does not hold the gate of its own {switch}"
                )));
            }
        }
        Ok(())
    }
}
