//! The documents that name switches.

use std::collections::BTreeMap;

use fipple_protocol::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::choices::Choices;
use super::switches::Sip;
use crate::Error;
use crate::documents::{CLUSTER_DATABASE, Documents, TYPE_INDEX, document_of};

/// The `pvt_type` of a switch from `fipple switch add`, and what its document's ID begins with.
pub(crate) const ADDED: &str = "added_switch";
pub(crate) const ADDED_PREFIX: &str = "added_switch.";

/// The field of a member's document that lists its switches. An edge can write no other document
/// that all members keep.
const FIELD: &str = "switches";

/// The most switches that a member can announce. Every node holds them in memory, routers too.
const ANNOUNCED_MAX: usize = 128;

/// A switch, as its member describes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Announced {
    pub(crate) name: String,
    pub(crate) zone: String,
    pub(crate) is_managed: bool,
    pub(crate) sip: Sip,
}

/// A self-managed switch that all full members can attach to. Its document also has the Event
/// Socket's `password`, sealed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Added {
    /// Its Event Socket, `host:port`.
    pub(crate) address: String,
    pub(crate) zone: String,
    pub(crate) sip: Sip,
    pub(crate) added_at_ms: u64,
}

#[derive(Default)]
pub(super) struct Stored {
    pub(super) announced: BTreeMap<NodeId, Vec<Announced>>,
    pub(super) added: BTreeMap<String, Added>,
    pub(super) choices: Choices,
}

impl Stored {
    pub(super) async fn read(documents: &Documents, members: Vec<NodeId>) -> Result<Self, Error> {
        let mut stored = Self { choices: Choices::read(documents).await?, ..Self::default() };
        for member in members {
            let entry = documents.get(CLUSTER_DATABASE, &document_of(member)).await?;
            let field = entry.and_then(|entry| entry.fields().remove(FIELD)).unwrap_or_default();
            let mut announced: Vec<_> = serde_json::from_value(field).unwrap_or_default();
            announced.truncate(ANNOUNCED_MAX);
            stored.announced.insert(member, announced);
        }
        for entry in documents.find_all(CLUSTER_DATABASE, TYPE_INDEX, ADDED).await? {
            let name = entry.document.strip_prefix(ADDED_PREFIX).map(str::to_owned);
            let added = serde_json::from_value(Value::Object(entry.fields())).ok();
            stored.added.extend(name.zip(added));
        }
        Ok(stored)
    }

    /// Brings this node's document up to date. Addresses that are not known yet stay as they were.
    pub(super) async fn announce(
        &mut self,
        documents: &Documents,
        node: NodeId,
        mut own: Vec<Announced>,
    ) -> Result<(), Error> {
        let before = self.announced.remove(&node).unwrap_or_default();
        for switch in own.iter_mut().filter(|switch| switch.sip == Sip::default()) {
            let known = before.iter().find(|known| known.name == switch.name);
            switch.sip = known.map(|known| known.sip.clone()).unwrap_or_default();
        }
        // The members' facts say the rest.
        own.retain(|switch| switch.is_managed || switch.sip != Sip::default());
        own.truncate(ANNOUNCED_MAX);
        let change = (own != before).then(|| json!(own));
        self.announced.insert(node, own);
        match change {
            Some(switches) => documents.set_own_field(FIELD, switches).await,
            None => Ok(()),
        }
    }
}
