//! Spaces out what an SMSC is sent. Few carriers say their limit, so throttling teaches it.

use std::time::Duration;

use tokio::time::Instant;

/// The gap after the first throttling, and the longest.
const GAP_FIRST: Duration = Duration::from_millis(20);
const GAP_MAX: Duration = Duration::from_secs(2);

pub(super) struct Pace {
    /// What the carrier's `parts_per_second` allows.
    least: Duration,
    gap: Duration,
    last: Instant,
    slowed: Instant,
}

impl Pace {
    pub(super) fn new(parts_per_second: Option<u64>) -> Self {
        let least = parts_per_second.and_then(|rate| 1_000_000_u64.checked_div(rate));
        let least = Duration::from_micros(least.unwrap_or(0));
        Self { least, gap: least, last: Instant::now(), slowed: Instant::now() }
    }

    /// When the next part may go.
    pub(super) fn next(&self) -> Instant {
        self.last + self.gap
    }

    pub(super) fn sent(&mut self) {
        self.last = Instant::now();
    }

    /// Notes the response to a part. Those that left before it last slowed down prove nothing.
    pub(super) fn answered(&mut self, sent: Instant, is_throttled: bool) {
        if !is_throttled {
            self.gap = (self.gap * 99 / 100).max(self.least);
        } else if sent >= self.slowed {
            self.gap = (self.gap * 5 / 4).clamp(GAP_FIRST, GAP_MAX);
            self.slowed = Instant::now();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How long 100 parts take at an SMSC that takes ten a second, and how many it throttles.
    async fn hundred(setting: Option<u64>) -> (u64, u32) {
        let (mut pace, began) = (Pace::new(setting), Instant::now());
        let (mut free, mut taken, mut throttled) = (began, 0, 0);
        while taken < 100 {
            tokio::time::sleep_until(pace.next()).await;
            pace.sent();
            let now = Instant::now();
            pace.answered(now, now < free);
            if now < free {
                throttled += 1;
            } else {
                (free, taken) = (now + Duration::from_millis(100), taken + 1);
            }
        }
        (began.elapsed().as_secs(), throttled)
    }

    #[tokio::test(start_paused = true)]
    async fn the_limit_is_kept_or_learned() {
        assert_eq!(hundred(Some(10)).await, (10, 0));
        let (seconds, throttled) = hundred(None).await;
        assert!(seconds <= 12 && throttled <= 15, "{seconds} s, {throttled} throttled");
    }
}
