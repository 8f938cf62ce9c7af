//! What became of a call, for the office and for each person. Lists, exports and reports only show
//! what is decided here.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::call::{Call, Owners, Segment, user_of};
use crate::records::{EventKind, LegKind, Record};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// Two people talked, or somebody took an application's call.
    Answered,
    /// A menu, a feature code, a conference, a fax or a voice agent took it.
    SelfService,
    Voicemail,
    /// The caller left a queue to be called back, and has not been reached yet.
    Callback,
    /// The account has chosen to reject this caller.
    Blocked,
    /// The caller hung up while waiting.
    Abandoned,
    /// It was refused, or rang out.
    Failed,
}

/// What a call was for one person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum UserOutcome {
    Placed,
    Answered,
    /// They took it at the outside number to which they forward.
    Forwarded,
    AnsweredElsewhere,
    Missed,
    /// It was offered to them, and then the caller asked for a callback.
    Callback,
}

/// How a list labels and counts a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Tally {
    Answered,
    /// It was offered to the list's user, and somebody else took it.
    AnsweredElsewhere,
    Missed,
    /// It reached nobody, but the list's reader was not the one to take it.
    NotAnswered,
    Callback,
    Blocked,
}

impl Call {
    pub fn outcome(&self) -> Outcome {
        let caller = self.first();
        let has_waited =
            self.legs[1..].iter().any(|leg| self.is_awaited(leg)) || self.has_waited_since(0);
        let has_left = self.recipient().is_some_and(|it| it.hung_up_by == "callee");
        if self.is_connected() || self.has_only_application() {
            Outcome::Answered
        } else if self.awaits_callback() {
            Outcome::Callback
        } else if self.has_event(EventKind::Voicemail) {
            Outcome::Voicemail
        } else if self.is_blocked() {
            Outcome::Blocked
        } else if self.is_served() || caller.answered_at_ms.is_some() && !has_waited {
            Outcome::SelfService
        } else if caller.hung_up_by == "caller" || has_left || caller.disposition == "canceled" {
            Outcome::Abandoned
        } else {
            Outcome::Failed
        }
    }

    /// Whether somebody called the account or one of its users, and reached nobody. Outbound calls
    /// are never missed, unless an application has sent them to the account's people.
    pub fn is_missed(&self) -> bool {
        let caller = self.first();
        let is_incoming = !caller.is_outbound()
            && match caller.kind() {
                LegKind::Pstn => true,
                LegKind::Other => caller.answered_at_ms.is_none(),
                _ => false,
            };
        let is_settled =
            self.is_connected() || self.is_served() || self.is_blocked() || self.awaits_callback();
        (is_incoming || self.has_waited_since(0)) && !is_settled
    }

    /// The outcome for each user who is involved.
    pub fn user_outcomes<'a>(&'a self, owners: &'a Owners) -> BTreeMap<&'a str, UserOutcome> {
        let missed_by = self.missed_by(owners);
        let outcome_for = |user: &str| {
            let mut own = self.legs.iter().filter(|leg| user_of(leg, owners) == Some(user));
            if missed_by.contains(user) {
                UserOutcome::Missed
            } else if self.calling_user(owners) == Some(user) {
                UserOutcome::Placed
            } else if own.any(|leg| self.has_talked(leg) || self.talks_on(leg)) {
                UserOutcome::Answered
            } else if self.is_forwarded_by(user) {
                UserOutcome::Forwarded
            } else if self.awaits_callback() {
                UserOutcome::Callback
            } else {
                UserOutcome::AnsweredElsewhere
            }
        };
        self.users(owners).map(|user| (user, outcome_for(user))).collect()
    }

    /// The users to whom it was offered after its last conversation began, such as the target of an
    /// unanswered transfer.
    pub fn missed_by<'a>(&'a self, owners: &'a Owners) -> BTreeSet<&'a str> {
        // Nobody misses their own call, unless it was returning to them.
        let (since_ms, caller) = match self.conversations().last() {
            _ if self.awaits_callback() => return BTreeSet::new(),
            Some(last) if self.missing.is_empty() => (last.started_at_ms + 1, None),
            None if self.is_missed() => (0, self.calling_user(owners)),
            _ => return BTreeSet::new(),
        };
        let later = self.offers(owners).filter(|(at_ms, _)| *at_ms >= since_ms);
        later.filter_map(|(_, user)| user).filter(|user| Some(*user) != caller).collect()
    }

