//! A party to an episode, and what the switch shows of it.

use fipple_emulator::hearing::{Heard, Venue};
use fipple_emulator::ledger::Execution;
use fipple_emulator::{RequestId, Switch, Time, Uuid};

use crate::flows::FALLBACK_REACHED;

/// A party's index in its episode.
pub(super) type Role = usize;

/// Where a party can be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Ringing,
    /// Hears somebody who has no role.
    Connected,
    /// Each hears the other.
    TalkingTo(Role),
    In(Venue<'static>),
    /// In a slot that the switch has chosen.
    Parked,
    /// Prompted for the nth time in this call.
    AskedForPin(usize),
    /// Made to wait after too many wrong PINs.
    Delayed,
    Gone,
}

impl State {
    /// Whether only a person can end it, and no timeout.
    pub(super) fn lasts(self) -> bool {
        !matches!(self, Self::AskedForPin(_) | Self::Delayed | Self::Gone)
    }

    pub(super) fn describe(self, cast: &[Party]) -> String {
        match self {
            Self::Ringing => "ringing".into(),
            Self::TalkingTo(other) => format!("talking to {}", cast[other].label()),
            Self::In(venue) => in_words(venue),
            Self::Connected => "connected".into(),
            Self::Parked => "parked".into(),
            Self::AskedForPin(time) => format!("at PIN prompt {time}"),
            Self::Delayed => "delayed for guessing".into(),
            Self::Gone => "disconnected".into(),
        }
    }
}

fn in_words(venue: Venue<'_>) -> String {
    match venue {
        Venue::Slot(slot) => format!("parked in slot {slot}"),
        Venue::Queue(name) => format!("in queue {name}"),
        Venue::Conference(name) => format!("in conference {name}"),
    }
}

pub(super) fn is_up(switch: &Switch, leg: &str) -> bool {
    switch.ledger().call(leg).is_some_and(|call| call.hung_up_by.is_none())
}

pub(super) fn is_ringing(switch: &Switch, leg: &str) -> bool {
    let call = switch.ledger().call(leg);
    is_up(switch, leg) && call.is_some_and(|call| call.outbound && call.answered.is_none())
}

pub(super) fn hang_up(switch: &mut Switch, now: Time, leg: &str) {
    // The call may have ended before.
    let _ = switch.caller_hangup(now, leg);
}

#[derive(Default)]
pub(super) struct Party {
    pub(super) name: &'static str,
    /// The phone's INVITE, until the switch has replied.
    pub(super) invite: Option<RequestId>,
    /// The SIP status, if the switch has refused it.
    pub(super) refusal: Option<u16>,
    pub(super) leg: Option<Uuid>,
    /// The state that it has reached, and must keep.
    pub(super) keeps: Option<State>,
}

impl Party {
    /// Empty until the party has a call.
    pub(super) fn uuid(&self) -> &str {
        self.leg.as_deref().unwrap_or_default()
    }

    pub(super) fn label(&self) -> String {
        format!("{} {}", self.name, self.uuid()).trim_end().to_owned()
    }

    fn executions<'a>(&self, switch: &'a Switch) -> &'a [Execution] {
        switch.ledger().call(self.uuid()).map_or(&[], |call| &call.executions)
    }

    /// The innermost application that is running.
    fn application<'a>(&self, switch: &'a Switch) -> &'a str {
        let running = self.executions(switch).iter().rfind(|it| it.ended.is_none());
        running.map_or("nothing", |it| &it.application)
    }

    fn hears(&self, other: &Self, switch: &Switch) -> bool {
        matches!(switch.hears(self.uuid()), Heard::Leg(leg) if *leg == *other.uuid())
    }

    pub(super) fn is(&self, state: State, cast: &[Self], switch: &Switch) -> bool {
        let Some(leg) = &self.leg else { return false };
        match state {
            State::Ringing => is_ringing(switch, leg),
            State::TalkingTo(other) => {
                self.hears(&cast[other], switch) && cast[other].hears(self, switch)
            }
            State::Connected => matches!(switch.hears(leg), Heard::Leg(_)),
            State::In(venue) => switch.venue(leg) == Some(venue),
            State::Parked => matches!(switch.venue(leg), Some(Venue::Slot(_))),
            State::AskedForPin(time) => {
                let prompts = self.executions(switch).iter().filter(|it| it.application == "read");
                self.application(switch) == "read" && prompts.count() == time
            }
            State::Delayed => self.application(switch) == "sleep",
            State::Gone => !is_up(switch, leg),
        }
    }

    /// Whether its callflow cannot continue until a node sends the next step.
    pub(super) fn awaits_step(&self, switch: &Switch) -> bool {
        let variable = |name| switch.channel_variable(self.uuid(), name).unwrap_or_default();
        variable("fipple_flow") == "account"
            && variable("fipple_run").is_empty()
            && switch.plays(self.uuid()) == Heard::Silence
    }

    pub(super) fn fell_back(&self, switch: &Switch) -> bool {
        self.executions(switch).iter().any(|it| it.argument == FALLBACK_REACHED)
    }

    /// What it does instead of what it should.
    pub(super) fn whereabouts(&self, switch: &Switch) -> String {
        let Some(call) = switch.ledger().call(self.uuid()) else { return "has no call".into() };
        match (switch.venue(&call.uuid), switch.hears(&call.uuid)) {
            _ if self.fell_back(switch) => "went to the fallback".into(),
            _ if call.hung_up_by.is_some() => format!("was disconnected with {}", call.cause),
            (Some(venue), _) => format!("is {}", in_words(venue)),
            (_, Heard::Leg(other)) => format!("hears {other}"),
            _ => format!("runs {}", self.application(switch)),
        }
    }
}
