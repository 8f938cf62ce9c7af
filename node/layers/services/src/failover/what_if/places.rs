//! Which nodes and switches share a machine. Their IP addresses are the evidence.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use fipple_cluster::{Member, Members};
use fipple_pbx::catalog::Control;
use fipple_protocol::NodeId;

/// Identifies a machine.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Place {
    /// By one of its nodes.
    Node(NodeId),
    /// One without a node, by zone and host. Sites can use the same private addresses.
    Host(String, String),
}

pub(super) struct Places<'a> {
    members: &'a Members,
    local: NodeId,
    /// One node for each address.
    owners: BTreeMap<IpAddr, NodeId>,
}

impl<'a> Places<'a> {
    /// `own` has the addresses of the local machine.
    pub(super) fn new(members: &'a Members, local: NodeId, own: Vec<IpAddr>) -> Self {
        let own = own.into_iter().chain(members.all.get(&local).and_then(ip_of));
        let mut owners: BTreeMap<_, _> = own.map(|ip| (ip, local)).collect();
        for (ip, node) in members.all.values().filter_map(|it| Some((ip_of(it)?, it.id))) {
            owners.entry(ip).or_insert(node);
        }
        Self { members, local, owners }
    }

    pub(super) fn of_node(&self, node: NodeId) -> Place {
        let ip = self.members.all.get(&node).and_then(ip_of);
        ip.and_then(|ip| self.at(ip, &Place::Node(self.local))).unwrap_or(Place::Node(node))
    }

    /// `own_ip` is the address that the switch itself reports.
    pub(super) fn of_switch(&self, control: &Control<'_>, own_ip: Option<IpAddr>) -> Place {
        let switch = control.switch;
        if let Some(home) = switch.home() {
            return self.of_node(home);
        }
        // Nodes with the same settings file may look for it on their own machine in vain.
        let mut links = control.connected().chain(control.links.iter().copied());
        let Some((first, fact)) = links.next() else {
            return Place::Host(switch.zone.clone(), switch.name.clone());
        };
        let dialed = control.connected().chain([(first, fact)]).filter_map(|(member, fact)| {
            let ip = ip_in(&fact.address).or(own_ip)?;
            let is_comparable = switch.edge.is_none() || member.id == self.local;
            self.at(ip, &self.of_node(member.id)).filter(|_| is_comparable || ip.is_loopback())
        });
        dialed.min().unwrap_or_else(|| {
            let ip = ip_in(&fact.address).or(own_ip);
            Place::Host(switch.zone.clone(), ip.map_or(fact.address.clone(), |ip| ip.to_string()))
        })
    }

    /// The node whose REST API is at this URL, seen from a machine.
    pub(super) fn node_at(&self, url: &str, from: &Place) -> Option<NodeId> {
        let authority = url.split('/').nth(2)?;
        let (ip, port) = (ip_in(authority)?, authority.rsplit_once(':')?.1.parse::<u16>().ok()?);
        let place = self.at(ip, from)?;
        let listens = |member: &&Member| {
            let api = member.api_address.as_ref().and_then(|it| it.parse::<SocketAddr>().ok());
            api.is_some_and(|it| it.port() == port && (it.ip() == ip || it.ip().is_unspecified()))
        };
        let mut nodes = self.members.all.values().filter(listens).map(|member| member.id);
        nodes.find(|node| self.of_node(*node) == place)
    }

    fn at(&self, ip: IpAddr, from: &Place) -> Option<Place> {
        match ip.is_loopback() {
            true => Some(from.clone()),
            false => self.owners.get(&ip).copied().map(Place::Node),
        }
    }
}

fn ip_of(member: &Member) -> Option<IpAddr> {
    ip_in(member.address.as_deref()?)
}

fn ip_in(address: &str) -> Option<IpAddr> {
    match address.parse::<SocketAddr>() {
        Ok(address) => Some(address.ip().to_canonical()),
        Err(_) => address.starts_with("localhost:").then_some(Ipv4Addr::LOCALHOST.into()),
    }
}

#[cfg(test)]
mod tests {
    use fipple_cluster::MemberState::Alive;
    use fipple_cluster::SwitchLink::Attached;
    use fipple_pbx::catalog::examples::{id, listed, member, members};
    use fipple_pbx::catalog::{Origin, Switches};

    use super::*;

    /// Nodes 1 and 2 share a machine. Node 3 controls a switch at this address.
    fn cluster(switch: &str) -> Members {
        let node = |number, address: &str, api: &str, links: &[_]| Member {
            address: Some(address.into()),
            api_address: Some(api.into()),
            ..member(number, Alive, links)
        };
        members([
            node(1, "10.0.0.1:7400", "0.0.0.0:8000", &[]),
            node(2, "10.0.0.1:7401", "0.0.0.0:8001", &[]),
            node(3, "10.0.0.3:7400", "127.0.0.1:8000", &[("fs", switch, Attached)]),
        ])
    }

    #[test]
    fn a_switch_is_on_the_machine_that_has_its_address() {
        let place = |address, own_ip: &str| {
            let members = cluster(address);
            let switches = Switches::of(vec![listed("fs", Origin::Configured)]);
            let controls = switches.controls(&members, id(1));
            Places::new(&members, id(1), vec![]).of_switch(&controls[0], own_ip.parse().ok())
        };
        assert_eq!(place("127.0.0.1:8021", ""), Place::Node(id(3)));
        assert_eq!(place("10.0.0.1:8021", ""), Place::Node(id(1)));
        assert_eq!(place("pbx.test:8021", "10.0.0.3"), Place::Node(id(3)));
        assert_eq!(place("10.0.0.9:8021", ""), Place::Host("west".into(), "10.0.0.9".into()));
    }

    #[test]
    fn a_url_names_a_node_only_if_it_listens_there() {
        let members = cluster("");
        let places = Places::new(&members, id(3), vec![]);
        assert_eq!(places.of_node(id(1)), places.of_node(id(2)));
        let node = |url| places.node_at(url, &places.of_node(id(3)));
        assert_eq!(node("http://127.0.0.1:8000/fetch"), Some(id(3)));
        assert_eq!(node("http://10.0.0.1:8001/fetch"), Some(id(2)));
        assert_eq!(node("http://10.0.0.3:8000/fetch"), None);
        assert_eq!(node("https://balancer.test/fetch"), None);
    }
}