    /// How it counts in the office's list, or in that of one user.
    pub fn tally(&self, user: Option<&str>, owners: &Owners) -> Tally {
        let own = user.map(|user| self.user_outcomes(owners).remove(user));
        let is_missed = own.map_or_else(|| self.is_missed(), |it| it == Some(UserOutcome::Missed));
        let is_elsewhere = own.flatten() == Some(UserOutcome::AnsweredElsewhere);
        match self.outcome() {
            _ if is_missed => Tally::Missed,
            Outcome::Callback => Tally::Callback,
            Outcome::Blocked => Tally::Blocked,
            Outcome::Abandoned | Outcome::Failed => Tally::NotAnswered,
            _ if self.is_missed() => Tally::NotAnswered,
            _ if is_elsewhere => Tally::AnsweredElsewhere,
            _ => Tally::Answered,
        }
    }

    fn calling_user<'a>(&'a self, owners: &'a Owners) -> Option<&'a str> {
        user_of(self.parties()[0], owners)
    }

    /// Whether a blacklist or a callflow has rejected an outside caller before anybody was tried.
    fn is_blocked(&self) -> bool {
        let [caller] = &self.legs[..] else { return false };
        caller.kind() == LegKind::Pstn
            && !caller.is_outbound()
            && caller.answered_at_ms.is_none()
            && caller.hangup_cause == "CALL_REJECTED"
            && caller.hung_up_by != "caller"
            && !self.has_waited_since(0)
    }

    /// Whether the caller has asked a queue for a callback, and that is still to come.
    fn awaits_callback(&self) -> bool {
        let requests = self.legs.iter().flat_map(|leg| leg.events_of(EventKind::CallbackRequested));
        let Some(asked_ms) = requests.map(|request| request.at_ms).max() else { return false };
        // Releases that kept no names did not record a callback that was given up either.
        self.dialed_name().is_some()
            && !self.has_event(EventKind::CalledBack)
            && !self.has_event(EventKind::CallbackFailed)
            && self.conversations().all(|segment| segment.started_at_ms < asked_ms)
    }

    /// Whether somebody talked at the outside number to which a user forwards.
    fn is_forwarded_by(&self, user: &str) -> bool {
        self.legs.iter().any(|leg| is_forward_of(leg, user) && self.has_talked(leg))
    }

    /// Whether an application's call was answered, and not passed on to anybody who could miss it.
    fn has_only_application(&self) -> bool {
        self.application().is_some_and(|it| it.answered_at_ms.is_some())
            && !self.has_waited_since(0)
    }

    /// Whether this leg's party talked to somebody, to a voice agent, or to an application.
    pub fn has_talked(&self, leg: &Record) -> bool {
        let recipient = self.application().and(self.recipient());
        self.segments_of(leg).next().is_some() || recipient.is_some_and(|it| it.uuid == leg.uuid)
    }

    /// How long people talked. A consultation does not count twice: the caller holds meanwhile.
    /// An application's call counts from its answer, unless the office has missed it.
    pub fn talk_ms(&self) -> u64 {
        self.talk_ms_with(|_| true)
    }

    /// The share of that in which a user took part, at their phones or where they forward to.
    pub fn talk_ms_of_user(&self, user: &str, owners: &Owners) -> u64 {
        self.talk_ms_with(|leg| user_of(leg, owners) == Some(user) || is_forward_of(leg, user))
    }

    fn talk_ms_with(&self, counts: impl Fn(&Record) -> bool) -> u64 {
        let recipient = self.application().and(self.recipient());
        let recipient = recipient.filter(|it| counts(it) && !self.is_missed());
        let (mut total_ms, mut until_ms) = recipient.map_or((0, 0), |it| {
            (it.ended_at_ms.saturating_sub(it.answered_at_ms.unwrap_or_default()), it.ended_at_ms)
        });
        let has_party = |it: &&Segment| it.legs.iter().any(|leg| counts(&self.legs[*leg]));
        for segment in self.conversations().filter(has_party) {
            total_ms += segment.ended_at_ms.saturating_sub(segment.started_at_ms.max(until_ms));
            until_ms = until_ms.max(segment.ended_at_ms);
        }
        total_ms
    }
}

/// Whether a leg goes to the outside number to which a user forwards.
fn is_forward_of(leg: &Record, user: &str) -> bool {
    leg.is_outbound() && leg.kind() == LegKind::Pstn && leg.forwarder() == Some(user)
}
