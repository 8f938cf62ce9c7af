//! Managed switches in any scenario, and what happens to their keepers.

use fipple_determinism::Stream;

use super::{Fault, Scenario, TimedFault};
use crate::engine::Place;

impl Scenario {
    /// The same with a keeper for each switch that has a node of its number. The seed adds deaths
    /// and freezes of keepers, half of them while that node is dead too.
    #[must_use]
    pub fn with_keepers(mut self, seed: u64) -> Self {
        self.managed = (1..=self.switches.min(self.nodes)).collect();
        let (mut draw, mut at_ms) = (Stream::new(seed, "keepers"), 8_000);
        while let Some(number) = draw.choose(&self.managed).map(|number| number - 1) {
            at_ms += draw.in_range(2_000..=30_000);
            let (place, for_ms) = (Place::Switch(number), draw.in_range(200..=10_000));
            if at_ms + for_ms > self.disturbed_s * 1_000 {
                break;
            }
            if draw.happens(500_000) {
                let (early_ms, late_ms) = (draw.in_range(0..=5_000), draw.in_range(0..=8_000));
                self.faults.push(TimedFault {
                    at_ms: at_ms - early_ms,
                    for_ms: early_ms + for_ms + late_ms,
                    fault: Fault::Kill { place: Place::Node(number) },
                });
            }
            let fault = match draw.happens(700_000) {
                true => Fault::KillKeeper { place },
                false => Fault::PauseKeeper { place },
            };
            self.faults.push(TimedFault { at_ms, for_ms, fault });
        }
        self
    }
}
