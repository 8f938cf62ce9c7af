//! A client places calls, each to another number, which is also its idempotency key. It repeats the
//! request on any full member until one succeeds, and a few times at random. Each number rings
//! once, except that each side of a partition can call it from its own switch.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::Time;
use serde_json::json;

use super::{ACCOUNT, DID};
use crate::agenda::Agenda;
use crate::cases;
use crate::engine::{Place, Purpose, RestAnswer, RestRequest, World};
use crate::flows::has_fallen_back;
use crate::groups::{CUT_OFF, Groups};
use crate::scenario::{Fault, Scenario, TimedFault};

pub(super) const RULE: &str = "no call is placed twice";

/// Counts the requests after each key's first.
const REPEATS: &str = "no call is placed twice (repeats)";

/// What the numbers that the client calls begin with.
const CALLEES: &str = "+1417555";

/// How soon a request that has failed is repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// How late a repetition may come, in milliseconds: during the first request, during the call, or
/// when only its CDR is left.
const REPEATED_WITHIN_MS: [u64; 3] = [100, 4_000, 20_000];

/// How long after a partition a call can ring that was placed during it: members have to meet
/// again, and a node tries for ten seconds.
const AFTER_PARTITION_MS: u64 = 10_000;

/// How long after its request a call rings at the latest: it has gone to the fallback by then.
const PLACED_WITHIN: Duration = Duration::from_secs(40);

/// What has become of a key.
#[derive(Default)]
struct Key {
    began: Time,
    requests: usize,
    /// When a request first succeeded.
    succeeded: Option<Time>,
    last_failure: String,
    /// The switch of each leg to the trunk, by its UUID.
    legs: BTreeMap<String, usize>,
}

pub(super) struct Placer {
    draw: Stream,
    faults: Vec<TimedFault>,
    /// The numbers to send a request for.
    agenda: Agenda<String>,
    keys: BTreeMap<String, Key>,
}

impl Placer {
    pub(super) fn new(scenario: &Scenario, seed: u64) -> Self {
        let (agenda, keys) = Default::default();
        Self { draw: Stream::new(seed, "placing"), faults: scenario.faults.clone(), agenda, keys }
    }

    pub(super) fn calls(&self) -> u64 {
        self.keys.values().map(|key| key.legs.len() as u64).sum()
    }

    pub(super) fn begin(&mut self, now: Time) {
        let number = format!("{CALLEES}{:04}", self.keys.len());
        self.agenda.add(now, number.clone());
        for most_ms in REPEATED_WITHIN_MS {
            if self.draw.happens(500_000) {
                let later = Duration::from_millis(self.draw.in_range(0..=most_ms));
                self.agenda.add(now + later, number.clone());
            }
        }
        self.keys.insert(number, Key { began: now, ..Key::default() });
    }

    pub(super) fn act(&mut self, world: &mut World) -> Result<(), String> {
        while let Some(number) = self.agenda.next_due(world.now()) {
            let key = self.keys.entry(number.clone()).or_default();
            cases::judged_many(REPEATS, key.requests.min(1));
            key.requests += 1;
            let flow = json!({ "module": "play", "data": { "id": "silence_stream://2000" } });
            let request = RestRequest {
                method: "POST",
                path: format!("/v2/accounts/{ACCOUNT}/calls"),
                body: Some(
                    json!({ "data": { "to": number, "from": DID, "flow": flow } }).to_string(),
                ),
                purpose: Purpose::Originate(number),
            };
            // No edge keeps this account.
            let nodes = world.full_members();
            let node = nodes[self.draw.in_range(0..=nodes.len() as u64 - 1) as usize];
            world.send_rest(node, request);
        }
        (0..world.switch_count()).try_for_each(|switch| self.watch(world, switch))
    }

    pub(super) fn answered(&mut self, answer: &RestAnswer) {
        let Purpose::Originate(number) = &answer.purpose else { return };
        let Some(key) = self.keys.get_mut(number) else { return };
        match &answer.outcome {
            Ok((200 | 201, _)) => key.succeeded = key.succeeded.or(Some(answer.at)),
            _ if key.succeeded.is_some() => {}
            failure => {
                key.last_failure = format!("{failure:?}");
                self.agenda.add(answer.at + RETRY_PAUSE, number.clone());
            }
        }
    }

