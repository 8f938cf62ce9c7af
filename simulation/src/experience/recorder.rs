//! Follows each caller through what happens at the switches.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_emulator::hearing::Heard;
use fipple_emulator::journal::Entry;
use fipple_emulator::{Reply, RequestId, Switch, Time, Uuid};
use fipple_protocol::call::Flow;

use super::{Attempt, Log};
use crate::engine::{Place, Seen, World};

/// How often callers are listened to. Ringback and early media begin without an event of their leg.
const LISTEN_INTERVAL: Duration = Duration::from_millis(100);

/// The frequencies of the busy and the reorder tone, as a `tone_stream` has them.
const BUSY_TONE: &str = ",480,620)";

/// The applications whose silence is part of the flow.
const PAUSES: [&str; 5] = ["playback", "play_and_get_digits", "read", "sleep", "echo"];

/// A call in progress.
struct Caller {
    attempt: Attempt,
    silent_since: Option<Time>,
}

impl Caller {
    fn new(attempt: Attempt) -> Self {
        Self { silent_since: Some(attempt.began), attempt }
    }

    fn listen(&mut self, now: Time, is_silent: bool) {
        if let Some(since) = self.silent_since {
            let silence = Duration::from_micros(now.micros_since(since));
            self.attempt.longest_silence = self.attempt.longest_silence.max(silence);
        }
        self.silent_since = is_silent.then(|| self.silent_since.unwrap_or(now));
    }

    fn end(mut self, now: Time) -> Attempt {
        self.listen(now, false);
        Attempt { ended: now, ..self.attempt }
    }
}

#[derive(Default)]
pub(super) struct Recorder {
    pub(super) log: Log,
    /// Phones whose switch is still checking their credentials.
    inviting: BTreeMap<(usize, RequestId), Caller>,
    callers: BTreeMap<Uuid, Caller>,
    /// Legs that died with their switch. One that is recovered is no new attempt.
    crashed: BTreeSet<Uuid>,
    next_listen: Time,
}

impl Recorder {
    pub(super) fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) {
        match entry {
            Entry::Requested { request, user, number: Some(number), .. } => {
                let mut attempt = Attempt::of_phone(seen.switch, seen.at, user, number);
                attempt.request = Some(*request);
                self.inviting.insert((seen.switch, *request), Caller::new(attempt));
            }
            Entry::Replied(reply) => self.replied(seen, reply),
            Entry::Created { uuid, outbound: false } => self.created(seen, uuid),
            Entry::Answered { uuid } => {
                self.follow(seen, uuid, |attempt| attempt.answer(seen.at));
            }
            Entry::Started { uuid, application, argument, .. } => {
                self.follow(seen, uuid, |attempt| {
                    attempt.is_emergency |= argument.starts_with("fipple_emergency_number=");
                    if application == "playback" && argument.contains(BUSY_TONE) {
                        attempt.hear_busy_tone(seen.at);
                    }
                });
            }
            Entry::Completed { uuid, .. } => self.follow(seen, uuid, |_| {}),
            Entry::HungUp { uuid, cause, by } => {
                let Some(caller) = self.callers.remove(uuid) else { return };
                let mut attempt = caller.end(seen.at);
                attempt.hang_up(seen.at, cause, *by);
                self.log.attempts.push(attempt);
                self.crashed.extend((*cause == "CRASH").then(|| uuid.clone()));
            }
            _ => {}
        }
    }

    fn created(&mut self, seen: &Seen<'_>, uuid: &Uuid) {
        let Some(leg) = seen.state.ledger().call(uuid) else { return };
        if !self.crashed.contains(uuid) && !continues_a_call(seen.state, uuid) {
            let mut attempt = Attempt::new(seen.switch, seen.at, &leg.caller, &leg.destination);
            attempt.uuid = Some(uuid.clone());
            self.callers.insert(uuid.clone(), Caller::new(attempt));
        }
    }

    fn replied(&mut self, seen: &Seen<'_>, reply: &Reply) {
        let Some(mut caller) = self.inviting.remove(&(seen.switch, reply.request)) else { return };
        match &reply.call {
            // The leg has just been created, but its caller has waited since the INVITE.
            Some(uuid) => {
                caller.attempt.uuid = Some(uuid.clone());
                self.callers.insert(uuid.clone(), caller);
            }
            None => {
                let cause = format!("SIP {}", reply.status);
                self.log.attempts.push(caller.end(seen.at).refused(seen.at, cause));
            }
        }
    }

    fn follow(&mut self, seen: &Seen<'_>, uuid: &Uuid, change: impl FnOnce(&mut Attempt)) {
        if let Some(caller) = self.callers.get_mut(uuid) {
            change(&mut caller.attempt);
            caller.listen(seen.at, hears_dead_air(seen.state, uuid));
        }
    }

    pub(super) fn listen(&mut self, world: &World) {
        if world.now() < self.next_listen {
            return;
        }
        self.next_listen = world.now() + LISTEN_INTERVAL;
        for (uuid, caller) in &mut self.callers {
            if let Some(switch) = world.switch(caller.attempt.switch) {
                caller.listen(world.now(), hears_dead_air(switch, uuid));
            }
        }
    }

    pub(super) fn finish(mut self, now: Time) -> Log {
        let in_progress = self.inviting.into_values().chain(self.callers.into_values());
        self.log.attempts.extend(in_progress.map(|caller| caller.end(now)));
        self.log.attempts.sort_by_key(|attempt| attempt.began);
        self.log
    }
}

/// Whether an inbound leg is only a further hop of a call: a loopback, or from another switch.
fn continues_a_call(switch: &Switch, uuid: &str) -> bool {
    let variable = |name| switch.channel_variable(uuid, name).unwrap_or_default();
    let source = variable("sip_network_ip").parse().ok().and_then(Place::at);
    variable("channel_name").starts_with("loopback/") || matches!(source, Some(Place::Switch(_)))
}

/// Whether a caller hears nothing, and neither a flow nor an application wants it so.
fn hears_dead_air(switch: &Switch, uuid: &str) -> bool {
    let is_pausing = || {
        let executions = switch.ledger().call(uuid).into_iter().flat_map(|leg| &leg.executions);
        let mut running = executions.filter(|execution| execution.ended.is_none());
        running.any(|execution| PAUSES.contains(&execution.application.as_str()))
    };
    switch.hears(uuid) == Heard::Silence
        && switch.channel_variable(uuid, "fipple_flow") != Some(Flow::PARK)
        && !is_pausing()
}
