//! The only ways in which a leg may end up without a CDR.

use std::collections::BTreeSet;

use fipple_protocol::pair::COPY_VALID_MS;
use serde::Serialize;

use super::checks::SILENCE_MAX_MS;
use super::faults::Fault;
use super::machine::Machine;
use super::phones::Call;

/// A leg is in the partner's copy this long after its answer: a round trip and a batch.
pub(super) const COPIED_MS: u64 = 600;

/// Why the standby could not make up for a machine that lost a leg with its memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CdrLoss {
    /// The machines were never in contact for 0.6 s of the leg, or the copy has expired since.
    Uncopied,
    /// The standby had a fault too at the time of the takeover, had lost the leg, or had no router.
    StandbyFailed,
}

impl CdrLoss {
    /// Completes "3 legs ...".
    pub fn description(self) -> &'static str {
        match self {
            Self::Uncopied => "had no current copy on the standby",
            Self::StandbyFailed => "were lost while the standby had a fault too, or no router",
        }
    }
}

/// A machine that answered for a leg has lost its memory.
#[derive(Clone, Copy, Debug)]
pub(super) struct Forgotten {
    pub(super) machine: usize,
    pub(super) at_ms: u64,
    /// Whether its partner had answered for the leg too, and has lost it before.
    pub(super) is_second: bool,
}

impl Call {
    pub(super) fn forget(&mut self, machine: usize, at_ms: u64) {
        let is_second = self.forgotten.is_some_and(|it| it.is_second || it.machine != machine);
        self.forgotten = Some(Forgotten { machine, at_ms, is_second });
    }
}

/// Judges from the link, not from the copies: a leg that was not copied in time is not excused.
#[derive(Default)]
pub(super) struct Losses {
    /// The last time at which the keepers did not hear each other.
    apart_ms: u64,
    /// The last time at which they did.
    together_ms: u64,
    /// The legs that the standby must have had.
    protected: BTreeSet<String>,
}

impl Losses {
    /// Call it after each tick.
    pub(super) fn watch(&mut self, machines: &[Machine; 2], has_path: bool, now_ms: u64) {
        if !has_path || machines.iter().any(|machine| machine.keeper.partner(now_ms).is_none()) {
            self.apart_ms = now_ms;
        } else {
            self.together_ms = now_ms;
        }
        // The copy would expire before a takeover. A leg that is lost already stays protected.
        if now_ms + SILENCE_MAX_MS > self.together_ms + COPY_VALID_MS {
            for name in machines.iter().flat_map(|machine| machine.switch.calls.legs.keys()) {
                self.protected.remove(name);
            }
        }
        let serving = machines.iter().filter(|machine| machine.answers());
        for (name, leg) in serving.flat_map(|machine| &machine.switch.calls.legs) {
            let is_due = now_ms >= leg.answered_ms.max(self.apart_ms) + COPIED_MS;
            if is_due && !self.protected.contains(name) {
                self.protected.insert(name.clone());
            }
        }
    }

    /// Why a leg that was forgotten may have no CDR; none if it must have one.
    pub(super) fn excuse(
        &self,
        leg: &str,
        forgotten: Forgotten,
        faults: &[Fault],
        has_router: bool,
    ) -> Option<CdrLoss> {
        if !self.protected.contains(leg) {
            return Some(CdrLoss::Uncopied);
        }
        let hinders = |fault: &Fault| {
            fault.hits(1 - forgotten.machine)
                && fault.from_ms <= forgotten.at_ms + SILENCE_MAX_MS
                && forgotten.at_ms <= fault.until_ms + SILENCE_MAX_MS
        };
        (forgotten.is_second || !has_router || faults.iter().any(hinders))
            .then_some(CdrLoss::StandbyFailed)
    }
}

#[cfg(test)]
mod tests {
    use super::super::faults::Kind;
    use super::*;

    #[test]
    fn only_a_fault_of_the_standby_at_that_time_excuses_a_leg_that_it_had() {
        let losses = Losses { protected: ["copied".to_owned()].into(), ..Losses::default() };
        let excuse = |leg, machine, from_ms| {
            let until_ms = from_ms + 1_000;
            let machine = Some(machine);
            let fault = Fault { kind: Kind::Plug, from_ms, until_ms, hits_standby: false, machine };
            let forgotten = Forgotten { machine: 0, at_ms: 60_000, is_second: false };
            losses.excuse(leg, forgotten, &[fault], true)
        };
        assert_eq!(excuse("new", 0, 60_000), Some(CdrLoss::Uncopied));
        assert_eq!(excuse("copied", 0, 60_000), None);
        assert_eq!(excuse("copied", 1, 61_000), Some(CdrLoss::StandbyFailed));
        assert_eq!(excuse("copied", 1, 30_000), None);
        assert_eq!(excuse("copied", 1, 90_000), None);
    }
}
