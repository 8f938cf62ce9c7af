//! A node that cannot store steps back while a healthy one can do its work, and returns when it has
//! room again.

use std::time::Duration;

use bytes::Bytes;
use fipple_emulator::Time;
use futures_util::future::join_all;
use tokio::time::sleep;

use super::tenant::{REALM, add_phone};
use super::timeline::{Second, Timeline};
use crate::cases;
use crate::checkers::gate_holder;
use crate::clock;
use crate::engine::{Api, Place, World};

pub(super) const RULE: &str = "a full node steps back";

/// A node notices a full disk within 5 s, and then hands over its switches.
const STEPS_BACK: Duration = Duration::from_secs(20);

/// A node returns after 30 s of successful writes, and waits twice as long after a relapse.
const RETURNS: Duration = Duration::from_secs(75);

/// What a node told a load balancer and a switch.
pub(super) struct Probe {
    node: usize,
    began: Time,
    is_ready: bool,
    /// Whether it denied a new phone that no healthy member denied.
    is_stale: bool,
}

/// `healthy` has the members with room, if this node's disk is full.
pub(super) async fn probe(api: Api, node: usize, healthy: Vec<Api>) -> Probe {
    let began = clock::now();
    let is_ready = api.raw("GET", "/ready", Bytes::new()).await.is_ok();
    let (user, mut is_stale) = (format!("new{node}x{}", began.0), false);
    if let Some(author) = healthy.first()
        && add_phone(author, &user).await
    {
        sleep(super::TICK).await;
        // The node relays the lookup to one of them, and an audio file can delay that one's copy.
        let denials = join_all(healthy.iter().map(|it| denies(it, &user))).await;
        is_stale = !denials.contains(&true) && denies(&api, &user).await;
    }
    Probe { node, began, is_ready, is_stale }
}

async fn denies(api: &Api, user: &str) -> bool {
    let form = format!("section=directory&tag_name=domain&key_value={REALM}&user={user}");
    let answer = api.raw("POST", "/fetch", form.into()).await;
    answer.is_ok_and(|xml| !String::from_utf8_lossy(&xml).contains(user))
}

/// Returns whether the node had to step back.
pub(super) fn judge(probe: &Probe, world: &World, timeline: &Timeline) -> Result<bool, String> {
    let (node, period) = (probe.node, (probe.began, world.now()));
    let place = Place::Node(node);
    let is_healthy = |node: usize| {
        timeline.held(RETURNS, period, |second| !second.full.contains(&node))
            && timeline.held(STEPS_BACK, period, |second| second.is_whole)
    };
    if is_healthy(node) && !probe.is_ready {
        return Err(format!("{place} has room, but is not ready"));
    }
    let is_full = |second: &Second| second.full.contains(&node);
    if !timeline.held(STEPS_BACK, period, is_full) {
        return Ok(false);
    }
    let has_successor = world.full_members().into_iter().any(is_healthy);
    cases::count(RULE, (!has_successor).then_some("no healthy member"));
    if !has_successor {
        return Ok(false);
    }
    let controls = |number: &usize| {
        world.switch(*number).and_then(gate_holder).as_deref() == Some(world.node_id(node))
    };
    let duty = match (0..world.switch_count()).find(controls) {
        Some(switch) => format!("controls {}", Place::Switch(switch)),
        None if probe.is_ready => "says that it is ready".to_owned(),
        None if probe.is_stale => "answers lookups from its stale directory".to_owned(),
        None => return Ok(true),
    };
    Err(format!("the disk of {place} has been full for {STEPS_BACK:?}, and it still {duty}"))
}
