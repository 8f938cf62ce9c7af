//! Prometheus metrics for call control.

use fipple_cluster::counters::{Counter, Family, Gauge};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;

use super::trace::Why;
use crate::switch::Fence;

/// The metrics for all switches of this node. Clones share the same values.
#[derive(Clone, Debug)]
pub(crate) struct ControlMetrics {
    takeovers: Family<ReasonLabel, Counter>,
    takeover_seconds: Histogram,
    steps: Family<ResultLabel, Counter>,
    commands_fenced: Family<SwitchLabel, Counter>,
    fences: Family<SwitchLabel, Gauge>,
}

/// The metrics of one switch.
#[derive(Clone, Debug)]
pub(crate) struct SwitchControl {
    all: ControlMetrics,
    switch: String,
    /// See `fipple_takeover_seconds`.
    pub(crate) takeover_seconds: Histogram,
    /// See `fipple_commands_fenced`.
    pub(crate) commands_fenced: Counter,
    fence: Gauge,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, EncodeLabelSet)]
struct SwitchLabel {
    switch: String,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, EncodeLabelSet)]
struct ReasonLabel {
    switch: String,
    reason: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, EncodeLabelSet)]
struct ResultLabel {
    switch: String,
    result: &'static str,
}

/// The buckets range from a takeover once the death is known to one in which the attached node died
/// too.
const TAKEOVER_SECONDS: [f64; 11] = [0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0];

impl Default for ControlMetrics {
    fn default() -> Self {
        Self {
            takeovers: Family::default(),
            takeover_seconds: Histogram::new(TAKEOVER_SECONDS),
            steps: Family::default(),
            commands_fenced: Family::default(),
            fences: Family::default(),
        }
    }
}

impl ControlMetrics {
    pub(crate) fn register(&self, registry: &mut Registry) {
        let help = "Calls that got another owner, by reason: owner_died, owner_leaves, declined \
                    (the first choice did not take the call) or merged (joined with another call)";
        registry.register("fipple_call_takeovers", help, self.takeovers.clone());
        let help = "Time from when this attached node knew that a call's owner had died until the \
                    switch accepted the new owner's first step or command; left out if that took \
                    more than a minute";
        registry.register("fipple_takeover_seconds", help, self.takeover_seconds.clone());
        let help = "Steps of flows by result: done; interrupted (stopped, or ended with the \
                    call); stale, duplicate or gap (rejected by the call); refused (by this node \
                    or the switch); adopted (was running when the call got a new owner)";
        registry.register("fipple_steps", help, self.steps.clone());
        let help = "Commands that a call rejected because it was in another epoch";
        registry.register("fipple_commands_fenced", help, self.commands_fenced.clone());
        let help =
            "How an attached switch rejects outdated commands: 2 strict, 1 snippet, 0 not at all";
        registry.register("fipple_switch_fence", help, self.fences.clone());
    }

    /// The metrics of one switch.
    pub(crate) fn switch(&self, name: &str) -> SwitchControl {
        let label = SwitchLabel { switch: name.to_owned() };
        SwitchControl {
            all: self.clone(),
            switch: name.to_owned(),
            takeover_seconds: self.takeover_seconds.clone(),
            commands_fenced: self.commands_fenced.get_or_create(&label),
            fence: self.fences.get_or_create(&label),
        }
    }
}

impl SwitchControl {
    /// Counts a call that got another owner.
    pub(crate) fn takeover(&self, why: Why) {
        let label = ReasonLabel { switch: self.switch.clone(), reason: why.label() };
        self.all.takeovers.get_or_create(&label).inc();
    }

    /// Counts a step by its result.
    pub(crate) fn step(&self, result: &'static str) {
        self.all.steps.get_or_create(&ResultLabel { switch: self.switch.clone(), result }).inc();
    }

    /// Records the switch's fence while this node is attached to it.
    pub(crate) fn fence(&self, fence: Fence) {
        self.fence.set(match fence {
            Fence::None => 0,
            Fence::Snippet => 1,
            Fence::Strict => 2,
        });
    }
}
