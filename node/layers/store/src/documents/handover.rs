//! Makes sure that a node that leaves does not have the only copy of a change.

use std::sync::atomic::Ordering;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::peer_requests::TRANSFER_WAIT_MAX;
use fipple_base::progress::Deadline;
use fipple_cluster::Cluster;
use fipple_protocol::NodeId;
use tokio::time::{Instant, sleep};

use super::acknowledgements::ask;
use super::replication::others_alive;
use super::scope::Extent;
use super::{Documents, Scope};

/// The node takes no calls or writes while it waits, so it soon gives up unless documents are on
/// their way. Replication continues, and the next attempt has less to do.
const TIMEOUT: Duration = Duration::from_secs(10);
const ASK_PAUSE: Duration = Duration::from_millis(500);

impl Documents {
    /// While closed, writes fail with [`Error::Leaving`]. Reads and replication continue.
    pub fn set_closed(&self, is_closed: bool) {
        self.inner.is_closed.store(is_closed, Ordering::Relaxed);
    }

    /// Waits until members that stay have acknowledged all changes so far. Returns a database for
    /// which none has.
    ///
    /// # Errors
    /// If the store cannot be read.
    pub async fn hand_over_all(&self, cluster: &Cluster) -> Result<Option<String>, Error> {
        let mut pending = self.latest_changes().await?;
        let began = Instant::now();
        let mut deadline = Deadline::new(began, TIMEOUT);
        while !deadline.has_passed(Instant::now()) && began.elapsed() < TRANSFER_WAIT_MAX {
            let others = others_alive(&cluster.members().borrow(), cluster.local());
            let progress = others.iter().map(|member| cluster.transfer_time(*member)).sum();
            deadline.note_progress(Instant::now(), progress);
            others.into_iter().for_each(|member| ask(cluster, member));
            sleep(ASK_PAUSE).await;
            let (scope, members) = (self.scope(cluster), cluster.members().borrow().clone());
            pending.retain(|(database, latest)| {
                let heirs = heirs(cluster, &scope, database);
                let has_all = |heir: &NodeId| {
                    members.is_alive(*heir) && self.inner.heard_by(*heir, database) >= *latest
                };
                !heirs.is_empty() && !heirs.iter().any(has_all)
            });
            if pending.is_empty() {
                break;
            }
        }
        Ok(pending.pop().map(|(database, _)| database))
    }

    /// Each database with the number of its latest change, including a commit that has begun.
    async fn latest_changes(&self) -> Result<Vec<(String, u64)>, Error> {
        let mut all: Vec<(String, u64)> = Vec::new();
        loop {
            let after = all.last().map(|(database, _)| database.clone());
            let page =
                self.on_replica(move |store| store.not_forgotten(after.as_deref(), usize::MAX));
            let page = page.await?;
            if page.is_empty() {
                return Ok(all);
            }
            all.extend(page.into_iter().map(|(database, changes)| (database, changes.end)));
        }
    }
}

/// The members that replicate all that this node keeps of a database; none for a pulled copy. Edges
/// count only if there is no full member among them, because they may not pass every change on.
fn heirs(cluster: &Cluster, scope: &Scope, database: &str) -> Vec<NodeId> {
    let own = cluster.local();
    let keeps_as_much = |member: &NodeId| {
        let extent = scope.extent(*member, database);
        *member != own
            && scope.is_shared([own, *member], database)
            && (extent == Extent::Whole || extent == scope.extent(own, database))
    };
    let replicas = scope.registry().members().map(|(member, _)| member).filter(keeps_as_much);
    let (full, edges): (Vec<_>, Vec<_>) = replicas.partition(|member| cluster.is_full(*member));
    if full.is_empty() { edges } else { full }
}
