//! The list of members, put together from what is known.

use std::collections::BTreeMap;

use fipple_protocol::NodeId;
use fipple_protocol::probe::Verdict;

use super::facts::{FactBook, Facts};
use super::registry::{Registry, Role};
use super::relay::node_at;
use super::{Member, MemberState, Members};

/// This node and all members with valid facts, with the prober's verdicts. A member that has not
/// been heard yet is left out, because listing it as down would trigger a takeover of its calls.
pub(super) fn members(
    local: NodeId,
    own: &Facts,
    book: &FactBook,
    registry: &Registry,
    verdict: impl Fn(NodeId) -> Option<Verdict>,
) -> Members {
    let others = book.iter().filter_map(|(node, facts)| match verdict(node)? {
        Verdict::Unheard => None,
        Verdict::Alive => member(node, facts, registry, true),
        Verdict::Down => member(node, facts, registry, false),
    });
    let all = others.chain(member(local, own, registry, true));
    let mut members = Members { all: all.map(|member| (member.id, member)).collect() };
    leave_out_usurped_switches(local, &mut members);
    members
}

/// An edge may only report switches of its own zone. If a full member or this node knows a switch,
/// its view of the zone wins.
fn leave_out_usurped_switches(local: NodeId, members: &mut Members) {
    let believed =
        members.all.values().filter(|member| member.role == Role::Full || member.id == local);
    let facts = believed.flat_map(|member| &member.switches);
    let zones: BTreeMap<_, _> = facts.map(|fact| (fact.name.clone(), fact.zone.clone())).collect();
    for edge in
        members.all.values_mut().filter(|member| member.role == Role::Edge && member.id != local)
    {
        let zone = &edge.zone;
        edge.switches.retain(|fact| {
            zones.get(&fact.name).unwrap_or(&fact.zone) == zone && fact.zone == *zone
        });
    }
}

/// None for an excluded node.
fn member(id: NodeId, facts: &Facts, registry: &Registry, alive: bool) -> Option<Member> {
    let enrolled = registry.member(id)?;
    let state = match (alive, facts.leaving) {
        (false, _) => MemberState::Down,
        (true, true) => MemberState::Leaving,
        (true, false) => MemberState::Alive,
    };
    Some(Member {
        id,
        name: facts.name.clone(),
        state,
        address: dialled_at(facts),
        via: facts.relays.clone(),
        paths: facts.paths.clone(),
        api_address: facts.api_address.clone(),
        role: enrolled.role,
        // Where it was let in for one zone only, it can claim no other.
        zone: enrolled.zone.as_ref().unwrap_or(&facts.zone).clone(),
        weight: facts.weight,
        version: facts.version.clone(),
        started_at_ms: facts.started_at_ms,
        certificate_expires_at_ms: facts.certificate_expires_at_ms,
        call_format: facts.call_format.unwrap_or_default(),
        document_format: facts.document_format.unwrap_or_default(),
        log_format: facts.log_format.unwrap_or_default(),
        is_sender: facts.is_sender.unwrap_or_default(),
        gives_tickets: facts.gives_tickets.unwrap_or_default(),
        is_steward: facts.is_steward,
        stream_address: facts.stream_address.as_ref().and_then(|address| address.parse().ok()),
        load: facts.load,
        switches: facts.switches.clone(),
    })
}

/// None while the node does not know it, and for one that cannot be dialled.
fn dialled_at(facts: &Facts) -> Option<String> {
    let address = facts.address.parse().ok()?;
    node_at(address).is_none().then(|| facts.address.clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Load, SwitchFact, SwitchLink};

    #[test]
    fn an_edge_cannot_claim_the_switches_of_others() {
        let switch = |name: &str, zone: &str| SwitchFact {
            name: name.into(),
            zone: zone.into(),
            address: String::new(),
            link: SwitchLink::Attached,
            fence: None,
            trouble: None,
            run: None,
            restarted_at_ms: None,
            health: None,
            is_held_apart: None,
        };
        let member = |number, role, zone: &str, switches| Member {
            id: NodeId::from_bytes([number; 16]),
            name: String::new(),
            state: MemberState::Alive,
            address: None,
            via: Vec::new(),
            paths: None,
            api_address: None,
            role,
            zone: zone.into(),
            weight: 1,
            version: String::new(),
            started_at_ms: 0,
            certificate_expires_at_ms: 0,
            call_format: 0,
            document_format: 0,
            log_format: 0,
            is_sender: false,
            gives_tickets: false,
            is_steward: None,
            stream_address: None,
            load: Load::default(),
            switches,
        };
        let claimed = vec![switch("hub", "west"), switch("hub", "hub"), switch("own", "west")];
        let all = [
            member(1, Role::Full, "hub", vec![switch("hub", "hub")]),
            member(2, Role::Edge, "west", claimed),
        ];
        let mut members =
            Members { all: all.into_iter().map(|member| (member.id, member)).collect() };
        leave_out_usurped_switches(NodeId::from_bytes([1; 16]), &mut members);
        let left = |number| members.all[&NodeId::from_bytes([number; 16])].switches.clone();
        assert_eq!((left(1).len(), left(2)), (1, vec![switch("own", "west")]));
    }
}
