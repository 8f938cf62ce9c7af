//! When the phases of a run end, and which of its faults are never repaired.

use std::time::Duration;

use fipple_emulator::Time;

use super::{Scenario, TimedFault};

/// How long members take to meet again after a fault, attach to switches and compare documents.
const SETTLED: Duration = Duration::from_secs(30);

/// How long the last call of a tenant may take, with a takeover or a fallback.
const LAST_PREPAID_CALL: Duration = Duration::from_secs(30);
const LAST_STREAM: Duration = Duration::from_secs(45);
const LAST_SURVEY: Duration = Duration::from_secs(60);

/// How long the cluster may take to restore all copies, and the archive's tenant to read them.
const LAST_READING: Duration = Duration::from_secs(125);

impl Scenario {
    /// When the last call may begin.
    pub(crate) fn workload_end(&self) -> Time {
        Time(0) + Duration::from_secs(self.disturbed_s + self.quiet_s)
    }

    /// Whether a fault outlasts the workload, and so is never repaired.
    pub(crate) fn is_permanent(&self, timed: &TimedFault) -> bool {
        timed.end() > self.workload_end()
    }

    pub(crate) fn permanent_faults(&self) -> impl Iterator<Item = &TimedFault> {
        self.faults.iter().filter(|timed| self.is_permanent(timed))
    }

    /// The earliest end of the run. It goes on from there for as long as a case is not due.
    pub(crate) fn earliest_end(&self) -> Time {
        let changes = self.faults.iter().map(|timed| match self.is_permanent(timed) {
            true => timed.start(),
            false => timed.end(),
        });
        let last_change = changes.max();
        let calm = Time(self.disturbed_s * 1_000_000).max(last_change.unwrap_or_default());
        let deadlines = [
            last_change.map(|at| at + SETTLED),
            (!self.prepaid.is_off()).then(|| calm + LAST_PREPAID_CALL),
            (!self.streams.is_off()).then(|| calm + LAST_STREAM),
            (!self.applications.is_off()).then(|| calm + LAST_SURVEY),
            (!self.archive.is_off()).then(|| calm + LAST_READING),
        ];
        deadlines.into_iter().flatten().fold(self.workload_end(), Time::max)
    }
}
