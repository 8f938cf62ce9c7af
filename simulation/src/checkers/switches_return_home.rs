//! Once nothing is broken, each managed switch is controlled by the node on its own machine.

use std::time::Duration;

use fipple_emulator::journal::Entry;

use super::gates::Gates;
use super::{Checker, Finding, Rest, Verdict};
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
        let is_away = |number: &usize| {
            world.is_managed(*number)
                && world.switch(*number).is_some()
                && self.0.holder(*number) != Some(*number)
        };
        match (0..world.switch_count()).find(is_away) {
            Some(number) if world.now() >= rest.quiet_since + RETURNED_AFTER => {
                let (node, switch) = (Place::Node(number), Place::Switch(number));
                Err(Finding::new(format!("{node} does not hold the gate of its own {switch}")))
            }
            _ => Ok(()),
        }
    }
}
