//! Somebody who dials, works through the menus, and hangs up as soon as the outcome is clear.

use std::time::Duration;

use fipple_emulator::far_end::Act;
use fipple_emulator::hearing::{Heard, Venue};
use fipple_emulator::ledger::CallRecord;
use fipple_emulator::{InboundCall, RequestId, Switch, Time};

use super::call::{Call, Dialed, NO_KEY, Outcome};
use super::phones::SIP_TIMEOUT;
use super::stage::Stage;
use super::stand_ins;
use crate::experience::{self, CallerTally};
use crate::flows::has_fallen_back;
use crate::office::ties::sip::{self, Leg};

/// How long a caller waits for people who all answer at once: enough for two dead gateways, or for
/// a switch that waits for a node.
const PATIENCE: Duration = Duration::from_secs(45);

/// How long a caller lets phones ring, and a menu repeat itself.
const LONG_PATIENCE: Duration = Duration::from_secs(130);

/// The length of a voicemail message. A mailbox discards very short ones.
const MESSAGE: Duration = Duration::from_secs(5);

/// The caller ID of inbound calls if the account has no number to derive one from.
const ANONYMOUS: &str = "anonymous";

/// How many switches a call can cross, as in `fipple_ties.lua`.
const HOPS_MAX: usize = 4;

enum Progress {
    /// The phone's INVITE is timing out. It then turns to this switch.
    TimingOut(usize),
    Inviting(usize, RequestId),
    Placed(Leg),
    Over(Outcome),
}

pub(super) struct Caller {
    call: Call,
    progress: Progress,
    /// When the call was dialed, or the last key pressed.
    since: Time,
    delay: Duration,
    /// The applications that have asked for a menu's digits so far.
    questions: Vec<String>,
    speaks_since: Option<Time>,
}

impl Caller {
    pub(super) fn dial(stage: &mut Stage<'_>, call: Call) -> Self {
        let progress = match call.phone {
            None => arrive(stage, &call),
            Some(id) => {
                let outage = stage.outage.as_ref();
                match stage.phones.all[&id].server(stage.system, &stage.world, outage) {
                    None => Progress::Over(Outcome::NoSwitch),
                    Some((backup, true)) => Progress::TimingOut(backup),
                    Some((switch, false)) => invite(stage, &call, switch),
                }
            }
        };
        let since = stage.world.now();
        Self {
            call,
            progress,
            since,
            delay: Duration::ZERO,
            questions: Vec::new(),
            speaks_since: None,
        }
    }

    /// Does what is due. Returns the call once it is over.
    pub(super) fn act(&mut self, stage: &mut Stage<'_>) -> Option<Dialed> {
        let now = stage.world.now();
        let is_slow = !self.call.is_answered || self.call.keys.iter().any(|key| key == NO_KEY);
        let gives_up = now >= self.since + if is_slow { LONG_PATIENCE } else { PATIENCE };
        match &self.progress {
            Progress::TimingOut(backup) if now >= self.since + SIP_TIMEOUT => {
                self.progress = invite(stage, &self.call, *backup);
                self.since = now;
                self.delay = SIP_TIMEOUT;
            }
            Progress::TimingOut(_) => {}
            Progress::Inviting(switch, request) => match stage.replies.remove(&(*switch, *request))
            {
                Some(reply) => {
                    let refused = Outcome::Refused(format!("SIP {}", reply.status));
                    let placed = reply.call.map(|uuid| Progress::Placed((*switch, uuid)));
                    self.progress = placed.unwrap_or(Progress::Over(refused));
                }
                None if gives_up => self.progress = Progress::Over(Outcome::NoSwitch),
                None => {}
            },
            Progress::Placed(leg) => {
                let leg = leg.clone();
                let outcome = self.listen(stage, &leg, gives_up)?;
                return Some(self.hang_up(stage, outcome, Some(leg)));
            }
            Progress::Over(outcome) => return Some(self.hang_up(stage, outcome.clone(), None)),
        }
        None
    }

