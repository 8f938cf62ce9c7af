//! What the calls of a path add up to in an hour or a day.

use fipple_rest::account::ProbePeriod;
use serde::{Deserialize, Serialize};

/// Only calls on the schedule count. Those that confirm a failure would count each one twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Sums {
    pub(super) calls: u64,
    pub(super) good: u64,
    /// The calls whose signal came back. The other sums are of these.
    heard: u64,
    delay_ms: u64,
    longest_ms: u64,
    lost_percent: u64,
}

impl Sums {
    /// `sound` is the call's delay and loss.
    pub(super) fn add(&mut self, is_good: bool, sound: Option<(u32, u32)>) {
        self.calls += 1;
        self.good += u64::from(is_good);
        if let Some((delay_ms, lost_percent)) = sound {
            self.heard += 1;
            self.delay_ms += u64::from(delay_ms);
            self.longest_ms = self.longest_ms.max(delay_ms.into());
            self.lost_percent += u64::from(lost_percent);
        }
    }

    /// As REST shows the period that begins at this time.
    pub(super) fn shown(&self, start_ms: u64) -> ProbePeriod {
        let is_heard = self.heard > 0;
        ProbePeriod {
            start_ms,
            calls: self.calls,
            good_calls: self.good,
            delay_ms: self.delay_ms.checked_div(self.heard),
            longest_delay_ms: is_heard.then_some(self.longest_ms),
            lost_percent: is_heard.then(|| (10 * self.lost_percent / self.heard) as f64 / 10.0),
        }
    }
}

/// The share of good calls in percent. It is rounded down, so that 100 means no failure.
pub(super) fn uptime(periods: impl Iterator<Item = Sums>) -> Option<f64> {
    let (calls, good) =
        periods.fold((0, 0), |(calls, good), it| (calls + it.calls, good + it.good));
    Some((100_000 * good).checked_div(calls)? as f64 / 1_000.0)
}

/// The up-time over several paths. Each counts the same, however often it is called.
pub fn mean_uptime(paths: &[f64]) -> Option<f64> {
    let sum: u64 = paths.iter().map(|percent| (percent * 1_000.0).round() as u64).sum();
    Some(sum.checked_div(paths.len() as u64)? as f64 / 1_000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_failure_in_90_days_shows() {
        let day = |good| Sums { calls: 1_440, good, ..Sums::default() };
        let one = uptime([day(1_439)].into_iter().chain([day(1_440); 89])).unwrap();
        assert_eq!((one, mean_uptime(&[one, 100.0, 100.0])), (99.999, Some(99.999)));
        assert_eq!((uptime([].into_iter()), mean_uptime(&[])), (None, None));
    }
}
