//! A tenant whose data must survive, and the faults that a seed draws for it.

use fipple_determinism::Stream;
use serde::{Deserialize, Serialize};

use super::{CLOCK_OFFSET_MAX_MS, Fault, Scenario, TimedFault, within};
use crate::archive::REPAIR;
use crate::engine::Place;

/// The tenant has its first CDRs and recordings by then, in milliseconds.
const FIRST_FAULT_MS: u64 = 35_000;

/// How long a replacement usually takes, in milliseconds.
const REPLACED_MS: u64 = 20_000;

/// Longer than any retention period in a run.
const YEAR_MS: i64 = 400 * 86_400_000;

/// What a tenant stores and reads back. By default there is no such tenant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Archive {
    /// Recorded prepaid calls, in 100 seconds.
    pub calls_per_100_s: u64,
    /// Uploads of greetings and top-ups, in 100 seconds.
    pub writes_per_100_s: u64,
    /// Whether the seed draws the machines, the faults and `disturbed_s`. Every node is replaced.
    pub draws_faults: bool,
}

impl Archive {
    pub(crate) fn is_off(&self) -> bool {
        *self == Self::default()
    }
}

/// What goes wrong between two replacements.
#[derive(Clone, Copy)]
enum Trouble {
    FullDisks,
    ClockAhead,
    ClockBehind,
    Outage,
}

impl Scenario {
    pub(super) fn check_archive(&self) -> Result<(), String> {
        // The tenant acts once a second.
        within("archive.calls_per_100_s", self.archive.calls_per_100_s, 0..=100)?;
        within("archive.writes_per_100_s", self.archive.writes_per_100_s, 0..=100)?;
        for number in self.faults.iter().filter_map(|timed| Some(timed.fault.replaced()? + 1)) {
            let is_member = |other| other != number && !self.edges.contains(&other);
            if self.edges.contains(&number) || self.managed.contains(&number) {
                return Err(format!(
                    "node{number} cannot be replaced, because it is an edge or has a managed switch"
                ));
            } else if !(1..=self.nodes).any(is_member) {
                return Err(format!("node{number} cannot be replaced: it is the only full member"));
            }
        }
        Ok(())
    }

    /// Replaces every node, with one kind of trouble before each replacement.
    pub(super) fn with_replacements(mut self, seed: u64) -> Self {
        let mut draw = Stream::new(seed, "archive faults");
        self.nodes = draw.in_range(3..=4) as usize;
        self.far = if draw.happens(250_000) { vec![self.nodes] } else { Vec::new() };
        let mut troubles =
            [Trouble::FullDisks, Trouble::ClockAhead, Trouble::ClockBehind, Trouble::Outage];
        draw.shuffle(&mut troubles);
        let mut leaves = [true, false, false, draw.happens(500_000)];
        draw.shuffle(&mut leaves);
        let order = self.shuffled_nodes(&mut draw);
        let mut at_ms = FIRST_FAULT_MS;
        for (index, (trouble, leaves)) in troubles.into_iter().zip(leaves).enumerate() {
            // Usually there is time for a repair, so that no loss is excused.
            let least_ms = if draw.happens(250_000) { 45_000 } else { REPAIR.as_millis() as u64 };
            let pause_ms = least_ms + draw.in_range(0..=10_000);
            self.add_trouble(trouble, (at_ms, pause_ms), &mut draw);
            at_ms += pause_ms;
            let [place, next] = [index, index + 1].map(|index| order[index % order.len()]);
            let fault = if leaves { Fault::Leave { place } } else { Fault::Die { place } };
            self.add(at_ms, draw.in_range(0..=15_000), fault);
            if draw.happens(80_000) {
                self.add(at_ms + draw.in_range(0..=5_000), 0, Fault::Die { place: next });
            }
            at_ms += REPLACED_MS;
        }
        self.disturbed_s = at_ms.div_ceil(1_000);
        self
    }

    fn add_trouble(&mut self, trouble: Trouble, (at_ms, pause_ms): (u64, u64), draw: &mut Stream) {
        let nodes = self.shuffled_nodes(draw);
        // Sometimes it lasts into the replacement.
        let for_ms = if draw.happens(300_000) { pause_ms + 8_000 } else { pause_ms - 5_000 };
        let offsets_ms = match trouble {
            Trouble::ClockAhead => [YEAR_MS, 20 * YEAR_MS],
            Trouble::ClockBehind => [-YEAR_MS, -(CLOCK_OFFSET_MAX_MS as i64)],
            Trouble::FullDisks => {
                for &place in &nodes[..draw.in_range(1..=self.nodes as u64 - 1) as usize] {
                    self.add(at_ms, for_ms, Fault::FullDisk { place });
                }
                return;
            }
            // Both copies of some items are out of reach.
            Trouble::Outage => {
                for &place in &nodes[..2] {
                    let fault = match draw.in_range(0..=2) {
                        0 => Fault::Kill { place },
                        1 => Fault::PowerOff { place },
                        _ => Fault::Partition { away: vec![place] },
                    };
                    self.add(at_ms + 5_000, draw.in_range(8_000..=15_000), fault);
                }
                return;
            }
        };
        let offset_ms = offsets_ms[draw.in_range(0..=1) as usize];
        self.add(at_ms, for_ms, Fault::WrongClock { place: nodes[0], offset_ms });
        // The clock jumps under a running node, or the node starts with it, maybe before its peers.
        let restarted = [0, 1, self.nodes][draw.in_range(0..=2) as usize];
        for (index, &place) in nodes[..restarted].iter().enumerate() {
            self.add(at_ms, if index == 0 { 1_000 } else { 10_000 }, Fault::Kill { place });
        }
    }

    fn shuffled_nodes(&self, draw: &mut Stream) -> Vec<Place> {
        let mut nodes: Vec<_> = (0..self.nodes).map(Place::Node).collect();
        draw.shuffle(&mut nodes);
        nodes
    }

    fn add(&mut self, at_ms: u64, for_ms: u64, fault: Fault) {
        self.faults.push(TimedFault { at_ms, for_ms, fault });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_seed_replaces_every_machine() {
        let file: Scenario = toml::from_str(include_str!("../../scenarios/archive.toml")).unwrap();
        for seed in 0..100 {
            let scenario = file.clone().drawn(seed);
            scenario.check().unwrap();
            assert_eq!(toml::from_str::<Scenario>(&scenario.to_toml()).unwrap(), scenario);
            for node in 0..scenario.nodes {
                assert!(scenario.faults.iter().any(|timed| timed.fault.replaced() == Some(node)));
            }
        }
    }
}
