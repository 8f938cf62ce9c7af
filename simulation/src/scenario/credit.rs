//! A customer with prepaid credit, and the faults that a seed draws for him.

use fipple_determinism::Stream;
use serde::{Deserialize, Serialize};

use super::{Fault, Scenario, TimedFault};
use crate::engine::Place;

/// The customer is set up and has paid by then, in milliseconds.
const FIRST_FAULT_MS: u64 = 15_000;

/// What a customer with prepaid credit does. By default there is none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Prepaid {
    /// Calls through a carrier from all switches together, in 100 seconds.
    pub calls_per_100_s: u64,
    /// Payments, in 100 seconds. Each is enough for a few calls.
    pub payments_per_100_s: u64,
    /// Debits, in 100 seconds.
    pub debits_per_100_s: u64,
    /// Whether the seed draws the machines and the faults, with power cuts and lost disks.
    pub draws_faults: bool,
}

impl Prepaid {
    pub(super) fn rates(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let names =
            ["prepaid.calls_per_100_s", "prepaid.payments_per_100_s", "prepaid.debits_per_100_s"];
        names.into_iter().zip([
            self.calls_per_100_s,
            self.payments_per_100_s,
            self.debits_per_100_s,
        ])
    }
}

impl Scenario {
    /// The scenario with what it leaves to the seed.
    #[must_use]
    pub fn drawn(mut self, seed: u64) -> Self {
        if std::mem::take(&mut self.archive.draws_faults) {
            return self.with_replacements(seed).drawn(seed);
        } else if std::mem::take(&mut self.streams.draws_faults) {
            return self.with_faults_of_streams(seed).drawn(seed);
        } else if std::mem::take(&mut self.applications.draws_faults) {
            return self.with_faults_of_applications(seed).drawn(seed);
        } else if !std::mem::take(&mut self.prepaid.draws_faults) {
            return self;
        }
        let mut draw = Stream::new(seed, "credit faults");
        (self.nodes, self.switches) =
            (draw.in_range(2..=4) as usize, draw.in_range(1..=3) as usize);
        self.edges =
            if self.nodes > 2 && draw.happens(300_000) { vec![self.nodes] } else { vec![] };
        self.script_pause_ms = *draw.choose(&[0, 0, 1]).unwrap_or(&0);
        if draw.happens(100_000) {
            return self.with_long_outage(draw.in_range(FIRST_FAULT_MS..=2 * FIRST_FAULT_MS));
        }
        let (mut at_ms, mut may_destroy) = (FIRST_FAULT_MS, self.switches > 1);
        loop {
            at_ms += draw.in_range(1_000..=30_000);
            let for_ms = draw.in_range(2_000..=20_000);
            if at_ms + for_ms > self.disturbed_s * 1_000 {
                return self;
            }
            for fault in self.trouble(&mut draw, &mut may_destroy) {
                // With all nodes dead, a switch that has crashed is back before them.
                let is_crash = matches!(fault, Fault::Crash { .. });
                let for_ms = if is_crash { for_ms / 4 } else { for_ms };
                self.faults.push(TimedFault { at_ms, for_ms, fault });
            }
            at_ms += if draw.happens(700_000) { for_ms } else { 0 };
        }
    }

    /// All nodes are dead for longer than calls have paid, and all switches crash at the beginning.
    fn with_long_outage(mut self, at_ms: u64) -> Self {
        let for_ms = (self.disturbed_s * 1_000).saturating_sub(at_ms);
        let nodes = (0..self.nodes).map(|node| (Fault::Kill { place: Place::Node(node) }, for_ms));
        let crash = |switch| (Fault::Crash { place: Place::Switch(switch), recover: true }, 2_000);
        let all = nodes.chain((0..self.switches).map(crash));
        self.faults.extend(all.map(|(fault, for_ms)| TimedFault { at_ms, for_ms, fault }));
        self
    }

    /// Faults that happen together.
    fn trouble(&self, draw: &mut Stream, may_destroy: &mut bool) -> Vec<Fault> {
        let node = Place::Node(draw.in_range(0..=self.nodes as u64 - 1) as usize);
        let place = Place::Switch(draw.in_range(0..=self.switches as u64 - 1) as usize);
        let nodes = (0..self.nodes).map(|node| Fault::Kill { place: Place::Node(node) });
        match draw.in_range(0..=9) {
            0 => vec![Fault::Kill { place: node }],
            1 => vec![Fault::Pause { place: node }],
            2 => vec![Fault::Partition { away: vec![node, place] }],
            3 => nodes.collect(),
            4 => vec![Fault::Crash { place, recover: draw.happens(700_000) }],
            5 | 6 => vec![Fault::PowerCut { place, lost_ms: draw.in_range(0..=5_000) }],
            7 if std::mem::take(may_destroy) => vec![Fault::Destroy { place }],
            // The switch is reinstalled.
            7 | 8 => vec![Fault::Kill { place }],
            _ => nodes.chain([Fault::Crash { place, recover: true }]).collect(),
        }
    }
}