    fn listen(&mut self, stage: &mut Stage<'_>, leg: &Leg, gives_up: bool) -> Option<Outcome> {
        let now = stage.world.now();
        let Some(switch) = stage.world.switch(leg.0) else { return Some(Outcome::NoSwitch) };
        let record = switch.ledger().call(&leg.1)?;
        let callflows = &stage.system.offices[self.call.office].callflows;
        let step =
            || callflows.visited(switch.ledger(), &leg.1).last().map(|id| callflows.step(id));
        if has_fallen_back(record) {
            // The tally hears the tone that follows.
            return (record.answered.is_some() || gives_up).then_some(Outcome::Fallback);
        }
        if record.hung_up_by.is_some() {
            let is_chosen = step().is_some_and(|it| ["hangup", "response"].contains(&&*it.module));
            let is_normal = record.answered.is_some() && record.cause == "NORMAL_CLEARING";
            return Some(match record.cause {
                _ if self.speaks_since.is_some() => Outcome::Voicemail,
                _ if is_chosen || is_normal => Outcome::Ended,
                "NO_ANSWER" | "NO_USER_RESPONSE" => Outcome::Unanswered,
                cause => Outcome::Refused(cause.to_owned()),
            });
        }
        if let Some(outcome) = reached(stage, leg) {
            return Some(outcome);
        }
        if switch.hears(&leg.1) == Heard::Attention {
            // A conference may record the caller's name.
            if self.speaks_since.is_none() && step().is_some_and(|it| it.module != "voicemail") {
                return Some(Outcome::Prompt);
            }
            let since = *self.speaks_since.get_or_insert(now);
            return (now >= since + MESSAGE).then_some(Outcome::Voicemail);
        }
        match switch.venue(&leg.1) {
            Some(Venue::Conference(_)) => return Some(Outcome::Conference),
            Some(Venue::Queue(_)) => return gives_up.then_some(Outcome::Queue),
            _ => {}
        }
        if running(record, &["echo"]).is_some() {
            let is_replaced = step().is_some_and(stand_ins::replaces);
            return Some(if is_replaced { Outcome::StandIn } else { Outcome::Ended });
        }
        let question = running(record, &["read", "play_and_get_digits"]);
        if let Some(question) = question.filter(|it| !self.questions.contains(it)).cloned()
            && let Some(step) = step()
        {
            match (step.module.as_str(), step.settings().action()) {
                ("menu", _) => {}
                // Digits can interrupt these, but nobody has to press any.
                ("voicemail", "" | "compose") | ("play" | "tts" | "say" | "acdc_member", _) => {
                    return gives_up.then_some(Outcome::Unanswered);
                }
                _ => return Some(Outcome::Prompt),
            }
            let Some(key) = self.call.keys.get(self.questions.len()) else {
                return Some(Outcome::Menu);
            };
            self.questions.push(question);
            self.since = now;
            if key != NO_KEY {
                sip::signal(&mut stage.world, leg, Act::Presses(key.clone()));
            }
            return None;
        }
        gives_up.then_some(Outcome::Unanswered)
    }

    fn hang_up(&self, stage: &mut Stage<'_>, outcome: Outcome, leg: Option<Leg>) -> Dialed {
        let callflows = &stage.system.offices[self.call.office].callflows;
        let steps = leg.as_ref().and_then(|(switch, uuid)| {
            Some(callflows.visited(stage.world.switch(*switch)?.ledger(), uuid))
        });
        if let Some(leg) = &leg {
            sip::signal(&mut stage.world, leg, Act::HangsUp);
        }
        Dialed {
            call: self.call.clone(),
            outcome,
            steps: steps.unwrap_or_default(),
            leg,
            delay: self.delay,
            problem: None,
            reasons: Vec::new(),
            tally: CallerTally::default(),
        }
    }
}

fn arrive(stage: &mut Stage<'_>, call: &Call) -> Progress {
    let Some(trunk) = stage.inbound_trunk(call.office) else {
        return Progress::Over(Outcome::NoTrunk(String::new()));
    };
    let caller = stage.system.offices[call.office].outside_number();
    let delivery = stage.deliver(trunk, caller.as_deref().unwrap_or(ANONYMOUS), &call.number);
    let Some((switch, invite)) = delivery else {
        return Progress::Over(Outcome::NoTrunk(trunk.name.clone()));
    };
    match experience::dial(&mut stage.world, switch, &invite) {
        Some(uuid) => Progress::Placed((switch, uuid)),
        None => Progress::Over(Outcome::Refused("SIP 503".to_owned())),
    }
}

fn invite(stage: &mut Stage<'_>, call: &Call, switch: usize) -> Progress {
    let request = call.phone.and_then(|id| stage.phones.all.get_mut(&id)).and_then(|phone| {
        phone.turn_to(switch);
        let invite = InboundCall::new(&phone.login.user, &call.number);
        experience::dial_from(&mut stage.world, switch, &phone.login, invite)
    });
    request.map_or(Progress::Over(Outcome::NoSwitch), |request| Progress::Inviting(switch, request))
}

/// The UUID of one of these applications, if it is running.
fn running<'a>(leg: &'a CallRecord, applications: &[&str]) -> Option<&'a String> {
    let mut unfinished = leg.executions.iter().rev().filter(|execution| execution.ended.is_none());
    let found = unfinished.find(|execution| applications.contains(&&*execution.application));
    found.map(|execution| &execution.application_uuid)
}

/// Follows the caller's audio over tie lines and loopbacks, to somebody who has answered.
fn reached(stage: &Stage<'_>, caller: &Leg) -> Option<Outcome> {
    let mut leg = caller.clone();
    for _ in 0..HOPS_MAX {
        let switch: &Switch = stage.world.switch(leg.0)?;
        let Heard::Leg(other) = switch.hears(&switch.leg_behind(&leg.1)) else { return None };
        switch.ledger().call(&other)?.answered?;
        if let Some(dialog) = stage.ties.0.get(&(leg.0, other.clone())) {
            leg = dialog.callee.clone()?;
            continue;
        }
        let name = switch.channel_variable(&other, "channel_name").unwrap_or_default();
        return match name.split('/').take(2).collect::<Vec<_>>()[..] {
            ["sofia", "internal"] => Some(Outcome::Phone),
            ["sofia", _] => Some(Outcome::Outside),
            _ => None,
        };
    }
    None
}
