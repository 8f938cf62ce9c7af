//! If no node can control a switch, its waiting calls go to the fallback in time. No call goes
//! there while nodes can control it, or take it over as quickly as they should. Each step comes in
//! time, unless a fault holds it up. Even then, a caller who waits for it hears something.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple::limits::{
    FALLBACK_SECONDS_DEFAULT, LEASE_LEFT_SECONDS, LEASE_RENEWAL_SECONDS, TAKEOVER_WORST_MS,
};
use fipple_emulator::hearing::Heard;
use fipple_emulator::journal::Entry;
use fipple_emulator::{Switch, Time};
use fipple_protocol::call::Flow;

use super::control::SharedControl;
use super::outages::before;
use super::silences::{Limit, SilenceRule};
use super::{Checker, Finding, Verdict};
use crate::cases;
use crate::engine::{NodeState, Place, Seen, World};
use crate::flows::FALLBACK_REACHED;
use crate::scenario::Fault;

const RULE: &str = "no call is trapped";

pub(super) const NEXT_STEP: SilenceRule = SilenceRule {
    invariant: RULE,
    row: "no call is trapped (next step)",
    complaint: "has waited for its next step",
    is_silent: expects_step,
    limit: Limit::NextStep,
};

pub(super) const SILENCE: SilenceRule = SilenceRule {
    invariant: RULE,
    row: "no call is trapped (silence)",
    complaint: "has waited in silence",
    is_silent: |switch, uuid| expects_step(switch, uuid) && switch.hears(uuid) == Heard::Silence,
    limit: Limit::ComfortTone,
};

/// How long a call may wait with nobody who could control it: what an operator is promised, plus
/// the second between two checks.
const TRAPPED_AFTER: Duration = Duration::from_secs(FALLBACK_SECONDS_DEFAULT + 1);

/// How long a switch has to be without control before a lease may run out: it outlives two
/// takeovers, and was renewed up to one interval earlier.
const EJECTED_AFTER: Duration =
    Duration::from_millis(2 * TAKEOVER_WORST_MS - LEASE_RENEWAL_SECONDS * 1_000);

pub(super) struct NoCallIsTrapped {
    control: SharedControl,
    /// Since when a claimed call has been waiting on a switch that no node reaches.
    trapped_since: BTreeMap<String, Time>,
    /// Calls that a node has claimed since they came to fipple's extension. The others have a timer
    /// of their own.
    claimed: BTreeSet<String>,
    /// The living calls that were handed to fipple, until they go to the fallback.
    calls: BTreeSet<String>,
}

impl NoCallIsTrapped {
    pub(super) fn new(control: SharedControl) -> Self {
        let (trapped_since, claimed, calls) = Default::default();
        Self { control, trapped_since, claimed, calls }
    }

    /// Whether some node might control a switch, however badly.
    fn is_in_reach(&self, world: &World, switch: usize) -> bool {
        let outages = &self.control.borrow().outages;
        (0..world.node_count()).any(|node| {
            let state = world.node_state(node);
            !matches!(state, NodeState::Off | NodeState::Paused | NodeState::Ended(_))
                && world.has_route(node, switch)
                && !outages.has(|it| it.cuts(Place::Node(node), Place::Switch(switch)))
        })
    }

    /// Why a call may go to the fallback now.
    fn excuse(&self, switch: usize, uuid: &str, now: Time) -> Option<&'static str> {
        let (control, lease) = (self.control.borrow(), (before(now, TRAPPED_AFTER), now));
        let step = control.step_limit(switch, lease);
        let delay_at = |at| control.switch_delays(uuid, (before(at, step), at)).pop();
        let jumps_ahead = |fault: &Fault| {
            matches!(
                fault,
                Fault::WrongClock { place, offset_ms: 1.. } if *place == Place::Switch(switch)
            )
        };
        if !self.claimed.contains(uuid) {
            let lately = (before(now, step), now);
            return match delay_at(now) {
                Some(delay) => Some(delay.reason),
                // Calls in progress go first there.
                None if control.slowness(switch, lately) > 0 => Some("slow switch"),
                // The call's timer follows the time of day.
                None => control.outages.any(lately, jumps_ahead).then_some("clock jump"),
            };
        }
        // A node that stops without a successor shortens the leases.
        let has_left = control.holders(switch, lease).any(|holder| {
            control.outages.any(lease, |it| *it == Fault::Stop { place: Place::Node(holder) })
        });
        let lease_s = match has_left {
            _ if control.outages.any(lease, jumps_ahead) => 0,
            true => LEASE_LEFT_SECONDS - LEASE_RENEWAL_SECONDS,
            false => EJECTED_AFTER.as_secs(),
        };
        let mut seconds = (0..=lease_s).map(|ago| before(now, Duration::from_secs(ago)));
        seconds.all(|at| delay_at(at).is_some()).then_some("lease expired")
    }
}

