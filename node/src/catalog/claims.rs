//! What documents and members claim about switches, as far as they are believed.

use fipple_protocol::NodeId;

use super::stored::{Announced, Stored};
use super::switches::{Listed, Origin};
use crate::cluster::{Members, Registry, Role};
use crate::switch::commands::name as check_name;

/// This node's own claims come first, so its settings override the addresses that others give.
pub(super) fn all(
    local: NodeId,
    stored: &Stored,
    members: &Members,
    registry: &Registry,
) -> Vec<Listed> {
    let added = stored.added.iter().map(|(name, added)| Listed {
        name: name.clone(),
        zone: added.zone.clone(),
        origin: Origin::Added,
        edge: None,
        since_ms: added.added_at_ms,
        sip: added.sip.clone(),
    });
    let mut claims: Vec<_> = added.collect();
    let mut announced: Vec<_> = stored.announced.iter().collect();
    announced.sort_by_key(|(member, _)| **member != local);
    for (member, switches) in announced {
        let claim = |switch: &Announced| claim(local, *member, switch.clone(), registry);
        claims.extend(switches.iter().filter_map(claim));
    }
    // Nodes of an earlier release announce nothing.
    for member in members.all.values() {
        let announced = stored.announced.get(&member.id).map_or(&[][..], Vec::as_slice);
        let configured = member.switches.iter().filter(|fact| {
            !fact.is_through_keeper()
                && !stored.added.contains_key(&fact.name)
                && announced.iter().all(|switch| switch.name != fact.name)
        });
        claims.extend(configured.filter_map(|fact| {
            let (name, zone) = (fact.name.clone(), fact.zone.clone());
            claim(local, member.id, Announced { name, zone, ..Announced::default() }, registry)
        }));
    }
    claims.retain(|claim| check_name("name", &claim.name).is_ok());
    claims
}

/// None for a former member, and for another edge's claim outside its zone.
fn claim(local: NodeId, member: NodeId, switch: Announced, registry: &Registry) -> Option<Listed> {
    let (Announced { name, zone, is_managed, sip }, enrolled) = (switch, registry.member(member)?);
    let edge = (enrolled.role == Role::Edge).then_some(member);
    let is_abroad = enrolled.zone.as_ref().is_some_and(|only| *only != zone);
    if edge.is_some() && is_abroad && member != local {
        return None;
    }
    let (origin, since_ms) = match is_managed {
        true => (Origin::Managed(member), enrolled.enrolled_at_ms),
        false => (Origin::Configured, 0),
    };
    Some(Listed { name, zone, origin, edge, since_ms, sip })
}
