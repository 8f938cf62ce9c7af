//! When all is quiet, nodes list the calls that are, all of them, and none that are not. A node
//! has to know only the switches of its own group.

use std::collections::BTreeMap;

use fipple_emulator::Time;

use super::{Checker, Finding, Listed, Listing, Verdict};
use crate::cases;
use crate::engine::{Place, World};
use crate::groups::{CUT_OFF, Group, Groups};

const RULE: &str = "no ghost calls";

pub(super) struct NoGhostCalls;

/// How long a call may be over, or have begun, and not be known: the way of an event, and of an
/// answer, several times.
const UNKNOWN_US: u64 = 2_000_000;

impl Checker for NoGhostCalls {
    fn invariant(&self) -> &'static str {
        RULE
    }

    fn listed(
        &mut self,
        world: &World,
        groups: &Groups,
        node: usize,
        listing: &Listing,
    ) -> Verdict {
        let place = Place::Node(node);
        let Some(group) = groups.with(place) else { return Ok(()) };
        let found = |what| Finding::new(format!("{place} {what}"));
        let channels = listing.channels.as_ref();
        let channels = channels.map_err(|why| found(format!("cannot list its calls: {why}")))?;
        let is_in_reach = |member: &&String| {
            groups.is_whole || group.nodes.iter().any(|it| member.contains(world.node_id(*it)))
        };
        if let Some(member) = listing.unanswered.iter().find(is_in_reach) {
            return Err(found(format!("cannot list its calls, for lack of an answer: {member}")));
        }
        check_listed(world, group, listing.asked, channels).map_err(found)?;
        check_living(world, group, listing, channels).map_err(found)
    }
}

/// Whether what is listed is there.
fn check_listed(
    world: &World,
    group: &Group,
    asked: Time,
    channels: &BTreeMap<String, Listed>,
) -> Result<(), String> {
    for listed in channels.values() {
        let Ok(Place::Switch(number)) = listed.switch.parse() else {
            return Err(format!("lists {} on the unknown switch {}", listed.uuid, listed.switch));
        };
        // Nodes cannot know what has become of a switch that they do not reach.
        if !group.switches.contains(&number) && listed.state == "unreachable" {
            cases::excused(RULE, CUT_OFF);
            continue;
        }
        if Life::of(world, number, &listed.uuid).is_none_or(|life| {
            life.ended.is_some_and(|ended| asked.micros_since(ended) > UNKNOWN_US)
        }) {
            return Err(format!("lists {}, which {} does not have", listed.uuid, listed.switch));
        }
        let owned = listed.owner.as_ref().is_none_or(|owner| world.node_ids().contains_key(owner));
        if !owned {
            return Err(format!(
                "lists {} with the owner {:?}, which is not a node",
                listed.uuid, listed.owner
            ));
        }
    }
    Ok(())
}

/// Whether all that lived from before the question to after the answer is listed.
fn check_living(
    world: &World,
    group: &Group,
    listing: &Listing,
    channels: &BTreeMap<String, Listed>,
) -> Result<(), String> {
    for &number in &group.switches {
        let Some(switch) = world.switch(number) else { continue };
        for call in switch.ledger().calls() {
            let Some(life) = Life::of(world, number, &call.uuid) else { continue };
            let lived = listing.asked.micros_since(life.created) > UNKNOWN_US
                && life.ended.is_none_or(|ended| ended > listing.at);
            cases::judged(RULE);
            if lived && !channels.contains_key(&*call.uuid) {
                return Err(format!("does not list {} on {}", call.uuid, Place::Switch(number)));
            }
        }
    }
    Ok(())
}

/// When a leg lived, in the world's time.
struct Life {
    created: Time,
    ended: Option<Time>,
}

impl Life {
    fn of(world: &World, switch: usize, uuid: &str) -> Option<Self> {
        let record = world.switch(switch)?.ledger().call(uuid)?;
        let started = world.switch_started(switch)?;
        // A switch's own time counts from its start.
        let in_world = |own: Time| Time(started.0 + own.0);
        Some(Self { created: in_world(record.created), ended: record.ended.map(in_world) })
    }
}
