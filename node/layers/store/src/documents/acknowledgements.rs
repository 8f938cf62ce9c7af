//! Finds out sooner than the next round whether other members have what this node has written.

use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_crdt::SyncMessage;
use fipple_crdt::limits::MAX_PAGE_ROWS;
use fipple_protocol::NodeId;
use tokio::time::sleep;

use super::replication::{others_alive, send_sync};
use super::{CLUSTER_DATABASE, Documents, Inner};

/// How often, and with which pause, a node asks whether its new key has arrived. A member that
/// needs over two seconds is cut off, and no write may depend on it.
const KEY_ASKS_MAX: u32 = 20;
const KEY_PAUSE: Duration = Duration::from_millis(100);

/// Makes a member say what it has. It would not answer an overview that is equal to its own, and
/// that of an empty store is 0.
pub(super) fn ask(cluster: &Cluster, member: NodeId) {
    send_sync(cluster, member, &SyncMessage::Overview { digest: u128::MAX });
}

impl Documents {
    /// Whether this node has had the same cluster database as a full member that is up, or is the
    /// only full member. If not, it compares them.
    pub fn is_in_touch(&self, cluster: &Cluster) -> bool {
        let (own, registry) = (cluster.local(), cluster.registry().borrow().clone());
        let mut full = others_alive(&cluster.members().borrow(), own);
        full.retain(|member| cluster.is_full(*member));
        let has_compared = |member: &NodeId| {
            let acknowledged = self.inner.acknowledged();
            acknowledged.get(CLUSTER_DATABASE).is_some_and(|heard| heard.contains_key(member))
        };
        let is_in_touch = full.iter().any(has_compared)
            || registry.members().all(|(member, _)| member == own || !cluster.is_full(member));
        if let Some(member) = full.first().filter(|_| !is_in_touch) {
            ask(cluster, *member);
        }
        is_in_touch
    }

    /// Whether another running full member has acknowledged the latest change of a document.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn is_replicated(&self, database: &str, document: &str) -> Result<bool, Error> {
        let Some(cluster) = self.cluster() else { return Ok(false) };
        let scope = self.scope(&cluster);
        let mut others = others_alive(&cluster.members().borrow(), cluster.local());
        others.retain(|member| cluster.is_full(*member) && scope.keeps_all(*member, database));
        let heard = others.into_iter().map(|member| self.inner.heard_by(member, database)).max();
        let Some(heard) = heard.filter(|heard| *heard > 0) else { return Ok(false) };
        let later = self.changes(database, heard, MAX_PAGE_ROWS).await?;
        // A page can also end at a number of bytes.
        let after = later.last().map_or(heard, |change| change.sequence);
        Ok(later.iter().all(|change| change.document != document)
            && self.changes(database, after, 1).await?.is_empty())
    }

    /// Whether a member keeps a database, or a part of it.
    pub fn is_any_kept_by(&self, cluster: &Cluster, member: NodeId, database: &str) -> bool {
        self.scope(cluster).keeps(member, database)
    }

    /// A number that is equal here and at a member if both have the same changes of a database.
    /// None unless both keep it.
    ///
    /// # Errors
    /// As for [`Documents::get`].
    pub async fn digest(
        &self,
        cluster: &Cluster,
        member: NodeId,
        database: &str,
    ) -> Result<Option<u64>, Error> {
        let verifier = self.verifier(cluster, member);
        let database = database.to_owned();
        // On that thread, so that `changed_since` has every change that the digest includes.
        self.on_store_thread(move |store| store.digest(&database, &verifier)).await
    }

    /// Has this node and a member fetch each other's changes before their next round.
    pub fn compare_with(&self, cluster: &Cluster, member: NodeId) {
        ask(cluster, member);
    }

    /// Waits briefly until another full member has the cluster's keys, if one is alive.
    pub(super) async fn wait_for_second_holder(&self, cluster: &Cluster) -> Result<(), Error> {
        let others = others_alive(&cluster.members().borrow(), cluster.local());
        let Some(other) = others.into_iter().find(|it| cluster.is_full(*it)) else { return Ok(()) };
        for _ in 0..KEY_ASKS_MAX {
            ask(cluster, other);
            sleep(KEY_PAUSE).await;
            let heard = self.inner.heard_by(other, CLUSTER_DATABASE);
            if self.changes(CLUSTER_DATABASE, heard, 1).await?.is_empty() {
                break;
            }
        }
        Ok(())
    }
}

impl Inner {
    /// The latest change of a database that a member has acknowledged.
    pub(super) fn heard_by(&self, member: NodeId, database: &str) -> u64 {
        let acknowledged = self.acknowledged();
        acknowledged.get(database).and_then(|heard| heard.get(&member)).copied().unwrap_or_default()
    }
}
