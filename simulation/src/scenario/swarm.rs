//! The scenario of a run without a file: the seed draws its network and its workload too.

use fipple_determinism::Stream;

use super::{Scenario, Workload};
use crate::network::LinkQuality;

/// How long calls keep coming after the last fault, in seconds. The slowest thing to heal is a TCP
/// connection that waits to send again after a partition of 15 s, and this is twice as long.
const QUIET_S: u64 = 60;

/// How many of a million seeds have parking, pickup, queues and conferences.
const FEATURES_PPM: u32 = 400_000;

/// How many of a million seeds have other programs that use the cluster and the switches.
const OTHER_PROGRAMS_PPM: u32 = 300_000;

/// How many of a million seeds have mostly callers who wait until the run ends. Their calls pile
/// up, and live through several takeovers or a whole blackout.
const ENDLESS_PATIENCE_PPM: u32 = 350_000;

/// How long those wait, in seconds: half of it is longer than a run.
const ENDLESS_PATIENCE_S: u64 = 600;

impl Scenario {
    /// A scenario with this seed's network and workload. [`Self::drawn`] adds the rest.
    pub fn random(seed: u64) -> Self {
        let mut draw = Stream::new(seed, "network");
        let latency_min_ms = *draw.choose(&[2, 5, 10]).unwrap_or(&5);
        let network = LinkQuality {
            latency_min_ms,
            latency_max_ms: latency_min_ms + draw.in_range(0..=20),
            loss_ppm: *draw.choose(&[0, 0, 1_000, 10_000]).unwrap_or(&0),
            duplication_ppm: *draw.choose(&[0, 0, 1_000]).unwrap_or(&0),
        };
        Self {
            seed: Some(seed),
            draws_faults: true,
            quiet_s: QUIET_S,
            network,
            disorder_ppm: *draw.choose(&[60, 60, 5_000]).unwrap_or(&60),
            workload: workload(&mut Stream::new(seed, "rates")),
            ..Self::default()
        }
    }

    /// The scenario that a seed draws. `nodes` and `switches` replace the numbers that it draws,
    /// and must not be 0.
    pub fn swarm(seed: u64, nodes: Option<usize>, switches: Option<usize>) -> Self {
        Self::random(seed).with_counts(nodes, switches).drawn(seed)
    }
}

fn workload(draw: &mut Stream) -> Workload {
    let mut workload = Workload {
        calls_per_100_s: draw.in_range(30..=200),
        commands_per_call: draw.in_range(0..=4),
        writes_per_100_s: draw.in_range(0..=50),
        listings_per_100_s: draw.in_range(0..=50),
        texts_per_100_s: draw.in_range(0..=30),
        ..Workload::default()
    };
    if draw.happens(ENDLESS_PATIENCE_PPM) {
        workload.patience_s = ENDLESS_PATIENCE_S;
    }
    if draw.happens(OTHER_PROGRAMS_PPM) {
        workload.originated_per_100_s = draw.in_range(0..=30);
        workload.interruptions_per_100_s = draw.in_range(0..=30);
    }
    if draw.happens(FEATURES_PPM) {
        workload.features_per_100_s = draw.in_range(10..=30);
    }
    workload
}
