//! Which members are trusted to report on an account. Edges run at customer sites, and can be
//! stolen.

use std::collections::BTreeSet;

use fipple_cluster::{DEFAULT_ZONE, Member, Members, Role, SwitchFact};
use fipple_protocol::NodeId;

use super::{Documents, database_of};

impl Documents {
    /// Whether a member may report an event, a record or a change of an account: it is a full
    /// member, keeps the account, or reports a call of its own switch. `account` is empty for the
    /// cluster's own affairs, and `switch` for everything but calls.
    pub fn may_report(&self, member: NodeId, account: &str, switch: &str) -> bool {
        let Some(cluster) = self.cluster() else { return false };
        cluster.is_full(member)
            || is_own_switch(&cluster.members().borrow(), member, switch)
            || account.is_empty() && switch.is_empty()
            || self.scope(&cluster).keeps(member, &database_of(account))
    }

    /// Whether a member is known not to be trusted with an account. That follows from documents.
    pub fn denies_report(&self, member: NodeId, account: &str) -> bool {
        self.is_complete() && self.cluster().is_some() && !self.may_report(member, account, "")
    }

    /// The zones that need a database.
    pub fn zones_needing(&self, database: &str) -> BTreeSet<String> {
        self.inner.said().zones.get(database).cloned().unwrap_or_default()
    }

    /// Whether a member keeps all of a database, whether it is up or not.
    pub fn is_kept_by(&self, member: NodeId, database: &str) -> bool {
        self.cluster().is_none_or(|cluster| self.scope(&cluster).keeps_all(member, database))
    }

    /// Whether a zone has members or databases, which an edge that joins it would get at. Members
    /// do not count in the default zone, so that edges can join a cluster that has no zones.
    pub fn is_zone_in_use(&self, zone: &str) -> bool {
        let has_member = |members: &Members| members.all.values().any(|one| one.zone == zone);
        self.inner.said().needs_any_in(zone)
            || zone != DEFAULT_ZONE
                && self.cluster().is_some_and(|cluster| has_member(&cluster.members().borrow()))
    }
}

/// An edge names its own switches, so it is not trusted about one that otherwise only full members
/// of other zones have, unless one of them places the switch in the edge's zone.
fn is_own_switch(members: &Members, edge: NodeId, switch: &str) -> bool {
    let has = |member: &&Member| member.switches.iter().any(|fact| fact.name == switch);
    let Some(edge) = members.all.get(&edge).filter(has) else { return false };
    let own = members.all.values().filter(|member| member.has_switch(switch));
    let mut full = own.filter(|one| one.role == Role::Full).peekable();
    let is_at_edge = |fact: &SwitchFact| fact.name == switch && fact.zone == edge.zone;
    full.peek().is_none()
        || full.any(|one| one.zone == edge.zone || one.switches.iter().any(is_at_edge))
}

#[cfg(test)]
mod tests {
    use fipple_cluster::SwitchLink;

    use super::*;

    fn member(number: u8, role: Role, zone: &str, zone_of_switch: &str) -> Member {
        let switch = SwitchFact {
            name: "fs1".into(),
            zone: zone_of_switch.into(),
            address: "fs1:8021".into(),
            link: SwitchLink::Standby,
            fence: None,
            trouble: None,
            run: None,
            restarted_at_ms: None,
            health: None,
            is_held_apart: None,
        };
        let example = Member::example(NodeId::from_bytes([number; 16]));
        Member { role, zone: zone.into(), switches: vec![switch], ..example }
    }

    #[test]
    fn only_a_full_member_can_say_that_a_shared_switch_is_at_an_edge() {
        for (zone_of_switch, is_own) in [("shop", true), ("cloud", false)] {
            let edge = member(1, Role::Edge, "shop", "shop");
            let full = member(2, Role::Full, "cloud", zone_of_switch);
            let id = edge.id;
            let members = Members { all: [(id, edge), (full.id, full)].into() };
            assert_eq!(is_own_switch(&members, id, "fs1"), is_own, "{zone_of_switch}");
        }
    }
}
