//! The documents that name switches.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_cluster::{Registry, SwitchFact};
use fipple_control::switch::Fallback;
use fipple_protocol::NodeId;
use fipple_store::documents::{CLUSTER_DATABASE, Documents, TYPE_INDEX, document_of};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::choices::Choices;
use super::observed::{self, Observations};
use super::pair::PairClaim;
use super::switches::Sip;

/// The `pvt_type` of a switch from `fipple switch add`, and what its document's ID begins with.
pub const ADDED: &str = "added_switch";
pub const ADDED_PREFIX: &str = "added_switch.";

/// The field of a member's document that lists its switches. An edge can write no other document
/// that all members keep.
const FIELD: &str = "switches";

/// The most switches that a member can announce. Every node holds them in memory, routers too.
const ANNOUNCED_MAX: usize = 128;

/// A switch, as its member describes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Announced {
    pub name: String,
    pub zone: String,
    pub is_managed: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pair: Option<PairClaim>,
    /// When it was first announced, in Unix milliseconds.
    pub since_ms: u64,
    /// For the nodes that stand by for a managed switch.
    pub fallback: Option<Fallback>,
    pub sip: Sip,
}

/// A self-managed switch that all full members can attach to. Its document also has the Event
/// Socket's `password`, sealed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Added {
    /// Its Event Socket, `host:port`.
    pub address: String,
    pub zone: String,
    pub sip: Sip,
    pub added_at_ms: u64,
}

/// None if the member has never announced its switches.
async fn announced_by(
    documents: &Documents,
    member: NodeId,
) -> Result<Option<Vec<Announced>>, Error> {
    let entry = documents.get(CLUSTER_DATABASE, &document_of(member)).await?;
    let field = entry.and_then(|entry| entry.fields().remove(FIELD));
    let announced = field.and_then(|field| serde_json::from_value::<Vec<_>>(field).ok());
    Ok(announced.map(|all| all.into_iter().take(ANNOUNCED_MAX).collect()))
}

/// Where a member's managed switch sends calls that no node controls.
pub async fn fallback(documents: &Documents, home: NodeId) -> Result<Option<Fallback>, Error> {
    let mut announced = announced_by(documents, home).await?.into_iter().flatten();
    Ok(announced.find_map(|switch| switch.fallback).filter(|fallback| fallback.check().is_ok()))
}

/// The address and password of an added switch; none unless this node has the cluster's key.
pub async fn login(documents: &Documents, switch: &str) -> Result<Option<(String, String)>, Error> {
    let entry = documents.get(CLUSTER_DATABASE, &format!("{ADDED_PREFIX}{switch}")).await?;
    let fields = Value::Object(entry.map(|entry| entry.fields()).unwrap_or_default());
    let password = documents.open_secret(CLUSTER_DATABASE, &fields["password"]).await?;
    let address = fields["address"].as_str().filter(|address| SwitchFact::can_hold(address));
    let login = address.zip(password.as_ref().and_then(Value::as_str));
    Ok(login.map(|(address, password)| (address.to_owned(), password.to_owned())))
}

#[derive(Default)]
pub(super) struct Stored {
    pub(super) announced: BTreeMap<NodeId, Vec<Announced>>,
    /// The managed switches of former members.
    pub(super) retired: Vec<Announced>,
    pub(super) added: BTreeMap<String, Added>,
    pub(super) observed: BTreeMap<NodeId, Observations>,
    pub(super) choices: Choices,
}

impl Stored {
    pub(super) async fn read(documents: &Documents, registry: &Registry) -> Result<Self, Error> {
        let mut stored = Self { choices: Choices::read(documents).await?, ..Self::default() };
        for member in registry.excluded().map(|(id, _)| id).collect::<Vec<_>>() {
            let all = announced_by(documents, member).await?.into_iter().flatten();
            stored.retired.extend(all.filter(|switch| switch.is_managed).take(1));
        }
        for member in registry.members().map(|(id, _)| id).collect::<Vec<_>>() {
            stored.observed.insert(member, observed::read(documents, member).await?);
            stored
                .announced
                .extend(announced_by(documents, member).await?.map(|all| (member, all)));
        }
        for entry in documents.find_all(CLUSTER_DATABASE, TYPE_INDEX, ADDED).await? {
            let name = entry.document.strip_prefix(ADDED_PREFIX).map(str::to_owned);
            let added = serde_json::from_value(Value::Object(entry.fields())).ok();
            stored.added.extend(name.zip(added));
        }
        Ok(stored)
    }

    /// Brings this node's document up to date. A managed switch keeps its addresses while down.
    pub(super) async fn announce(
        &mut self,
        documents: &Documents,
        node: NodeId,
        mut own: Vec<Announced>,
    ) -> Result<(), Error> {
        let (before, now_ms) = (self.announced.remove(&node), documents.now_ms());
        own.truncate(ANNOUNCED_MAX);
        for switch in &mut own {
            let known = before.iter().flatten().find(|known| known.name == switch.name);
            switch.since_ms = match known {
                Some(known) => known.since_ms,
                // It is as old as its node, which may have just been upgraded.
                None if before.is_none() && !switch.is_managed => 0,
                None => now_ms.unwrap_or_default(),
            };
            let known = known.map(|known| &known.sip).filter(|sip| sip.phones.is_some());
            let Some(known) = known.filter(|_| switch.is_managed) else { continue };
            if switch.sip.phones.is_none() {
                switch.sip = known.clone();
            } else if switch.sip.is_same_for_phones(known) {
                switch.sip.moved_ms = known.moved_ms;
            } else {
                switch.sip.moved_ms = now_ms.unwrap_or_default();
            }
        }
        let change = (before.unwrap_or_default() != own).then(|| json!(own));
        self.announced.insert(node, own);
        match change {
            Some(switches) => documents.set_own_field(FIELD, switches).await,
            None => Ok(()),
        }
    }
}
