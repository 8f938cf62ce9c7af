//! Which nodes control each switch at the moment.

use std::collections::BTreeMap;

use fipple_cluster::{Member, MemberState, Members, Role, SwitchFact, SwitchLink, SwitchTrouble};
use fipple_protocol::NodeId;

use super::{Listed, Switches};

/// A member, and what it says about a switch.
type Link<'a> = (&'a Member, &'a SwitchFact);

/// A switch, with the members' links to it.
pub struct Control<'a> {
    pub switch: &'a Listed,
    /// Includes the last words of members that are down.
    pub links: Vec<Link<'a>>,
    /// Whether this node is an edge of another zone, and so has no access to it.
    pub is_foreign: bool,
    is_home_down: bool,
}

impl Switches {
    /// All switches by name, as the node `local` sees them.
    pub fn controls<'a>(&'a self, members: &'a Members, local: NodeId) -> Vec<Control<'a>> {
        let mut links: BTreeMap<&str, Vec<Link<'_>>> = BTreeMap::new();
        for member in members.all.values() {
            for fact in &member.switches {
                links.entry(&fact.name).or_default().push((member, fact));
            }
        }
        let edge = members.all.get(&local).filter(|local| local.role == Role::Edge);
        let is_down = |node| members.all.get(&node).is_none_or(|it| it.state == MemberState::Down);
        let control = |switch: &'a Listed| {
            let links = links.remove(switch.name.as_str()).unwrap_or_default();
            let is_foreign = edge.is_some_and(|edge| edge.zone != switch.zone)
                && !links.iter().any(|link| link.0.id == local && is_connected(link));
            Control { switch, links, is_foreign, is_home_down: switch.home().is_some_and(is_down) }
        };
        self.iter().map(control).collect()
    }
}

fn is_connected((member, fact): &Link<'_>) -> bool {
    member.state != MemberState::Down && fact.link != SwitchLink::Unreachable
}

impl<'a> Control<'a> {
    /// The attached node and the standbys.
    pub fn connected(&self) -> impl Iterator<Item = Link<'a>> {
        self.links.iter().copied().filter(is_connected)
    }

    pub fn attached(&self) -> Option<Link<'a>> {
        self.connected().find(|(_, fact)| fact.link == SwitchLink::Attached)
    }

    /// Whether it is a managed switch, and neither it nor its node responds.
    pub fn is_machine_down(&self) -> bool {
        self.is_home_down && self.connected().next().is_none()
    }

    /// The most specific reason why nodes cannot reach it. A standby only sees the keeper.
    pub fn trouble(&self) -> Option<SwitchTrouble> {
        let direct = self.links.iter().filter(|(member, fact)| {
            member.state != MemberState::Down && !fact.is_through_keeper()
        });
        direct.filter_map(|(_, fact)| fact.trouble).min()
    }
}

/// Members and switches for the tests of this and other modules.
pub mod examples {
    use fipple_protocol::Fence;

    use super::super::{Origin, Sip};
    use super::*;

    pub fn id(number: u8) -> NodeId {
        NodeId::from_bytes([number; 16])
    }

    pub fn listed(name: &str, origin: Origin) -> Listed {
        let (name, zone) = (name.to_owned(), "west".to_owned());
        Listed { name, zone, origin, edge: None, since_ms: 0, sip: Sip::default(), pair: None }
    }

    /// Each link has a switch's name and address.
    pub fn member(number: u8, state: MemberState, links: &[(&str, &str, SwitchLink)]) -> Member {
        let fact = |&(name, address, link): &(&str, &str, SwitchLink)| SwitchFact {
            name: name.into(),
            zone: "west".into(),
            address: address.into(),
            link,
            fence: (link == SwitchLink::Attached).then_some(Fence::Strict),
            trouble: (link == SwitchLink::Unreachable).then_some(SwitchTrouble::NotRunning),
            run: None,
            restarted_at_ms: None,
            health: None,
            is_held_apart: None,
        };
        let (name, switches) = (format!("n{number}"), links.iter().map(fact).collect());
        Member { name, state, call_format: 3, switches, ..Member::example(id(number)) }
    }

    pub fn members(all: impl IntoIterator<Item = Member>) -> Members {
        Members { all: all.into_iter().map(|member| (member.id, member)).collect() }
    }
}