impl Checker for NoCallIsTrapped {
    fn invariant(&self) -> &'static str {
        RULE
    }

    fn looked(&mut self, world: &World) -> Verdict {
        let (now, mut trapped) = (world.now(), BTreeMap::new());
        for number in (0..world.switch_count()).filter(|it| !self.is_in_reach(world, *it)) {
            let Some(switch) = world.switch(number) else { continue };
            for uuid in switch.living_channels().filter(|uuid| waits(switch, uuid)) {
                let since = self.trapped_since.get(&**uuid).copied().unwrap_or(now);
                if now > since + TRAPPED_AFTER {
                    let waited = Duration::from_micros(now.micros_since(since));
                    let place = Place::Switch(number);
                    return Err(Finding::new(format!(
                        "call {uuid} on {place} has been waiting for {waited:?}, and no node can \
                         control it"
                    )));
                }
                trapped.insert(uuid.to_string(), since);
            }
        }
        self.trapped_since = trapped;
        Ok(())
    }

    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) -> Verdict {
        match entry {
            Entry::FlowBegan { uuid } => drop(self.claimed.remove(&**uuid)),
            Entry::Ended { uuid } => {
                self.claimed.remove(&**uuid);
                cases::judged_many(RULE, self.calls.remove(&**uuid).into());
            }
            Entry::EpochSet { uuid, change } => {
                self.calls.insert(uuid.to_string());
                self.claimed.extend(change.connection.map(|_| uuid.to_string()));
            }
            Entry::Started { uuid, argument, .. } if argument == FALLBACK_REACHED => {
                let excuse = self.excuse(seen.switch, uuid, seen.at);
                self.calls.remove(&**uuid);
                cases::count(RULE, excuse);
                if excuse.is_none() {
                    let could = match self.claimed.contains(&**uuid) {
                        true => "renewed its lease",
                        false => "taken it",
                    };
                    return Err(Finding::new(format!(
                        "call {uuid} on {} was sent to the fallback, although a node could have \
                         {could}",
                        Place::Switch(seen.switch)
                    )));
                }
            }
            _ => {}
        }
        Ok(())
    }
}

/// Whether a call is claimed, and not bridged, dialling, parked, queued or in a conference.
fn waits(switch: &Switch, uuid: &str) -> bool {
    let is_set = |name| switch.channel_variable(uuid, name).is_some_and(|value| !value.is_empty());
    let connects = switch.ledger().call(uuid).is_some_and(|record| {
        let mut running = record.executions.iter().filter(|execution| execution.ended.is_none());
        running.any(|execution| ["bridge", "intercept"].contains(&execution.application.as_str()))
    });
    is_set("fipple_owner")
        && !is_set("bridge_to")
        && !connects
        && !matches!(switch.hears(uuid), Heard::Company | Heard::Leg(_))
}

/// Whether a call follows a flow or a callflow, but runs no step of it.
fn expects_step(switch: &Switch, uuid: &str) -> bool {
    let value = |name| switch.channel_variable(uuid, name).unwrap_or_default();
    let is_with_fipple = switch.ledger().call(uuid).is_some_and(|record| {
        let is_idle = record.executions.iter().all(|it| {
            let script = it.argument.split(' ').next().unwrap_or_default();
            let only_waits = it.application == "park"
                || ["fipple_step.lua", "fipple_beep.lua"].contains(&script);
            (it.ended.is_some() || only_waits) && it.argument != FALLBACK_REACHED
        });
        is_idle && (!record.outbound || record.answered.is_some())
    });
    is_with_fipple
        && !value("fipple_epoch").is_empty()
        && value("fipple_run").is_empty()
        && value("fipple_flow") != Flow::PARK
        && value("bridge_to").is_empty()
        && switch.plays(uuid) == Heard::Silence
}
