//! Reads and writes many documents at once, and leaves room in the queue of the disk for others.

use futures_util::future::join_all;

use super::Documents;

/// How many bulk jobs run at once: half of the jobs that may wait for the disk
/// ([`fipple_cluster::net::system::STORE_QUEUE_JOBS`]). The rest is for calls and for people who
/// change a single document.
pub(super) const BULK_JOBS: usize = 128;

impl Documents {
    /// Does all of this work, most of it together, so that it shares writes to the disk. Returns
    /// the results in the order of the work.
    pub async fn in_bulk<F: Future>(&self, work: impl IntoIterator<Item = F>) -> Vec<F::Output> {
        join_all(work.into_iter().map(|work| self.as_bulk(work))).await
    }

    /// Runs one job of a kind that may arrive in large numbers.
    pub async fn as_bulk<F: Future>(&self, work: F) -> F::Output {
        // The semaphore is never closed.
        let _room = self.inner.bulk.acquire().await;
        work.await
    }
}
