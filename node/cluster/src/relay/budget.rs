//! How much a node forwards for others.

use tokio::time::Instant;

use crate::allowance::{Allowance, Rate};

/// What one node may send through another in the long run, in bytes a second: 8 Mbit/s are the
/// events of some hundred calls a second.
pub const RELAY_BYTES_PER_SECOND: u64 = 1_000_000;

/// What it may send at once, in bytes: a page of documents, which fills the link for a quarter of a
/// second.
pub const RELAY_BURST_BYTES: u64 = 256 * 1024;

/// What it can count on, whatever others send, in bytes a second: its probes, and a few calls.
pub const RELAY_ASSURED_BYTES_PER_SECOND: u64 = 32_000;

/// What all nodes share beyond that, in bytes a second. With the assured rates of the largest
/// cluster, this leaves a third of a 100 Mbit/s link to the relay itself.
pub const RELAY_SHARED_BYTES_PER_SECOND: u64 = 4_000_000;

const CEILING: Rate = Rate { per_second: RELAY_BYTES_PER_SECOND, burst: RELAY_BURST_BYTES };
const ASSURED: Rate =
    Rate { per_second: RELAY_ASSURED_BYTES_PER_SECOND, burst: RELAY_ASSURED_BYTES_PER_SECOND };
pub(super) const SHARED: Rate =
    Rate { per_second: RELAY_SHARED_BYTES_PER_SECOND, burst: 4 * RELAY_BURST_BYTES };

/// What one sender has left.
pub(super) struct Budget {
    ceiling: Allowance,
    assured: Allowance,
}

impl Budget {
    pub(super) fn new(now: Instant) -> Self {
        Self { ceiling: Allowance::new(CEILING, now), assured: Allowance::new(ASSURED, now) }
    }

    /// Pays for a datagram, if it can.
    pub(super) fn take(&mut self, now: Instant, size_bytes: u64, shared: &mut Allowance) -> bool {
        self.ceiling.take(now, size_bytes)
            && (self.assured.take(now, size_bytes) || shared.take(now, size_bytes))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_hundred_floods_neither_exhaust_a_relay_nor_displace_a_modest_sender() {
        let start = Instant::now();
        let mut shared = Allowance::new(SHARED, start);
        let mut floods: Vec<_> = (0..100).map(|_| Budget::new(start)).collect();
        let mut modest = Budget::new(start);
        let mut forwarded = 0;
        for elapsed_ms in 0..10_000 {
            let now = start + Duration::from_millis(elapsed_ms);
            for flood in &mut floods {
                forwarded += 1_000 * u64::from(flood.take(now, 1_000, &mut shared));
            }
            assert!(modest.take(now, 30, &mut shared));
        }
        let limit = RELAY_SHARED_BYTES_PER_SECOND + 100 * RELAY_ASSURED_BYTES_PER_SECOND;
        assert!((10 * limit..11 * limit).contains(&forwarded), "{forwarded}");
    }
}
