//! A call reaches a phone at another switch over encrypted tie lines: directly, or through a third
//! switch if the link is cut.

pub(crate) mod sip;

use std::time::Duration;

use fipple_determinism::Stream;
use fipple_emulator::Time;
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::hearing::Heard;
use serde_json::Value;

use super::customers::carrier_call;
use super::episodes::extension_of;
use super::{device, device_of};
use crate::cases;
use crate::engine::{Place, World};
use crate::experience;
use crate::flows::FALLBACK_REACHED;
use crate::scenario::Scenario;
use sip::{Dialogs, Leg};

pub(crate) use sip::address_of;

pub(crate) const RULE: &str = "tie lines carry calls";

/// Each registers with one switch only.
pub(crate) const PHONES: [&str; 4] = ["651", "652", "653", "654"];

const TICK: Duration = Duration::from_millis(50);

/// How long lines may take to follow a change: a registration lasts 20 s, and nodes check every 5.
const SETTLING: Duration = Duration::from_secs(25);

/// How long a call may take to connect. One that waits for a node goes to the fallback before.
const DEADLINE: Duration = Duration::from_secs(45);

pub(super) fn documents(switches: usize) -> impl Iterator<Item = (String, Value)> {
    PHONES.iter().take(switches).flat_map(|phone| [device(phone), extension_of(phone)])
}

/// A leg to another switch is named after the device, and waits for that switch's reply.
pub(super) fn habits() -> Vec<(String, Vec<Step>)> {
    let waits = |phone| (device_of(phone) + "*", vec![Step::new(Duration::ZERO, Act::Tries)]);
    PHONES.map(waits).into()
}

/// A call that has not been judged yet.
struct Call {
    caller: Leg,
    to: usize,
    began: Time,
}

/// The calls between switches of one run.
pub(crate) struct Ties {
    draw: Stream,
    mean_interval_us: u64,
    next_call: Time,
    last_call: Time,
    next_tick: Time,
    dialogs: Dialogs,
    waiting: Vec<Call>,
    /// The pairs of switches that are ready and reach each other, and since when.
    links: Vec<(usize, usize)>,
    changed: Time,
    calls: u64,
}

impl Ties {
    /// None if the scenario has none.
    pub(super) fn of(scenario: &Scenario, seed: u64) -> Option<Self> {
        Some(Self {
            mean_interval_us: 100_000_000_u64.checked_div(scenario.workload.tie_calls_per_100_s)?,
            draw: Stream::new(seed, "ties"),
            next_call: Time(0),
            last_call: scenario.workload_end(),
            next_tick: Time(0),
            dialogs: Dialogs::default(),
            waiting: Vec::new(),
            links: Vec::new(),
            changed: Time(0),
            calls: 0,
        })
    }

    /// Makes a call if one is due. Of the office's `switches`, the `ready` ones have all their
    /// phones registered.
    pub(super) fn begin(&mut self, world: &mut World, switches: &[usize], ready: &[usize]) {
        let pairs = switches.iter().flat_map(|from| switches.iter().map(|to| (*from, *to)));
        let pairs: Vec<_> = pairs.filter(|(from, to)| from != to).collect();
        let (mut links, began) = (pairs.clone(), world.now());
        links.retain(|(from, to)| {
            ready.contains(from) && ready.contains(to) && world.are_switches_linked(*from, *to)
        });
        if links != self.links {
            (self.links, self.changed) = (links, began);
        }
        if (self.next_call..self.last_call).contains(&began)
            && let Some(&(from, to)) = self.draw.choose(&pairs)
        {
            let call = carrier_call("+491702222222", PHONES[to]);
            match experience::dial(world, from, &call) {
                Some(uuid) => {
                    self.waiting.push(Call { caller: (from, uuid), to, began });
                    self.calls += 1;
                }
                None => cases::excused(RULE, "switch crashed"),
            }
            let pause_us = self.draw.in_range(0..=2 * self.mean_interval_us);
            self.next_call = began + Duration::from_micros(pause_us);
        }
    }

    /// Does what is due. The error is what was seen.
    pub(crate) fn act(&mut self, world: &mut World) -> Result<(), String> {
        if world.now() < self.next_tick {
            return Ok(());
        }
        self.next_tick = world.now() + TICK;
        self.dialogs.carry(world);
        for call in std::mem::take(&mut self.waiting) {
            let problem = match (self.follow(&call, world), sip::progress(world, &call.caller)) {
                (Some(true), _) => None,
                (Some(false), _) => Some("is not encrypted".to_owned()),
                (None, Err(cause)) => Some(format!("ended with {cause}")),
                _ if world.now() > call.began + DEADLINE => Some("is not connected".to_owned()),
                _ => {
                    self.waiting.push(call);
                    continue;
                }
            };
            let excuse = problem.as_ref().and_then(|_| self.excuse(&call, world));
            cases::count(RULE, excuse);
            if let (Some(problem), None) = (problem, excuse) {
                let [from, to] = [call.caller.0, call.to].map(Place::Switch);
                return Err(format!("call {} from {from} to {to} {problem}", call.caller.1));
            }
            sip::signal(world, &call.caller, Act::HangsUp);
        }
        Ok(())
    }

    /// Follows the caller's audio. If it comes from the phone, returns whether each hop has TLS.
    fn follow(&self, call: &Call, world: &World) -> Option<bool> {
        let (mut leg, mut has_tls) = (&call.caller, true);
        loop {
            let switch = world.switch(leg.0)?;
            let Heard::Leg(other) = switch.hears(&leg.1) else { return None };
            if switch.ledger().call(&other)?.destination == PHONES[call.to] {
                return Some(has_tls);
            }
            let dialog = self.dialogs.0.get(&(leg.0, other))?;
            (leg, has_tls) = (dialog.callee.as_ref()?, has_tls && dialog.has_tls);
        }
    }

    fn excuse(&self, call: &Call, world: &World) -> Option<&'static str> {
        let (from, uuid) = &call.caller;
        let record = world.switch(*from).and_then(|switch| switch.ledger().call(uuid));
        let Some(record) = record.filter(|it| it.cause != "CRASH") else {
            return Some("switch crashed");
        };
        let mut hops = self.links.iter().filter(|link| link.0 == *from).map(|link| link.1);
        if record.executions.iter().any(|it| it.argument == FALLBACK_REACHED) {
            Some("fallback")
        } else if !hops.any(|hop| hop == call.to || self.links.contains(&(hop, call.to))) {
            Some("no route")
        } else {
            (call.began < self.changed + SETTLING).then_some("lines changing")
        }
    }

    /// The rule, while a call has not been judged.
    pub(crate) fn undecided(&self) -> Option<&'static str> {
        self.waiting.first().map(|_| RULE)
    }

    /// Ends the run, and returns how many calls were made.
    pub(crate) fn finish(self) -> u64 {
        self.calls
    }
}
