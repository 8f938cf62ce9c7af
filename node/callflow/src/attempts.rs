//! Calls phones, one group after the other, until somebody answers. `device`, `user` and
//! `ring_group` differ only in whom they call.

use crate::caller::Caller;
use crate::carriers::{is_final, is_refused_by_carrier};
use crate::dial::Bridge;
use crate::engine::{Move, Turn, states};
use crate::phones::{Member, Ringing, ringing};
use crate::privacy::Privacy;
use crate::trail::Trail;

states! {
    /// What the step has done last.
    pub(crate) enum State {
        /// The call was forwarded after this attempt, as its [`Trail`] says. Nodes of earlier
        /// releases read this as `Tried`.
        SentOn(attempt: usize) = "0",
        Tried(attempt: usize) = "",
    }
}

/// Whom to call, and how.
#[derive(Clone, Debug, Default)]
pub(crate) struct Attempts {
    /// Each group of devices rings together.
    pub(crate) groups: Vec<Vec<Member>>,
    /// How often to go through the groups.
    pub(crate) repeats: usize,
    /// What the caller hears, instead of a ringing tone.
    pub(crate) ringback: Option<String>,
    /// Whether one phone that rejects the call ends the attempt for its group.
    pub(crate) fails_on_reject: bool,
    /// Whether the called parties do not see who calls.
    pub(crate) hides_caller: bool,
    /// Whether the phones answer by themselves.
    pub(crate) answers_itself: bool,
}

/// How a call fails if no phone of the device is registered.
const UNREACHABLE: [&str; 3] = ["USER_NOT_REGISTERED", "SUBSCRIBER_ABSENT", "NO_ROUTE_DESTINATION"];

impl Attempts {
    /// Starts the next attempt. Each group has two, the second one for forwardings that apply only
    /// while a phone is unreachable.
    pub(crate) fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.outcome.was_answered() {
            return Move::HangUp("NORMAL_CLEARING".to_owned());
        }
        let (last, was_sent_on) = match turn.state() {
            Some(State::SentOn(attempt)) => (Some(attempt), true),
            Some(State::Tried(attempt)) => (Some(attempt), false),
            None => (None, false),
        };
        if let Some(sent_on) = last.and_then(|last| self.send_on(turn, last, was_sent_on)) {
            return sent_on;
        }
        let done = last.map_or(0, |last| last + 1);
        let is_missing = UNREACHABLE.contains(&turn.outcome.disposition.as_str());
        let mut is_unreachable = is_missing && !was_sent_on;
        let mut is_busy = false;
        for attempt in done..2 * self.groups.len() * self.repeats.max(1) {
            let is_failover = attempt % 2 == 1;
            if is_failover && !is_unreachable {
                continue;
            }
            let members = &self.groups[attempt / 2 % self.groups.len()];
            let ringing = ringing(turn, members, is_failover, 0);
            is_busy |= ringing.is_busy;
            is_unreachable = !is_failover;
            if ringing.legs.is_empty()
                && let Some(number) = ringing.sent_on
            {
                return Move::Forward(number, 1);
            }
            if let Some(application) = self.bridge(turn, ringing).application(turn) {
                return Move::run(application, State::Tried(attempt));
            }
        }
        let cause = match turn.outcome.disposition.as_str() {
            "" if is_busy => "USER_BUSY",
            "" => "SUBSCRIBER_ABSENT",
            // A phone has forwarded the call to where it may not go.
            "REDIRECTION_TO_NEW_DESTINATION" => "CALL_REJECTED",
            cause => cause,
        };
        Move::Failed(cause.to_owned())
    }

    /// Calls the number to which a phone has forwarded the call by itself, when all others have had
    /// their time. Or tries the next gateway, if the last one did not take a forwarded call.
    fn send_on(&self, turn: &Turn<'_>, last: usize, was_sent_on: bool) -> Option<Move> {
        let before = if was_sent_on { Trail::of(turn)? } else { Trail::default() };
        let members = self.groups.get((last / 2).checked_rem(self.groups.len())?)?;
        let (outcome, is_failover) = (turn.outcome, last % 2 == 1);
        let trail = match &outcome.forwarded {
            Some((device, number)) => before.forwarded(turn, device, number)?,
            None => {
                let has_ended = match &before.ringing(turn, members, is_failover).legs[..] {
                    [leg] => is_final(outcome, &leg.codes),
                    // The cause is that of one leg only, and it may have been a phone's.
                    _ => !is_refused_by_carrier(outcome),
                };
                (!has_ended).then(|| Trail { gateway: before.gateway + 1, ..before })?
            }
        };
        let ringing = trail.ringing(turn, members, is_failover);
        if let Some(number) = ringing.sent_on.clone().filter(|_| ringing.legs.is_empty()) {
            return Some(Move::Forward(number, trail.times));
        }
        let (name, value) = trail.variable();
        let application = self.bridge(turn, ringing).application(turn)?.with(name, value);
        Some(Move::run(application, State::SentOn(last)))
    }

    pub(crate) fn bridge(&self, turn: &Turn<'_>, ringing: Ringing) -> Bridge {
        let privacy = if self.hides_caller { Privacy::FULL } else { Privacy::of_call(turn) };
        Bridge {
            legs: ringing.legs,
            caller: privacy.hide(Caller::inside(turn)),
            ringback: self.ringback.clone(),
            hears_network: false,
            fails_on_reject: self.fails_on_reject,
            answers_itself: self.answers_itself,
            is_emergency: false,
        }
    }
}
