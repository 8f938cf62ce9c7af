//! Derives metrics from trace entries.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;
use fipple_protocol::peer::StepResult;
use tokio::time::Instant;

use super::control_metrics::SwitchControl;
use super::deaths::Deaths;
use super::trace::{Fate, Part, What};

/// How late a new owner's first command may come and still count towards the takeover time, in
/// milliseconds. A takeover takes a few seconds at worst; a longer wait is a caller waiting for a
/// person's command.
pub const TAKEOVER_COUNTED_MS: u64 = 60_000;

/// Calls that were reassigned from a dead owner, with the time at which the death became known. An
/// entry lasts until the switch accepts a step or command from the new owner.
pub(super) struct Takeovers {
    deaths: Arc<Deaths>,
    waiting: Mutex<BTreeMap<String, Instant>>,
}

impl Takeovers {
    pub(super) fn new(deaths: Arc<Deaths>) -> Self {
        Self { deaths, waiting: Mutex::default() }
    }

    /// A call was taken from a node.
    pub(super) fn begin(&self, call: &str, from: NodeId) {
        if let Some(died) = self.deaths.of(from) {
            self.waiting.locked().insert(call.to_owned(), died);
        }
    }

    /// Drops all pending measurements.
    pub(super) fn forget_all(&self) {
        self.waiting.locked().clear();
    }

    /// The switch has accepted something for the call, or the call is over.
    fn end(&self, call: &str) -> Option<Duration> {
        let mut waiting = self.waiting.locked();
        // The map is nearly always empty, so skip the lookup.
        if waiting.is_empty() {
            return None;
        }
        waiting.remove(call).map(|died| died.elapsed())
    }

    /// Updates the metrics for a call's trace entry.
    pub(super) fn measure(&self, metrics: &SwitchControl, call: &str, what: &What) {
        match what {
            What::Step { fate: Fate::Sent, .. } | What::Command { part: Part::Carried, .. } => {
                // A longer time measures a late command, not the takeover.
                let counted = |took: &Duration| *took <= Duration::from_millis(TAKEOVER_COUNTED_MS);
                if let Some(took) = self.end(call).filter(counted) {
                    metrics.takeover_seconds.observe(took.as_secs_f64());
                }
            }
            What::Step { fate: Fate::Adopted, .. } => metrics.step("adopted"),
            What::Step { fate: Fate::Result(result), .. } => {
                metrics.step(StepResult::word(*result))
            }
            What::StepRefused { .. } => metrics.step("refused"),
            What::HungUp { .. } => {
                self.end(call);
            }
            _ => {}
        }
    }
}
