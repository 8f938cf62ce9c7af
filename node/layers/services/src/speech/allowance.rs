//! What one account may have a node render and download in an hour.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use tokio::time::Instant;

const HOUR: Duration = Duration::from_secs(3_600);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Resource {
    /// Sent to a service, which may charge for them.
    Characters,
    /// Put on switches, whose disks hold them for a while.
    Bytes,
}

/// When an hour began, and how much was used in it.
type Hour = (Instant, u64);

/// Each account's use. Clones share it.
#[derive(Clone, Default)]
pub(super) struct Allowance(Arc<Mutex<BTreeMap<(String, Resource), Hour>>>);

impl Allowance {
    /// Counts an amount, unless it would exceed the limit.
    pub(super) fn take(&self, account: &str, what: Resource, amount: usize, limit: u64) -> bool {
        let mut all = self.0.locked();
        all.retain(|_, (since, _)| since.elapsed() < HOUR);
        let (_, used) = all.entry((account.to_owned(), what)).or_insert((Instant::now(), 0));
        let fits = *used + amount as u64 <= limit;
        *used += if fits { amount as u64 } else { 0 };
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn each_account_has_its_own_hour() {
        let allowance = Allowance::default();
        let take = |account, amount| allowance.take(account, Resource::Characters, amount, 10);
        assert_eq!(
            [take("a", 8), take("a", 3), take("a", 2), take("b", 9)],
            [true, false, true, true]
        );
        tokio::time::advance(HOUR).await;
        assert!(take("a", 10));
    }
}
