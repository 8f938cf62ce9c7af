//! A branch's switch whose clock is behind. A router boots with the time at which it lost power.

use std::ops::RangeInclusive;

use fipple_cluster::CLOCK_TOLERANCE_MS;
use fipple_control::switch::scripts::Link;
use fipple_protocol::peer::Refusal;

use super::Record;

/// The switch states whole seconds.
const SLACK_MS: u64 = 2_000;

pub(super) struct Lag {
    behind_ms: u64,
    /// Since when the switch has been running, by its own clock. Earlier legs had another clock.
    run: RangeInclusive<u64>,
}

impl Lag {
    /// None if the switch's clock is close to `now_ms`, or ahead of it.
    pub(super) async fn of(switch: &impl Link, now_ms: u64) -> Result<Option<Self>, Refusal> {
        let ask_ms = async |command: &'static str| {
            let seconds = switch.api(command.into()).await?.trim().parse::<u64>().ok();
            Ok::<_, Refusal>(seconds.map(|seconds| seconds.saturating_mul(1_000)))
        };
        let Some(clock_ms) = ask_ms("strepoch").await? else { return Ok(None) };
        let behind_ms = now_ms.saturating_sub(clock_ms);
        if behind_ms <= CLOCK_TOLERANCE_MS {
            return Ok(None);
        }
        Ok(ask_ms("uptime").await?.map(|uptime_ms| {
            let started_ms = clock_ms.saturating_sub(uptime_ms);
            Self { behind_ms, run: started_ms..=clock_ms + SLACK_MS }
        }))
    }

    pub(super) fn correct(&self, record: &mut Record) {
        if !self.run.contains(&record.ended_at_ms) {
            return;
        }
        // Some events have a node's time, which is right already.
        let events = record.events.iter_mut().map(|event| &mut event.at_ms);
        let events = events.filter(|at_ms| **at_ms <= *self.run.end());
        let times = [&mut record.created_at_ms, &mut record.ended_at_ms].into_iter();
        for at_ms in times.chain(&mut record.answered_at_ms).chain(events) {
            *at_ms += self.behind_ms;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_legs_of_this_run_are_moved() {
        let lag = Lag { behind_ms: 86_400_000, run: 50_000..=90_000 };
        let corrected = |created_at_ms, ended_at_ms| {
            let mut record = Record { created_at_ms, ended_at_ms, ..Record::default() };
            lag.correct(&mut record);
            (record.created_at_ms, record.ended_at_ms)
        };
        assert_eq!(corrected(60_000, 70_000), (86_460_000, 86_470_000));
        assert_eq!(corrected(30_000, 40_000), (30_000, 40_000));
    }
}
