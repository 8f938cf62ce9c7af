//! Periodic maintenance, in steps that are short enough not to hold up other users of the disk.

use std::ops::Range;

use fipple_base::Error;
use fipple_cluster::planted::Planted;
use fipple_cluster::{Cluster, Role, Standing};
use fipple_crdt::LongHistory;
use fipple_protocol::NodeId;

use super::scope::Extent;
use super::{Documents, Inner, PROBED_BYTES, ROOM_FILE, Scope, former_zones};

/// How many databases are looked through at a time. This takes less than a millisecond.
const BATCH_DATABASES: usize = 250;

/// The number of databases in which deleted documents are purged in one round. Each needs its own
/// commit, and the next round continues from there.
const FORGETTING_DATABASES: usize = 64;

impl Documents {
    /// Checks whether a disk that refused writes has recovered, purges deletions that every member
    /// has seen, and counts conflicts. `last` is the database at which the last round stopped.
    pub(super) async fn maintain(&self, cluster: &Cluster, last: &mut Option<String>) {
        match self.maintain_store(cluster, last).await {
            // This was logged when it began.
            Ok(()) | Err(Error::Documents(fipple_crdt::Error::WritesRefused { .. })) => {}
            Err(error) => tracing::warn!(%error, "document maintenance failed, retrying"),
        }
        if self.is_complete()
            && let Err(error) = self.share_keys(cluster).await
        {
            tracing::warn!(
                %error,
                "cannot share the keys for secrets with other members, retrying"
            );
        }
        if let Err(error) = self.settle_kept(cluster).await {
            tracing::warn!(%error, "cannot change which databases this node keeps, retrying");
        }
        self.inner.metrics.writes_refused.set(u64::from(self.inner.store.refusal().is_some()));
    }

    /// Whether the store took no writes in the last round.
    pub fn refuses_writes(&self) -> bool {
        self.inner.metrics.writes_refused.get() > 0
    }

    /// The longest histories, each with the member that delays its compaction.
    pub fn delayed_histories(&self, cluster: &Cluster) -> Vec<(LongHistory, NodeId)> {
        let scope = self.scope(cluster);
        let delayed = self.inner.store.long_histories().into_iter().filter_map(|history| {
            let (heard, member) = self.inner.slowest_replica(&scope, &history.database)?;
            (heard < history.sequence).then_some((history, member))
        });
        delayed.collect()
    }

    async fn maintain_store(
        &self,
        cluster: &Cluster,
        last: &mut Option<String>,
    ) -> Result<(), Error> {
        let (inner, now_ms) = (self.inner.clone(), self.expiry_ms());
        self.on_replica(move |store| {
            if !inner.said().former_zones.is_empty() {
                former_zones::expire(&inner.host, now_ms);
            }
            let Some(detail) = store.refusal() else { return Ok(()) };
            if !inner.has_room() {
                return Err(fipple_crdt::Error::WritesRefused { detail });
            }
            store.recover()
        })
        .await?;
        if !self.is_complete() {
            return self.watch_incomplete_file().await;
        }
        self.forget_deleted(&self.scope(cluster), last).await?;
        let conflicts = self.on_store_thread(fipple_crdt::Store::conflicts).await?;
        self.inner.metrics.conflicts.set(conflicts.len() as u64);
        Ok(())
    }

    async fn forget_deleted(&self, scope: &Scope, last: &mut Option<String>) -> Result<(), Error> {
        let mut room = FORGETTING_DATABASES;
        loop {
            let page = self.page_to_forget_in(scope, last.clone()).await?;
            if page.is_empty() {
                *last = None;
                return Ok(());
            }
            for (database, has_new) in page {
                *last = Some(database.clone());
                if !has_new {
                    continue;
                }
                self.forget_in(scope, database).await?;
                room -= 1;
                if room == 0 {
                    return Ok(());
                }
            }
        }
    }

    /// The databases after a name, each with whether all members have acknowledged new changes in
    /// it.
    async fn page_to_forget_in(
        &self,
        scope: &Scope,
        after: Option<String>,
    ) -> Result<Vec<(String, bool)>, Error> {
        let (inner, scope) = (self.inner.clone(), scope.clone());
        self.on_store_thread(move |store| {
            let page = store.not_forgotten(after.as_deref(), BATCH_DATABASES)?.into_iter();
            let has_new = |(database, changes): (String, Range<u64>)| {
                let heard = inner.heard_by_all(&scope, &database).min(changes.end);
                (database, changes.start < heard)
            };
            Ok(page.map(has_new).collect())
        })
        .await
    }

    async fn forget_in(&self, scope: &Scope, database: String) -> Result<(), Error> {
        let (inner, scope) = (self.inner.clone(), scope.clone());
        let now_ms = self.expiry_ms();
        self.on_store_thread(move |store| {
            let everybody = inner.heard_by_all(&scope, &database);
            if scope.registry().standing(inner.signer.id()) == Standing::Enrolled(Role::Full) {
                store.forget(&database, everybody, now_ms)?;
            } else {
                store.tidy(&database, everybody, now_ms)?;
            }
            if inner.host.bugs().has(Planted::ForgetsEarly) {
                // Pretend that much time has passed, so that nothing is left to recognize an old
                // copy by.
                store.forget(&database, everybody, now_ms.saturating_mul(2))?;
            }
            Ok(())
        })
        .await
    }
}

impl Inner {
    /// The latest change of a database that every other replica has acknowledged. One that has not
    /// reported yet holds it back; without other replicas there is nothing to wait for.
    pub(super) fn heard_by_all(&self, scope: &Scope, database: &str) -> u64 {
        if self.host.bugs().has(Planted::ForgetsEarly) {
            return u64::MAX;
        }
        if matches!(scope.extent(self.signer.id(), database), Extent::Part(_)) {
            // It does not talk to all of them. The members that keep the whole database inform it.
            return 0;
        }
        self.slowest_replica(scope, database).map_or(u64::MAX, |(heard, _)| heard)
    }

    /// The lowest change of a database that another replica has acknowledged, and that replica.
    fn slowest_replica(&self, scope: &Scope, database: &str) -> Option<(u64, NodeId)> {
        let shares =
            |member: NodeId| scope.keeps(member, database) || scope.has_kept(member, database);
        let others = scope.registry().members().map(|(member, _)| member);
        let others = others.filter(|member| *member != self.signer.id() && shares(*member));
        others.map(|member| (self.heard_by(member, database), member)).min()
    }

    /// Whether the disk accepts a small write. Testing that by opening the store would scan all of
    /// it.
    fn has_room(&self) -> bool {
        let try_it = |bytes: &[u8]| self.host.disk.replace(ROOM_FILE, bytes).is_ok();
        try_it(&[0; PROBED_BYTES]) && try_it(&[])
    }
}
