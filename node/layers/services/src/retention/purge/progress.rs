//! How far each node is with the orders. It says so in its member document, as an edge can too.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_protocol::NodeId;
use fipple_store::documents::{CLUSTER_DATABASE, Documents, document_of};
use fipple_store::retention::Order;
use serde::{Deserialize, Serialize};
use serde_json::json;

const FIELD: &str = "erasures";

/// Stands for all orders up to a time. The count reveals one that has arrived late.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    through_ms: u64,
    count: usize,
}

impl Mark {
    pub(super) fn of(orders: &BTreeMap<String, Order>) -> Self {
        let through_ms = orders.values().map(|order| order.at_ms).max().unwrap_or_default();
        Self { through_ms, count: orders.len() }
    }

    /// The orders that it may not cover.
    pub fn pending(self, orders: &BTreeMap<String, Order>) -> Vec<&Order> {
        let (earlier, later): (Vec<_>, _) =
            orders.values().partition(|order| order.at_ms <= self.through_ms);
        if earlier.len() == self.count { later } else { orders.values().collect() }
    }
}

/// Why a node cannot finish.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Obstacle {
    /// A document can only be erased with other members.
    OtherMembers,
    /// The free pages of `sounds.redb` keep what was deleted.
    OldAudioStore,
    Failure,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    pub node: Mark,
    /// The orders whose audio is gone from each switch.
    pub switches: BTreeMap<String, Mark>,
    /// The orders whose accounts have no file left on each switch.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub switch_files: BTreeMap<String, Mark>,
    pub obstacle: Option<Obstacle>,
}

impl Progress {
    /// None if the node has never reported.
    pub async fn read(documents: &Documents, node: NodeId) -> Result<Option<Self>, Error> {
        let entry = documents.get(CLUSTER_DATABASE, &document_of(node)).await?;
        Ok(entry.and_then(|entry| serde_json::from_str(entry.fields().get(FIELD)?.as_str()?).ok()))
    }

    pub(super) async fn publish(&self, documents: &Documents, own: NodeId) -> Result<(), Error> {
        if Self::read(documents, own).await?.as_ref() == Some(self) {
            return Ok(());
        }
        documents.set_own_field(FIELD, json!(self).to_string().into()).await
    }
}

#[cfg(test)]
mod tests {
    use fipple_store::retention::Subject;

    use super::*;

    #[test]
    fn an_order_that_arrives_late_does_not_count_as_done() {
        let orders = |times: &[u64]| -> BTreeMap<_, _> {
            let order = |at_ms| Order { at_ms, account: "a".into(), subject: Subject::Account };
            times.iter().map(|at_ms| (at_ms.to_string(), order(*at_ms))).collect()
        };
        let mark = Mark::of(&orders(&[10, 30]));
        assert_eq!(mark.pending(&orders(&[10, 30])).len(), 0);
        assert_eq!(mark.pending(&orders(&[10, 30, 40])).len(), 1);
        assert_eq!(mark.pending(&orders(&[10, 20, 30])).len(), 3);
    }
}
