//! Publishes this node's load, only roughly, because each update is copied to all nodes.

use std::sync::Arc;
use std::time::Duration;

use fipple_cluster::{Load, MemberState};
use tokio::time::sleep;

use super::metrics::CallMetrics;
use crate::attached::peers::Peers;

/// The shortest average interval between load updates. Each is copied to every node: with 100 busy
/// members that is at worst about 4 kB/s per node.
pub const LOAD_INTERVAL: Duration = Duration::from_secs(15);

/// The burst of updates that a quiet node may publish, so that people see at once when a node gets
/// its first call or ends its last.
pub const LOAD_TOLD_AT_ONCE: u64 = 4;

/// The cost of one update, in saved seconds.
const COST: u64 = LOAD_INTERVAL.as_secs();

/// Publishes the load periodically, for the lifetime of the node.
pub(super) async fn tell(metrics: CallMetrics, peers: Arc<dyn Peers>) {
    let (mut news, mut events_before) = (News::default(), metrics.events());
    for second in 1..=u64::MAX {
        sleep(Duration::from_secs(1)).await;
        if second.is_multiple_of(COST) {
            let events = metrics.events();
            news.events_per_second = events.saturating_sub(events_before) / COST;
            events_before = events;
        }
        let local = peers.local();
        let is_leaving = {
            let members = peers.members().borrow().clone();
            members.all.get(&local).is_some_and(|member| member.state == MemberState::Leaving)
        };
        if let Some(load) = news.after_a_second(metrics.owned.get(), is_leaving) {
            peers.publish_load(load);
        }
    }
}

/// The load that was last published, and the budget for further updates.
#[derive(Debug)]
struct News {
    told: Load,
    /// On average over the last [`LOAD_INTERVAL`].
    events_per_second: u64,
    /// The budget: it grows every second, and each update is deducted from it.
    saved_seconds: u64,
}

impl Default for News {
    fn default() -> Self {
        let saved_seconds = COST * LOAD_TOLD_AT_ONCE;
        Self { told: Load::default(), events_per_second: 0, saved_seconds }
    }
}

impl News {
    /// The load to publish, if any. A node that is leaving gets no new calls, so it has few
    /// updates, and an operator may be waiting for it to reach zero.
    fn after_a_second(&mut self, calls: u64, is_leaving: bool) -> Option<Load> {
        self.saved_seconds = (self.saved_seconds + 1).min(COST * LOAD_TOLD_AT_ONCE);
        let is_news = is_worth_telling(self.told.calls, calls)
            || is_worth_telling(self.told.events_per_second, self.events_per_second);
        let rest = self.saved_seconds.checked_sub(COST);
        if !is_news || rest.is_none() && !is_leaving {
            return None;
        }
        self.saved_seconds = rest.unwrap_or_default();
        self.told = Load { calls: round(calls), events_per_second: round(self.events_per_second) };
        Some(self.told)
    }
}

/// Whether the value has changed by a quarter.
fn is_worth_telling(told: u64, now: u64) -> bool {
    told.abs_diff(now).saturating_mul(4) > told.max(now)
}

/// To two digits.
fn round(number: u64) -> u64 {
    let unit = 10_u64.pow(number.checked_ilog10().unwrap_or_default().saturating_sub(1));
    (number + unit / 2) / unit * unit
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_changes_are_not_told_and_numbers_are_round() {
        assert_eq!([0, 7, 42, 1_249, 1_250, 29_700].map(round), [0, 7, 42, 1_200, 1_300, 30_000]);
        assert!(is_worth_telling(0, 1) && is_worth_telling(1, 0) && is_worth_telling(1_000, 1_400));
        assert!(
            !is_worth_telling(0, 0)
                && !is_worth_telling(1_000, 1_200)
                && !is_worth_telling(1_000, 800)
        );
    }

    /// The updates that a node publishes for these call counts, one per second.
    fn told(news: &mut News, calls: impl IntoIterator<Item = u64>, is_leaving: bool) -> Vec<u64> {
        let told = calls.into_iter().filter_map(|calls| news.after_a_second(calls, is_leaving));
        told.map(|load| load.calls).collect()
    }

    #[test]
    fn the_first_call_and_the_last_are_told_within_a_second() {
        let mut news = News::default();
        assert_eq!(told(&mut news, [0, 1, 1, 0, 0], false), [1, 0]);
    }

    #[test]
    fn a_node_whose_calls_come_and_go_tells_no_more_than_its_share() {
        let mut news = News::default();
        let hour = (0..3_600).map(|second| second % 2);
        let most = 3_600 / COST + LOAD_TOLD_AT_ONCE;
        let count = told(&mut news, hour, false).len() as u64;
        assert!((most - 2..=most).contains(&count), "{count}");
    }

    #[test]
    fn a_node_that_is_drained_says_at_once_that_it_has_no_calls_left() {
        let mut news = News::default();
        told(&mut news, (0..300).map(|second| 1_000 + second % 2 * 1_000), false);
        assert_eq!(told(&mut news, [500, 500, 3, 0, 0], true), [500, 3, 0]);
    }
}
