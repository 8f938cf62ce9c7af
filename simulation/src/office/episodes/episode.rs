//! Plays a plot on a switch, and judges what comes of it.
//!
//! No fault of a node or a link excuses a party who has reached a slot, a queue, a conference or
//! another party. How long one may wait for a step on the way there, and when it may go to the
//! fallback instead, is the business of the rules for all calls.

use std::collections::VecDeque;
use std::time::Duration;

use fipple_emulator::far_end::Act;
use fipple_emulator::{InboundCall, Reply, Switch, Time, Uuid};

use super::TICK;
use super::party::{self, Party, Role, State};
use super::plot::{Cue, Plot};
use super::queue::is_login;
use crate::office::customers::carrier_call;
use crate::office::phone;

/// How long a cue may take, not counting waits for a node. The slowest is a ringback, after 6 s.
const DEADLINE: Duration = Duration::from_secs(15);

/// How long the others stay after one party has gone to the fallback: until the leases of their
/// nodes have expired too, which must not affect them.
const OUTAGE_STAY: Duration = Duration::from_secs(35);

/// Sets the limit above which the dialplan refuses ordinary calls, and returns the previous one.
fn replace_session_limit(switch: &mut Switch, now: Time, limit: &str) -> String {
    // Whatever is overdue must still run under the previous limit.
    switch.on_timeout(now);
    let previous = switch.global_variable("fipple_max_sessions").to_owned();
    switch.run_console(now, &format!("global_setvar fipple_max_sessions={limit}"));
    previous
}

pub(super) enum Outcome {
    Passed,
    Excused(&'static str),
    Failed(String),
}

pub(super) struct Episode {
    cues: VecDeque<Cue>,
    cast: Vec<Party>,
    /// How long the first cue has taken so far.
    elapsed: Duration,
    began: Time,
    core_uuid: String,
    /// The switch's clock at the start, if the plot depends on it.
    clock_origin: Option<u64>,
    rerouted: Option<(Role, &'static str)>,
    /// Why the rest of the plot was dropped.
    excuse: Option<&'static str>,
    pub(super) calls: u64,
}

impl Episode {
    pub(super) fn new(plot: Plot, switch: &Switch) -> Self {
        Self {
            cues: plot.cues,
            cast: plot.names.into_iter().map(|name| Party { name, ..Party::default() }).collect(),
            elapsed: Duration::ZERO,
            began: switch.now(),
            core_uuid: switch.core_uuid().to_owned(),
            clock_origin: plot.needs_scheduler.then(|| switch.clock_origin()),
            rerouted: plot.rerouted,
            excuse: None,
            calls: 0,
        }
    }

    /// Whether the switch has not restarted since the episode began.
    pub(super) fn is_on(&self, switch: &Switch) -> bool {
        self.core_uuid == switch.core_uuid()
    }

    pub(super) fn legs(&self) -> impl Iterator<Item = &Uuid> {
        self.cast.iter().filter_map(|party| party.leg.as_ref())
    }

    pub(super) fn hear(&mut self, reply: &Reply) {
        for party in self.cast.iter_mut().filter(|party| party.invite == Some(reply.request)) {
            (party.invite, party.leg) = (None, reply.call.clone());
            party.refusal = reply.call.is_none().then_some(reply.status);
        }
    }

    /// Drops the rest of the plot, and expects nothing more of anybody.
    pub(super) fn abandon(&mut self, excuse: &'static str) {
        self.excuse.get_or_insert(excuse);
        self.cues.clear();
        self.cast.iter_mut().for_each(|party| party.keeps = None);
    }

    /// Whether a node has hung up on a party, because it could not save an agent's login.
    pub(super) fn has_failed_login(&self, switch: &Switch) -> bool {
        let mut calls = self.legs().filter_map(|leg| switch.ledger().call(leg));
        calls.any(|call| is_login(&call.destination) && call.cause == "NORMAL_TEMPORARY_FAILURE")
    }

    /// Plays one tick. Returns the outcome when the episode ends.
    pub(super) fn advance(&mut self, switch: &mut Switch, now: Time) -> Option<Outcome> {
        if self.clock_origin.is_some_and(|origin| origin != switch.clock_origin()) {
            self.abandon("switch's clock jumped");
        }
        if let Err(what) = self.check(switch).and_then(|()| self.play(switch, now)) {
            return Some(Outcome::Failed(what));
        }
        if !self.cues.is_empty() || self.cast.iter().any(|party| party.invite.is_some()) {
            return None;
        }
        self.legs().for_each(|leg| party::hang_up(switch, now, leg));
        if let Some((role, phone)) = self.rerouted.filter(|_| self.excuse.is_none())
            && let Some(leg) = switch.ledger().call(self.cast[role].uuid())
            && leg.destination != phone
        {
            let (party, other) = (self.cast[role].label(), &leg.destination);
            return Some(Outcome::Failed(format!("{party} is {other} instead of {phone}")));
        }
        Some(self.excuse.map_or(Outcome::Passed, Outcome::Excused))
    }

    fn is(&self, role: Role, state: State, switch: &Switch) -> bool {
        self.cast[role].is(state, &self.cast, switch)
    }

    /// The party that the first cue waits for, and its goal.
    fn awaited(&self) -> Option<(Role, State)> {
        match *self.cues.front()? {
            Cue::Expect(role, state) => Some((role, state)),
            Cue::Race { caller, rivals } => Some((caller, State::TalkingTo(rivals[0]))),
            Cue::Rings(role, _) => Some((role, State::Ringing)),
            _ => None,
        }
    }

