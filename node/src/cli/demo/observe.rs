//! What the cluster reports about itself, from the first node that answers.

use std::collections::BTreeMap;

use fipple_rest::operator::{Channel, Member, Switch};
use fipple_rest::read;

use super::nodes::Nodes;
use crate::Error;

/// Members, switches and calls as one node sees them. All nodes are listed by name.
#[derive(Default)]
pub(super) struct ClusterView {
    /// Every member's state.
    pub(super) members: BTreeMap<String, String>,
    /// Every switch and the node that is attached to it.
    pub(super) attached: BTreeMap<String, Option<String>>,
    /// Every node's calls: their uuids.
    owned: BTreeMap<String, Vec<String>>,
}

impl ClusterView {
    /// Asks the nodes in turn until one answers.
    pub(super) async fn of(nodes: &Nodes) -> Result<Self, Error> {
        let mut refused = Error::Demo("no node is running".into());
        for node in nodes.alive() {
            match Self::seen_by(&node.client).await {
                Ok(view) => return Ok(view),
                Err(error) => refused = error,
            }
        }
        Err(refused)
    }

    /// As the node behind `client` sees it.
    pub(super) async fn seen_by(
        client: &crate::cli::terminal::client::Client,
    ) -> Result<Self, Error> {
        let members: Vec<Member> = read(&client.get("/v2/cluster/members").await?)?;
        let switches: Vec<Switch> = read(&client.get("/v2/cluster/switches").await?)?;
        let channels = client.get("/v2/channels").await?;
        let names: BTreeMap<_, _> =
            members.iter().map(|one| (one.id.clone(), one.name.clone())).collect();
        let name = |id: Option<String>| names.get(&id?).cloned();
        let mut view = Self {
            members: members.into_iter().map(|one| (one.name, one.state)).collect(),
            attached: switches.into_iter().map(|one| (one.name, name(one.attached_to))).collect(),
            owned: BTreeMap::new(),
        };
        for channel in read::<Vec<Channel<'_>>>(&channels)? {
            if let Some(owner) = name(channel.owner) {
                view.owned.entry(owner).or_default().push(channel.uuid.to_owned());
            }
        }
        Ok(view)
    }

    /// The calls that a node owns.
    pub(super) fn owned_by(&self, node: &str) -> &[String] {
        self.owned.get(node).map_or(&[], Vec::as_slice)
    }

    /// The switches that a node is attached to.
    pub(super) fn attached_to(&self, node: &str) -> Vec<&str> {
        let mine = self.attached.iter().filter(|(_, to)| to.as_deref() == Some(node));
        mine.map(|(switch, _)| switch.as_str()).collect()
    }

    /// Whether this many members are alive, and this many switches have a node.
    pub(super) fn is_complete(&self, nodes: usize, switches: usize) -> bool {
        let alive = self.members.values().filter(|state| *state == "alive").count();
        let attached = self.attached.values().filter(|to| to.is_some()).count();
        (alive, attached) == (nodes, switches)
    }
}
