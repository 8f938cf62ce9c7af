//! An account's application, and the faults that a seed draws for it.

use fipple_determinism::Stream;
use serde::{Deserialize, Serialize};

use super::shapes::{Machines, Shape, faults};
use super::{Fault, Scenario};
use crate::engine::Place;

/// The account is set up and the first calls are up by then, in milliseconds.
const FIRST_FAULT_MS: u64 = 12_000;

const SHAPES: [Shape; 9] = [
    Shape::NodeDies,
    Shape::NodeLosesPower,
    Shape::NodeIsDrained,
    Shape::NodeStandsStill,
    Shape::NodesDieTogether,
    Shape::AnyMachinesApart,
    Shape::NodesFromNodes,
    Shape::Halves,
    Shape::OneWay,
];

/// Calls of an account's application. By default there are none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Applications {
    /// Callers who take a TwiML survey, in 100 seconds.
    pub surveys_per_100_s: u64,
    /// Calls that a client places with an idempotency key, in 100 seconds.
    pub placed_per_100_s: u64,
    /// Whether the seed draws the machines and the faults. Faults of one's own must not stop a
    /// switch or cut off the clients' machine.
    pub draws_faults: bool,
}

impl Applications {
    pub(crate) fn is_off(&self) -> bool {
        self.surveys_per_100_s == 0 && self.placed_per_100_s == 0
    }
}

impl Scenario {
    pub(super) fn with_faults_of_applications(mut self, seed: u64) -> Self {
        let mut draw = Stream::new(seed, "application faults");
        let (nodes, switches) = (draw.in_range(2..=4) as usize, draw.in_range(1..=2) as usize);
        (self.nodes, self.switches) = (nodes, switches);
        // Half of the seeds have no partition, which could excuse a second call.
        let shapes = if draw.happens(500_000) { &SHAPES[..5] } else { &SHAPES };
        let mut at_ms = FIRST_FAULT_MS;
        while let Some(shape) = draw.choose(shapes).copied() {
            let for_ms = draw.in_range(200..=10_000);
            if at_ms + for_ms > self.disturbed_s * 1_000 {
                break;
            }
            self.faults.extend(faults(
                shape,
                &mut draw,
                Machines { nodes, switches },
                at_ms,
                for_ms,
            ));
            at_ms += for_ms + draw.in_range(500..=6_000);
        }
        // Both sides of a partition still reach the application.
        let machines = (0..nodes).map(Place::Node).chain((0..switches).map(Place::Switch));
        for timed in &mut self.faults {
            if let Fault::Partition { away } = &timed.fault {
                let (some, others) = machines.clone().partition(|it| away.contains(it));
                timed.fault = Fault::Split { some, others };
            }
        }
        self
    }
}