    fn awaits_node(&self, switch: &Switch) -> bool {
        self.cast.iter().any(|party| party.awaits_step(switch))
            || super::phones().any(|phone| switch.is_looking_up(phone))
    }

    fn mismatch(&self, role: Role, verb: &str, state: State, switch: &Switch) -> String {
        let (party, expected) = (&self.cast[role], state.describe(&self.cast));
        let mut text = format!(
            "{} should {verb} {expected}, but {}",
            party.label(),
            party.whereabouts(switch)
        );
        if let State::TalkingTo(other) = state {
            text += &format!("; the other party {}", self.cast[other].whereabouts(switch));
        }
        text
    }

    /// Checks that everybody has stayed where they were, except the one who is expected to move.
    fn check(&mut self, switch: &Switch) -> Result<(), String> {
        for role in 0..self.cast.len() {
            if let Some(state) = self.cast[role].keeps.filter(|it| !self.is(role, *it, switch)) {
                if self.awaited().is_none_or(|(awaited, _)| awaited != role) {
                    return Err(self.mismatch(role, "still be", state, switch));
                }
                self.cast[role].keeps = None;
            }
            if let Some(status) = self.cast[role].refusal {
                return Err(format!("{} was refused with {status}", self.cast[role].name));
            }
        }
        Ok(())
    }

    /// Plays all cues that need no waiting.
    fn play(&mut self, switch: &mut Switch, now: Time) -> Result<(), String> {
        if self.excuse.is_none() && self.cast.iter().any(|party| party.fell_back(switch)) {
            self.sit_out(switch, now);
        }
        while let Some(cue) = self.cues.front().cloned()
            && self.perform(cue, switch, now)?
        {
            self.cues.pop_front();
            self.elapsed = Duration::ZERO;
        }
        let awaited = self.awaited();
        if awaited.is_none() || !self.awaits_node(switch) {
            self.elapsed += TICK;
        }
        match awaited {
            Some((role, state)) if self.elapsed > DEADLINE => {
                Err(self.mismatch(role, "be", state, switch))
            }
            _ => Ok(()),
        }
    }

    /// Somebody has gone to the fallback. Those who wait in the switch stay, and the rest give up.
    fn sit_out(&mut self, switch: &mut Switch, now: Time) {
        (self.excuse, self.elapsed) = (Some("fallback"), Duration::ZERO);
        self.cues.clear();
        // A call that the switch has yet to accept could still retrieve somebody.
        let is_settled = self.cast.iter().all(|party| party.invite.is_none());
        for party in &mut self.cast {
            if is_settled && matches!(party.keeps, Some(State::In(_) | State::Parked)) {
                self.cues = [Cue::Pause(OUTAGE_STAY)].into();
            } else {
                party.keeps = None;
                party::hang_up(switch, now, party.uuid());
            }
        }
    }

    /// Returns whether the cue is done.
    fn perform(&mut self, cue: Cue, switch: &mut Switch, now: Time) -> Result<bool, String> {
        match cue {
            Cue::Calls { role, caller, extension, is_full } => {
                let usual = is_full.then(|| replace_session_limit(switch, now, "0"));
                let leg = switch.inbound_call(now, &carrier_call(&caller, extension));
                if let Some(limit) = usual {
                    replace_session_limit(switch, now, &limit);
                }
                self.cast[role].leg = Some(leg.map_err(|error| error.to_string())?);
                self.calls += 1;
            }
            Cue::Dials { role, phone: user, number } => {
                let call = InboundCall::new(user, number);
                self.cast[role].invite = Some(switch.call_from(now, &phone(user), call));
                self.calls += 1;
            }
            Cue::Rings(role, phones) => {
                let mut calls = switch.living_channels().filter_map(|it| switch.ledger().call(it));
                let ringing = calls.find(|call| {
                    call.created >= self.began
                        && phones.contains(&&*call.destination)
                        && party::is_ringing(switch, &call.uuid)
                });
                self.cast[role].leg = ringing.map(|call| call.uuid.clone());
                return Ok(ringing.is_some());
            }
            Cue::Does(role, act) => self.act(role, act, switch, now)?,
            Cue::Connects(role, other) => {
                self.cast[other].keeps = None;
                self.act(role, Act::Connects(self.cast[other].uuid().to_owned()), switch, now)?;
            }
            Cue::Expect(role, state) if !self.is(role, state, switch) => return Ok(false),
            Cue::Expect(role, state) => self.cast[role].keeps = state.lasts().then_some(state),
            Cue::Race { caller, rivals } => {
                if self.is(caller, State::TalkingTo(rivals[1]), switch) {
                    self.cast.swap(rivals[0], rivals[1]);
                }
                return Ok(self.is(caller, State::TalkingTo(rivals[0]), switch));
            }
            Cue::Pause(length) => return Ok(self.elapsed >= length),
        }
        Ok(true)
    }

    /// A party does something that ends its state, and that of whoever talks to it.
    fn act(&mut self, role: Role, act: Act, switch: &mut Switch, now: Time) -> Result<(), String> {
        for (other, party) in self.cast.iter_mut().enumerate() {
            party.keeps.take_if(|state| other == role || *state == State::TalkingTo(role));
        }
        let party = &self.cast[role];
        let done = switch.far_end_does(now, party.uuid(), act);
        done.map_err(|_| format!("{} {}", party.label(), party.whereabouts(switch)))
    }
}
