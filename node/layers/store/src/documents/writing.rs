//! Group commit: writes that arrive while the disk is busy with one commit join the next.

use std::sync::atomic::Ordering;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_cluster::net::Locked;
use fipple_cluster::planted::Planted;
use fipple_crdt::{SignedChange, Store, Write, Written};
use tokio::sync::oneshot;

use super::{Documents, Inner};

/// Writes that may wait for the disk to finish a commit: two seconds of work for a slow disk.
/// Further ones are refused as busy.
pub const WAITING_WRITES: usize = 4_096;

/// The result of each write of a group, up to the first failure.
type Outcomes = Vec<Result<Written, fipple_crdt::Error>>;

/// A group of writes that waits for the disk, and the channel for its result.
pub(super) struct Waiting {
    group: Vec<Write>,
    time_ms: Option<u64>,
    done: oneshot::Sender<Result<Outcomes, Error>>,
}

/// Writes documents, and returns when they are on the disk.
#[boxed]
pub(super) async fn write(documents: &Documents, group: Vec<Write>) -> Result<Outcomes, Error> {
    let (done, outcome) = oneshot::channel();
    let inner = &documents.inner;
    let is_first = {
        let mut waiting = inner.waiting.locked();
        if waiting.len() == WAITING_WRITES {
            return Err(Error::StoreBusy);
        }
        waiting.push(Waiting { group, time_ms: documents.now_ms(), done });
        waiting.len() == 1
    };
    if is_first {
        let working = inner.clone();
        if inner.host.store_thread.run(Box::new(move || working.commit())).is_err() {
            // No other task will commit them.
            inner.waiting.locked().clear();
        }
    }
    let outcomes = outcome.await.map_err(|_| Error::StoreBusy)??;
    for written in outcomes.iter().flatten() {
        for change in written.change.iter().chain(&written.marker) {
            documents.push_written(change.clone());
        }
    }
    Ok(outcomes)
}

impl Documents {
    /// Tells readers and the other members about a change that is on the disk.
    pub(super) fn push_written(&self, change: SignedChange) {
        self.tell_change();
        if let Some(running) = self.running().as_ref() {
            // If the queue is full, the next comparison finds the change.
            let _later = running.written.try_send(change);
        }
    }
}

impl Inner {
    /// Commits all waiting writes.
    fn commit(&self) {
        let waiting = std::mem::take(&mut *self.waiting.locked());
        // Checked on the store thread, so that a handover sees every write that has succeeded.
        if self.is_closed.load(Ordering::Relaxed) {
            waiting.into_iter().for_each(|one| drop(one.done.send(Err(Error::Leaving))));
            return;
        }
        let time_ms = waiting.first().and_then(|first| first.time_ms);
        let (groups, done): (Vec<_>, Vec<_>) =
            waiting.into_iter().map(|one| (one.group, one.done)).unzip();
        let write = |store: &Store, groups: &[Vec<Write>]| {
            store.write_groups(groups.iter().map(Vec::as_slice), self.origin(time_ms))
        };
        match self.with_store(|store| write(store, &groups)) {
            Ok(outcomes) => {
                let writes = groups.iter().flatten();
                self.heed(writes.map(|write| (write.database.as_str(), write.document.as_str())));
                for ((group, done), mut outcomes) in groups.iter().zip(done).zip(outcomes) {
                    if let Some(Err(error)) = outcomes.last()
                        && self.mend(error)
                    {
                        let rest = group[outcomes.len() - 1..].to_vec();
                        outcomes.pop();
                        match write(&self.store, &[rest]) {
                            Ok(written) => outcomes.extend(written.into_iter().flatten()),
                            Err(error) => outcomes.push(Err(error)),
                        }
                    }
                    // The caller may have been cancelled; the writes still take effect.
                    let _nobody_waits = done.send(Ok(outcomes));
                }
            }
            Err(_) if self.host.bugs().has(Planted::AcknowledgesEarly) => {
                done.into_iter().for_each(|done| {
                    let revision = fipple_crdt::Revision::default();
                    drop(done.send(Ok(vec![Ok(Written { revision, change: None, marker: None })])));
                })
            }
            Err(error) => {
                let writes = groups.iter().flatten().count();
                tracing::error!(%error, writes, "cannot write documents");
                done.into_iter().for_each(|done| drop(done.send(Err(error.clone().into()))));
            }
        }
    }
}
