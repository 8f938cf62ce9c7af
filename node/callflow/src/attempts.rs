//! Calls phones, one group after the other, until somebody answers. `device`, `user` and
//! `ring_group` differ only in whom they call.

use fipple_model::CallRule;

use crate::call_rules::{UNREGISTERED, after_missing, conditional, ring_seconds, rule_after};
use crate::caller::Caller;
use crate::carriers::{is_refused_by_carrier, is_settled};
use crate::dial::Bridge;
use crate::engine::{Move, Turn, Wanted, states};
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
    /// Whether the groups are one person's phones, whose call rules apply if none answers.
    pub(crate) follows_rules: bool,
}

/// The rules for a missed call. If phones that ring in turn differ, the first of these counts.
/// Stored states depend on the order.
const RULES: [CallRule; 3] = [CallRule::Busy, CallRule::NoAnswer, CallRule::Unreachable];

/// The number of the attempt for the first of them. No group's attempt is that high.
const FIRST_RULE: usize = 1_000_000_000;

/// The channel variable with the rule that follows from the phones that have had their turn.
const MISSED: &str = "fipple_call_rule";

/// Whom an attempt calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Phones,
    /// The forwards with `failover`.
    Failover,
    Rule(CallRule),
}

impl Stage {
    fn of(attempt: usize) -> Self {
        match attempt.checked_sub(FIRST_RULE).and_then(|place| RULES.get(place)) {
            Some(rule) => Self::Rule(*rule),
            None if attempt % 2 == 1 => Self::Failover,
            None => Self::Phones,
        }
    }

    pub(crate) fn ringing(self, turn: &Turn<'_>, members: &[Member], gateway: usize) -> Ringing {
        match self {
            Self::Rule(rule) => after_missing(turn, members, rule, gateway),
            _ => ringing(turn, members, self == Self::Failover, gateway),
        }
    }
}

impl Attempts {
    /// Starts the next attempt. Each group has two, the second one for forwardings that apply only
    /// while a phone is unreachable. A call rule has the last one.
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
        // The callflow continues as it would without the rule, as with the busy greeting.
        if let Some(Stage::Rule(rule)) = last.map(Stage::of) {
            let cause = if rule == CallRule::Busy { "USER_BUSY" } else { "NO_ANSWER" };
            return Move::Failed(cause.to_owned());
        }
        let done = last.map_or(0, |last| last + 1);
        let is_missing = UNREGISTERED.contains(&turn.outcome.disposition.as_str());
        let mut is_unreachable = is_missing && !was_sent_on;
        let mut is_busy = false;
        let of_groups = done..2 * self.groups.len() * self.repeats.max(1);
        for attempt in of_groups.chain(self.rule_attempt(turn)) {
            let stage = Stage::of(attempt);
            if stage == Stage::Failover && !is_unreachable {
                continue;
            }
            let ringing = stage.ringing(turn, &self.members(turn, attempt), 0);
            is_busy |= ringing.is_busy;
            is_unreachable = stage == Stage::Phones;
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

    /// The attempt that follows if none of the remaining phones rings.
    fn rule_attempt(&self, turn: &Turn<'_>) -> Option<usize> {
        let has_rule = |member| RULES.iter().any(|it| conditional(turn, member, *it).is_some());
        if !self.follows_rules || !self.groups.iter().flatten().any(has_rule) {
            return None;
        }
        let (last, is_in_turn) = (rule_after(&turn.outcome.disposition)?, self.groups.len() > 1);
        let stored = || CallRule::of(&turn.look(Wanted::Variable(MISSED.to_owned())).first()?.0);
        let earlier = (is_in_turn && !turn.is_first()).then(stored).flatten();
        let place = RULES.iter().position(|rule| *rule == last || Some(*rule) == earlier)?;
        if is_in_turn {
            turn.leave((MISSED.to_owned(), RULES[place].word().to_owned()));
        }
        Some(FIRST_RULE + place)
    }

    /// Whom an attempt is for.
    fn members(&self, turn: &Turn<'_>, attempt: usize) -> Vec<Member> {
        let stage = Stage::of(attempt);
        let mut members = match (stage, (attempt / 2).checked_rem(self.groups.len())) {
            (Stage::Rule(_), _) | (_, None) => self.groups.concat(),
            (_, Some(group)) => self.groups[group].clone(),
        };
        if self.follows_rules && stage == Stage::Phones {
            for member in &mut members {
                member.timeout = ring_seconds(turn, member).unwrap_or(member.timeout);
            }
        }
        members
    }

    /// Calls the number to which a phone has forwarded the call by itself, when all others have had
    /// their time. Or tries the next gateway, if the last one did not take a forwarded call.
    fn send_on(&self, turn: &Turn<'_>, last: usize, was_sent_on: bool) -> Option<Move> {
        let before = if was_sent_on { Trail::of(turn)? } else { Trail::default() };
        let members = &self.members(turn, last);
        let (outcome, stage) = (turn.outcome, Stage::of(last));
        let trail = match &outcome.forwarded {
            Some((device, number)) => before.forwarded(turn, device, number)?,
            None => {
                let has_ended = match &before.ringing(turn, members, stage).legs[..] {
                    [leg] => is_settled(outcome, &leg.codes),
                    // The cause is that of one leg only, and it may have been a phone's.
                    _ => !is_refused_by_carrier(outcome),
                };
                (!has_ended).then(|| Trail { gateway: before.gateway + 1, ..before })?
            }
        };
        let ringing = trail.ringing(turn, members, stage);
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
