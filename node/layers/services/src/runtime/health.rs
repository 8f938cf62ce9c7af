//! How a service reports its own health. `notices` asks for it, and notifies people.

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_model::{Document, Fields};
use fipple_protocol::NodeId;
use fipple_store::documents::{Documents, database_of};
use fipple_store::journal::Log;

pub(crate) use super::notice::Notice;

/// A service's current problems. One that is no longer reported is cleared, and an error leaves
/// all notices as they are.
#[async_trait]
pub(crate) trait HealthCheck: Send + Sync {
    /// Problems on this node, which has that name. Every node asks in each round.
    fn on_node(&self, _node: &str) -> Vec<Notice> {
        Vec::new()
    }

    /// Problems of the cluster. Only the lead asks, in each round.
    async fn in_cluster(&self) -> Result<Vec<Notice>, Error> {
        Ok(Vec::new())
    }

    /// Problems that are expensive to find. A new lead asks this first, then once a minute, and
    /// before it raises or clears a notice.
    async fn in_depth(&self) -> Result<Vec<Notice>, Error> {
        Ok(Vec::new())
    }
}

/// A document's fields; empty if this node does not have it.
pub(crate) async fn fields(documents: &Documents, database: &str, document: &str) -> Fields {
    let entry = documents.get(database, document).await.ok().flatten();
    entry.map(|entry| entry.fields()).unwrap_or_default()
}

/// A document as people know it, such as `Front desk (Office)`; none if it is gone.
pub(crate) async fn name_of(
    documents: &Documents,
    account: &str,
    document: &str,
) -> Option<String> {
    let database = database_of(account);
    let own = fields(documents, &database, document).await;
    let owner = fields(documents, &database, account).await;
    let (own, owner) = (Document(&own).name(), Document(&owner).name());
    (!own.is_empty() && !owner.is_empty()).then(|| format!("{own} ({owner})"))
}

/// A node's name, also after it has been removed; its ID if nobody knows one.
pub(crate) fn name_of_node(cluster: &Cluster, log: &Log, node: NodeId) -> String {
    let heard = cluster.members().borrow().all.get(&node).map(|it| it.name.clone());
    let enrolled = || cluster.registry().borrow().member(node).map(|it| it.name.clone());
    let former = || log.losses().remove(&node).map(|loss| loss.name);
    heard.or_else(enrolled).or_else(former).unwrap_or_else(|| node.to_string())
}
