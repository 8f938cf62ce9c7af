//! Everything that the answers depend on.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::message::Message;
use fipple_control::switch::GatewayState;
use fipple_pbx::accounts::reviews::Named;
use fipple_protocol::NodeId;

use super::copies::SingleCopies;
use super::places::Place;

#[derive(Default)]
pub(super) struct Facts {
    pub(super) nodes: BTreeMap<NodeId, Node>,
    pub(super) switches: BTreeMap<String, Switch>,
    pub(super) phones: Vec<Phones>,
    pub(super) trunks: Vec<Trunk>,
    pub(super) credit: Vec<Prepaid>,
    /// The databases, by the members that keep them.
    pub(super) databases: BTreeMap<BTreeSet<NodeId>, Named>,
    /// The members that hold each key for secrets.
    pub(super) keys: Vec<BTreeSet<NodeId>>,
    /// Whether accounts are missing, because this node does not keep them or ran out of time.
    pub(super) lacks_accounts: bool,
    pub(super) lacks_credit: bool,
    pub(super) relayed: Vec<RelayedPair>,
}

/// Two members without a direct path.
pub(super) struct RelayedPair {
    pub(super) ends: [NodeId; 2],
    pub(super) relays: Vec<NodeId>,
}

pub(super) struct Node {
    pub(super) name: String,
    pub(super) zone: String,
    pub(super) place: Place,
    pub(super) is_up: bool,
    pub(super) is_edge: bool,
    /// The full members that an edge behind NAT is connected to.
    pub(super) relays: Vec<NodeId>,
    /// None if it has not reported them.
    pub(super) single_copies: Option<SingleCopies>,
}

pub(super) struct Switch {
    pub(super) name: String,
    pub(super) zone: String,
    pub(super) place: Place,
    pub(super) is_managed: bool,
    /// Whether it is managed by the router build.
    pub(super) is_on_router: bool,
    /// None unless two machines share it; then whether the standby could take over.
    pub(super) has_standby: Option<bool>,
    /// Whether a node is attached, and SIP is not known to be down.
    pub(super) is_working: bool,
    /// The attached node and the standbys. If there are none: its nodes that are down.
    pub(super) nodes: Vec<NodeId>,
    /// Whom a self-managed switch asks about phones. None is an address of no known node.
    pub(super) asks: Vec<Option<NodeId>>,
    /// None if SIP and RTP have reached it from another machine.
    pub(super) doubt: Option<Doubt>,
    /// The same for a standby that is ready.
    pub(super) standby_doubt: Option<Doubt>,
    /// The trunks through which its probes fail, by `ACCOUNT-CARRIER`.
    pub(super) trunk_doubts: BTreeMap<String, Doubt>,
    /// For a branch's switch: those at other sites that it has had a tie line to.
    pub(super) hubs: Vec<String>,
    /// None if it did not reply.
    pub(super) gateways: Option<Gateways>,
}

/// Why something that looks ready may not serve. A firewall could still admit phones and carriers.
pub(super) struct Doubt {
    pub(super) text: Message,
    pub(super) remedy: &'static str,
}

impl Switch {
    /// Why its calls through a gateway may fail.
    pub(super) fn doubt_about(&self, gateway: &str) -> Option<&Doubt> {
        self.doubt.as_ref().or_else(|| self.trunk_doubts.get(gateway.rsplit_once('-')?.0))
    }

    /// Whether it fails with this machine.
    pub(super) fn depends_on(&self, place: &Place) -> bool {
        self.place == *place && self.has_standby != Some(true)
    }

    pub(super) fn registers(&self, gateway: &str) -> bool {
        let state = self.gateways.as_ref().and_then(|gateways| gateways.states.get(gateway));
        state.is_some_and(GatewayState::registers)
    }
}

#[derive(Default)]
pub(super) struct Gateways {
    /// Those for emergency calls, in the order in which they are tried.
    pub(super) emergency: Vec<String>,
    pub(super) states: BTreeMap<String, GatewayState>,
}

/// A carrier's gateway, or one from a switch's own XML.
#[derive(Default)]
pub(super) struct Trunk {
    pub(super) name: String,
    pub(super) placed: fipple_pbx::carriers::trunk::Trunk,
    pub(super) is_in_xml: bool,
    pub(super) registers: bool,
    /// The primary and backup of the phones that call through it.
    pub(super) for_phones: Vec<String>,
}

/// An account's phones that share their fate.
#[derive(Clone, Default)]
pub(super) struct Phones {
    pub(super) account: String,
    pub(super) names: Named,
    /// Where they registered last, or else their primary.
    pub(super) switch: String,
    /// The primary and backup that they would be given today.
    pub(super) offered: Vec<String>,
    /// Whether they are known to have been given both.
    pub(super) is_given: bool,
    /// Their site's own emergency gateway.
    pub(super) gateway: Option<String>,
    /// The emergency gateways of their account and the accounts above it.
    pub(super) fallbacks: Vec<String>,
}

pub(super) struct Prepaid {
    pub(super) account: String,
    /// The free balance on each switch, in millionths.
    pub(super) free: BTreeMap<String, u64>,
}
