//! How long a switch has taken to reply lately. A switch that is short of CPU time is slow, not
//! dead: its timeouts grow, because attaching again would give it even more work.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use fipple_cluster::net::Locked;
use tokio::sync::Notify;
use tokio::time::Instant;

/// How long a command may wait for the reply of a switch that has been quick, in milliseconds. The
/// node's own commands take under 1 ms each (`tests/fixtures/freeswitch/README.md`, "Takeover").
pub const SWITCH_REPLY_TIMEOUT_MS: u64 = 5_000;

/// How long it may wait for a slow switch, in milliseconds. If the connection is dead instead,
/// another node still has time to attach before the leases run out.
pub const SWITCH_REPLY_LONGEST_MS: u64 = 20_000;

/// The threshold for a slow reply, in milliseconds: longer than a round trip over a satellite.
pub const SWITCH_SLOW_MS: u64 = 1_000;

/// How many times as long as the slowest recent reply the next one may take.
const MARGIN: u32 = 4;

/// How long a slow reply is remembered.
const REMEMBERED: Duration = Duration::from_secs(60);

/// The operator is warned once replies were slow in this many different seconds. A node that was
/// frozen sees slow replies in only one.
const SLOW_SECONDS_WARNED: usize = 3;

/// The slow replies of one switch, on all connections.
#[derive(Debug, Default)]
pub(crate) struct Pace {
    /// When each came, and how long it took. Only the slowest of each second is kept.
    slow: Mutex<VecDeque<(Instant, Duration)>>,
    overdue: Notify,
}

impl Pace {
    /// Notes that a reply has not come within [`SWITCH_SLOW_MS`].
    pub(super) fn note_overdue(&self) {
        self.overdue.notify_one();
    }

    /// Waits until a reply is overdue, although the switch has been quick so far.
    pub(super) async fn stalled(&self) {
        loop {
            self.overdue.notified().await;
            if self.recent().is_empty() {
                return;
            }
        }
    }

    /// Notes how long a reply took. True if it was slow.
    pub(super) fn note(&self, took: Duration) -> bool {
        let is_slow = took >= Duration::from_millis(SWITCH_SLOW_MS);
        if is_slow {
            let mut recent = self.recent();
            match recent.back_mut().filter(|(at, _)| at.elapsed() < Duration::from_secs(1)) {
                Some((_, slowest)) => *slowest = took.max(*slowest),
                None => recent.push_back((Instant::now(), took)),
            }
        }
        is_slow
    }

    /// How long the node waits for a reply.
    pub(crate) fn timeout(&self) -> Duration {
        let [least, most] =
            [SWITCH_REPLY_TIMEOUT_MS, SWITCH_REPLY_LONGEST_MS].map(Duration::from_millis);
        (self.slowest() * MARGIN).clamp(least, most)
    }

    /// Whether any recent reply was slow. Those of the last moment do not count: to a node that has
    /// just woken from a freeze, every reply looks slow.
    pub(crate) fn is_slow(&self) -> bool {
        self.recent().front().is_some_and(|(at, _)| at.elapsed() > Duration::from_millis(500))
    }

    /// The slowest recent reply, if the switch has been slow again and again.
    pub(crate) fn lasting_delay(&self) -> Option<Duration> {
        let seconds = self.recent().len();
        (seconds >= SLOW_SECONDS_WARNED).then(|| self.slowest())
    }

    fn slowest(&self) -> Duration {
        self.recent().iter().map(|(_, took)| *took).max().unwrap_or_default()
    }

    fn recent(&self) -> MutexGuard<'_, VecDeque<(Instant, Duration)>> {
        let mut recent = self.slow.locked();
        recent.retain(|(at, _)| at.elapsed() < REMEMBERED);
        recent
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_timeout_follows_slow_replies_for_a_minute_and_one_stall_is_no_warning() {
        let (pace, seconds) = (Pace::default(), Duration::from_secs);
        assert!(!pace.note(Duration::from_millis(900)));
        assert_eq!(pace.timeout(), seconds(5));
        assert!([2, 3, 1].iter().all(|took| pace.note(seconds(*took))));
        assert_eq!((pace.timeout(), pace.lasting_delay()), (seconds(12), None));
        for took in [9, 2] {
            sleep(seconds(2)).await;
            pace.note(seconds(took));
        }
        assert_eq!((pace.timeout(), pace.lasting_delay()), (seconds(20), Some(seconds(9))));
        sleep(REMEMBERED).await;
        assert_eq!((pace.timeout(), pace.lasting_delay()), (seconds(5), None));
    }
}
