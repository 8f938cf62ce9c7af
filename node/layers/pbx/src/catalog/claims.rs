//! What documents and members claim about switches, as far as they are believed.

use fipple_cluster::{Cluster, MemberState, Registry, Role, SwitchFact};
use fipple_control::switch::commands::name as check_name;
use fipple_protocol::NodeId;

use super::pair::Pair;
use super::stored::{Announced, Stored};
use super::switches::{Listed, Origin, Sip};

pub(super) fn all(cluster: &Cluster, stored: &Stored) -> Vec<Listed> {
    let (local, members) = (cluster.local(), cluster.members().borrow().clone());
    let registry = &cluster.registry().borrow().clone();
    let added = stored.added.iter().map(|(name, added)| Listed {
        name: name.clone(),
        zone: added.zone.clone(),
        origin: Origin::Added,
        edge: None,
        since_ms: added.added_at_ms,
        sip: added.sip.clone(),
        pair: None,
    });
    let mut claims: Vec<_> = added.collect();
    for (member, switches) in &stored.announced {
        let claim = |switch: &Announced| claim(local, *member, switch.clone(), registry);
        claims.extend(switches.iter().filter_map(claim));
    }
    for member in members.all.values() {
        let since_ms = match cluster.announces_switches(member.id) {
            // Nodes of an earlier release announce nothing.
            false => 0,
            // Its last facts may name a switch that has been removed since.
            true if member.state == MemberState::Down => continue,
            // The announcement is on its way, and must not displace a primary meanwhile.
            true => u64::MAX,
        };
        let configured = member.switches.iter().filter(|fact| !fact.is_through_keeper());
        claims.extend(configured.filter_map(|fact| {
            let (name, zone) = (fact.name.clone(), fact.zone.clone());
            claim(
                local,
                member.id,
                Announced { name, zone, since_ms, ..Default::default() },
                registry,
            )
        }));
    }
    claims.iter_mut().for_each(|claim| succeed(claim, &stored.retired));
    // This node's settings override the addresses that others give, such as from outside a NAT.
    let own = stored.announced.get(&local).into_iter().flatten();
    for own in own.filter(|own| !own.is_managed && own.sip != Sip::default()) {
        let same = claims.iter_mut().filter(|it| it.name == own.name && it.home().is_none());
        same.for_each(|claim| claim.sip = own.sip.clone());
    }
    // Names go into commands for switches, and both go into the facts of the nodes that stand by.
    let fits = SwitchFact::can_hold;
    claims.retain(|it| check_name("name", &it.name).is_ok() && fits(&it.name) && fits(&it.zone));
    claims
}

/// Gives a replacement the place of its predecessor, which is the one that phones know.
fn succeed(new: &mut Listed, retired: &[Announced]) {
    let joined_ms = new.since_ms;
    for old in retired {
        if new.home().is_some() && (&old.name, &old.zone) == (&new.name, &new.zone) {
            new.since_ms = new.since_ms.min(old.since_ms);
            let moved_ms =
                if new.sip.is_same_for_phones(&old.sip) { old.sip.moved_ms } else { joined_ms };
            new.sip.moved_ms = new.sip.moved_ms.max(moved_ms);
        }
    }
}

/// None for a former member, and for another member's claim that does not count.
fn claim(local: NodeId, member: NodeId, switch: Announced, registry: &Registry) -> Option<Listed> {
    let (Announced { name, zone, is_managed, pair, since_ms, sip, .. }, enrolled) =
        (switch, registry.member(member)?);
    let edge = (enrolled.role == Role::Edge).then_some(member);
    let is_abroad = enrolled.zone.as_ref().is_some_and(|only| *only != zone);
    // A machine that is joining a pair has yet to learn the switch's name.
    let is_provisional = pair.as_ref().is_some_and(|pair| pair.machine.is_none());
    if (edge.is_some() && is_abroad || is_provisional) && member != local {
        return None;
    }
    let origin = if is_managed { Origin::Managed(member) } else { Origin::Configured };
    let since_ms = since_ms.max(enrolled.enrolled_at_ms);
    let pair = pair.map(|active| Pair { active, standby: None });
    Some(Listed { name, zone, origin, edge, since_ms, sip, pair })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replacement_keeps_the_place_of_its_predecessor() {
        let sip = |host: &str| Sip { phone_host: Some(host.into()), ..Sip::default() };
        let old =
            [Announced { name: "a".into(), since_ms: 5, sip: sip("old"), ..Default::default() }];
        for (name, host, expected) in
            [("a", "old", (5, 0)), ("a", "new", (5, 90)), ("b", "old", (90, 0))]
        {
            let mut new = Listed {
                name: name.into(),
                zone: String::new(),
                origin: Origin::Managed(NodeId::from_bytes([1; 16])),
                edge: None,
                since_ms: 90,
                sip: sip(host),
                pair: None,
            };
            succeed(&mut new, &old);
            assert_eq!((new.since_ms, new.sip.moved_ms), expected);
        }
    }
}
