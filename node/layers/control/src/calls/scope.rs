//! Limits an edge's requests and events to the switches of its own zone. An edge runs at a
//! customer's site, where anyone with access to the machine has its keys. An excluded node may do
//! nothing at all.

use fipple_cluster::{Members, Role};
use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallEvent, Refusal, Request};

use super::Running;

impl Running {
    /// Whether a node may access all switches.
    fn may_touch_all(&self, node: NodeId) -> bool {
        node == self.peers.local() || self.peers.is_full(node)
    }

    /// Whether a node may access a switch. To an edge, those of other zones do not exist.
    pub(super) fn may_touch(&self, node: NodeId, switch: &str) -> bool {
        if self.may_touch_all(node) {
            return true;
        }
        let members = self.peers.members().borrow().clone();
        let zone = members.all.get(&node).map(|member| member.zone.as_str());
        zone.is_some() && self.zone_of(&members, switch).as_deref() == zone
    }

    /// Refuses a request that names a switch, or a call on a switch, that the node may not access.
    /// Listings are filtered instead.
    pub(super) fn check_scope(&self, from: NodeId, request: &Request) -> Result<(), Refusal> {
        let (switch, call) = match request {
            Request::CommandCall { call, .. } => (None, Some(call)),
            Request::CommandChannel { switch, .. }
            | Request::SwitchApi { switch, .. }
            | Request::CollectedDigits { switch, .. }
            | Request::Originate { switch, .. } => (Some(switch), None),
            Request::RunStep { switch, call, .. } | Request::Snapshot { switch, call } => {
                (Some(switch), Some(call))
            }
            Request::Appoint { snapshot } => {
                (Some(&snapshot.channel.switch), Some(&snapshot.channel.uuid))
            }
            Request::FindChannel { .. } | Request::ListChannels { .. } | Request::Trace { .. } => {
                return Ok(());
            }
        };
        if let Some(switch) = switch.filter(|switch| !self.may_touch(from, switch)) {
            return Err(Refusal::UnknownSwitch { switch: switch.clone() });
        }
        match call {
            Some(call) if !self.may_touch_call(from, call) => {
                Err(Refusal::NotOwner { owner: None })
            }
            _ => Ok(()),
        }
    }

    /// Whether a node may tell this one what happened to a call.
    pub(super) fn may_tell(&self, from: NodeId, event: &CallEvent) -> bool {
        self.may_touch(from, &event.switch) && self.may_touch_call(from, &event.call)
    }

    /// Whether another node may read this node's trace of a call.
    pub(super) fn may_read_trace(&self, node: NodeId, call: &str) -> bool {
        self.may_touch_all(node)
            || self.trace.switch_of(call).is_some_and(|switch| self.may_touch(node, &switch))
    }

    /// A call that this node does not own has no switch yet.
    fn may_touch_call(&self, node: NodeId, call: &str) -> bool {
        self.may_touch_all(node)
            || self.owned.way_to(call).is_none_or(|(switch, _)| self.may_touch(node, &switch))
    }

    /// The zone of a switch, from this node's configuration, or else from a member's report. Full
    /// members take precedence over edges.
    fn zone_of(&self, members: &Members, switch: &str) -> Option<String> {
        if let Some(switch) = self.switches.get(switch) {
            return Some(switch.config.zone.clone());
        }
        let said = members.all.values().filter_map(|member| {
            let fact = member.switches.iter().find(|fact| fact.name == switch)?;
            Some((member.role == Role::Edge, fact.zone.as_str()))
        });
        said.min().map(|(_, zone)| zone.to_owned())
    }
}
