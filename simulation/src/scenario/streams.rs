//! Callers who talk to a program, and the faults that a seed draws for them.

use fipple_determinism::Stream;
use serde::{Deserialize, Serialize};

use super::{Fault, Scenario, TimedFault};
use crate::engine::Place;

/// The account is set up and the first stream runs by then, in milliseconds.
const FIRST_FAULT_MS: u64 = 12_000;

/// Calls that a program answers. By default there are none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Streams {
    /// Such calls on all switches together, in 100 seconds. With any, all full members carry sound.
    pub calls_per_100_s: u64,
    /// Whether the seed draws the machines and the faults. One node always stays. Faults of one's
    /// own have to leave one too, and the switches and the clients' machine alone.
    pub draws_faults: bool,
}

impl Scenario {
    pub(super) fn with_faults_of_streams(mut self, seed: u64) -> Self {
        let mut draw = Stream::new(seed, "stream faults");
        (self.nodes, self.switches) =
            (draw.in_range(2..=4) as usize, draw.in_range(1..=2) as usize);
        let mut at_ms = FIRST_FAULT_MS;
        loop {
            at_ms += draw.in_range(0..=5_000);
            let for_ms = draw.in_range(200..=8_000);
            if at_ms + for_ms > self.disturbed_s * 1_000 {
                return self;
            }
            let mut nodes: Vec<_> = (0..self.nodes).map(Place::Node).collect();
            draw.shuffle(&mut nodes);
            nodes.truncate(draw.in_range(1..=self.nodes as u64 - 1) as usize);
            for place in nodes {
                let fault = match draw.in_range(0..=4) {
                    0 => Fault::Kill { place },
                    1 => Fault::PowerOff { place },
                    2 => Fault::Pause { place },
                    3 => Fault::Stop { place },
                    _ => Fault::Partition { away: vec![place] },
                };
                self.faults.push(TimedFault { at_ms, for_ms, fault });
            }
            // The switches have to learn that these are back.
            at_ms += for_ms + 6_000;
        }
    }
}