    /// Judges the new legs to the trunk.
    fn watch(&mut self, world: &World, at: usize) -> Result<(), String> {
        let Some(switch) = world.switch(at) else { return Ok(()) };
        for leg in switch.living_channels().filter_map(|uuid| switch.ledger().call(uuid)) {
            let (uuid, number) = (&*leg.uuid, &leg.destination);
            let name = switch.channel_variable(uuid, "channel_name").unwrap_or_default();
            let is_new =
                |key: &&mut Key| name.starts_with("sofia/") && !key.legs.contains_key(uuid);
            let Some(key) = self.keys.get_mut(number).filter(is_new) else { continue };
            let lately = || recent_faults(&self.faults, world.now());
            // The call that was placed first can ring last.
            let mut switches = key.legs.values().copied().chain([at]);
            let was_apart = lately().any(|timed| parts(&timed.fault, world))
                || switches.any(|switch| lacks_ways_in(lately(), switch));
            let is_excused = was_apart && key.legs.values().all(|earlier| *earlier != at);
            match key.legs.iter().next() {
                None => cases::judged(RULE),
                Some(_) if is_excused => cases::excused(RULE, "partition"),
                Some((_, there)) if has_crashed(&self.faults, *there, key.began, world.now()) => {
                    cases::excused(RULE, "switch crashed");
                }
                Some((first, there)) => {
                    let (here, there) = (Place::Switch(at), Place::Switch(*there));
                    return Err(format!(
                        "{number} is called by {uuid} on {here}, after {first} on {there}"
                    ));
                }
            }
            key.legs.insert(uuid.to_owned(), at);
        }
        Ok(())
    }

    pub(super) fn at_rest(&self, world: &World, groups: &Groups) -> Result<(), String> {
        let can_call = groups.all.iter().any(|it| it.reaches_clients && !it.switches.is_empty());
        for (number, key) in &self.keys {
            let placed = key.succeeded.unwrap_or(key.began) + PLACED_WITHIN;
            let mut switches = 0..world.switch_count();
            let is_lost = switches.any(|it| has_crashed(&self.faults, it, key.began, placed));
            if key.succeeded.is_none() && !can_call {
                cases::excused(RULE, CUT_OFF);
            } else if key.succeeded.is_some() && key.legs.is_empty() && is_lost {
                cases::excused(RULE, "switch crashed");
            } else if key.succeeded.is_none() {
                return Err(format!("no request for {number} succeeds: {}", key.last_failure));
            } else if key.legs.is_empty() {
                let switches = (0..world.switch_count()).filter_map(|it| world.switch(it));
                let mut legs = switches.flat_map(|switch| switch.ledger().calls());
                // "No call is trapped" judges whether that was justified.
                if !legs.any(|leg| leg.destination == *number && has_fallen_back(leg)) {
                    return Err(format!("a request for {number} has succeeded, but it never rang"));
                }
                cases::excused(RULE, "fallback");
            }
        }
        Ok(())
    }
}

/// Whether a switch died in this time, and with it the calls that had no CDR yet.
fn has_crashed(faults: &[TimedFault], switch: usize, from: Time, to: Time) -> bool {
    let mut deaths = faults.iter().filter(|timed| timed.fault.stops(Place::Switch(switch)));
    deaths.any(|timed| (from..=to).contains(&timed.start()))
}

/// Those that can still lead to a second call.
fn recent_faults(faults: &[TimedFault], now: Time) -> impl Iterator<Item = &TimedFault> + Clone {
    let is_recent = move |TimedFault { at_ms, for_ms, .. }: &&TimedFault| {
        (*at_ms..=at_ms + for_ms + AFTER_PARTITION_MS).contains(&(now.0 / 1_000))
    };
    faults.iter().filter(is_recent)
}

/// Whether it cuts a node off from a member or a switch.
fn parts(fault: &Fault, world: &World) -> bool {
    let mut nodes = (0..world.node_count()).map(Place::Node);
    let machines = nodes.clone().chain((0..world.switch_count()).map(Place::Switch));
    nodes.any(|node| machines.clone().any(|other| fault.cuts(node, other)))
}

/// Whether a managed switch is cut off by the loss of both its own node and its keeper.
fn lacks_ways_in<'a>(faults: impl Iterator<Item = &'a TimedFault> + Clone, switch: usize) -> bool {
    let stops_keeper = |timed: &&TimedFault| match timed.fault {
        Fault::KillKeeper { place } | Fault::PauseKeeper { place } => {
            place == Place::Switch(switch)
        }
        _ => false,
    };
    let of_node = faults.clone().filter(|timed| timed.fault.stops(Place::Node(switch)));
    faults.filter(stops_keeper).any(|keeper| {
        of_node.clone().any(|node| node.start() <= keeper.end() && keeper.start() <= node.end())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_is_cut_off_only_while_both_its_keeper_and_its_own_node_are_down() {
        let for_a_second = |at_ms, fault| TimedFault { at_ms, for_ms: 1_000, fault };
        let keeper = for_a_second(5_000, Fault::KillKeeper { place: Place::Switch(1) });
        let node = |index, at_ms| for_a_second(at_ms, Fault::Kill { place: Place::Node(index) });
        assert!(lacks_ways_in([&keeper, &node(1, 4_500)].into_iter(), 1));
        assert!(!lacks_ways_in([&keeper, &node(1, 3_000)].into_iter(), 1));
        assert!(!lacks_ways_in([&keeper, &node(1, 7_000)].into_iter(), 1));
        assert!(!lacks_ways_in([&keeper, &node(0, 4_500)].into_iter(), 1));
        assert!(!lacks_ways_in([&keeper, &node(0, 4_500)].into_iter(), 0));
    }
}
