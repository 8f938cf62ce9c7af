//! One call, as its caller experienced it.

use std::time::Duration;

use fipple_callflow::number::{ALWAYS_EMERGENCY, OUTSIDE_LINE_EMERGENCY};
use fipple_emulator::ledger::HungUpBy;
use fipple_emulator::{RequestId, Time, Uuid};

/// An emergency caller who hangs up sooner has not given the call a chance: a switch takes 2 s to
/// give up on a node that it asks about the phone, and a gateway a moment to answer.
const EMERGENCY_PATIENCE: Duration = Duration::from_secs(5);

/// The causes with which a call ends although nothing has failed.
const ORDINARY_CAUSES: [&str; 7] = [
    "NORMAL_CLEARING",
    "NO_ANSWER",
    "NO_USER_RESPONSE",
    "ORIGINATOR_CANCEL",
    "PICKED_OFF",
    "ATTENDED_TRANSFER",
    "BLIND_TRANSFER",
];

/// How a call went for its caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallOutcome {
    /// A person, an IVR or a mailbox answered.
    Connected,
    /// The caller heard a busy or reorder tone, from the switch or from their own phone.
    Busy,
    /// The call was answered, and then cut off.
    Dropped,
    /// Nobody answered before the caller or the run gave up.
    Unanswered,
}

/// A call that somebody tried to make.
#[derive(Debug, Clone)]
pub struct Attempt {
    /// The switch that was called, from 0.
    pub switch: usize,
    /// The phone's SIP user, or the caller ID of a call from outside.
    pub caller: String,
    /// The number that was dialed.
    pub number: String,
    /// Whether that is an emergency number. For a call that never reached the dialplan, only the
    /// numbers of all countries are recognized.
    pub is_emergency: bool,
    /// The INVITE of a phone.
    pub request: Option<RequestId>,
    /// The caller's leg, if the switch took the call.
    pub uuid: Option<Uuid>,
    /// When the number was dialed.
    pub began: Time,
    /// When the call was answered, other than for a busy tone.
    pub answered: Option<Time>,
    /// When the call ended, or else the run.
    pub ended: Time,
    /// How it went.
    pub outcome: CallOutcome,
    /// The hangup cause, or why the switch did not take the call. Empty if the run ended first.
    pub cause: String,
    /// The longest dead air. Silence that a flow plays, or in which it waits for digits, is none.
    pub longest_silence: Duration,
}

impl Attempt {
    pub(super) fn new(switch: usize, began: Time, caller: &str, number: &str) -> Self {
        Self {
            switch,
            caller: caller.to_owned(),
            number: number.to_owned(),
            is_emergency: false,
            request: None,
            uuid: None,
            began,
            answered: None,
            ended: began,
            outcome: CallOutcome::Unanswered,
            cause: String::new(),
            longest_silence: Duration::ZERO,
        }
    }

    pub(super) fn of_phone(switch: usize, began: Time, user: &str, number: &str) -> Self {
        let is_emergency =
            ALWAYS_EMERGENCY.contains(&number) || OUTSIDE_LINE_EMERGENCY.contains(&number);
        Self { is_emergency, ..Self::new(switch, began, user, number) }
    }

    /// The attempt, if the switch has not taken the call.
    pub(super) fn refused(self, ended: Time, cause: String) -> Self {
        Self { ended, outcome: CallOutcome::Busy, cause, ..self }
    }

    pub(super) fn answer(&mut self, now: Time) {
        if self.outcome == CallOutcome::Unanswered {
            self.answered = Some(now);
            self.outcome = CallOutcome::Connected;
        }
    }

    pub(super) fn hear_busy_tone(&mut self, now: Time) {
        // The fallback answers only to play it.
        self.answered = self.answered.filter(|answered| *answered < now);
        self.outcome = CallOutcome::Busy;
    }

    pub(super) fn hang_up(&mut self, now: Time, cause: &str, by: HungUpBy) {
        self.ended = now;
        cause.clone_into(&mut self.cause);
        let has_failed = by != HungUpBy::Remote && !ORDINARY_CAUSES.contains(&cause);
        self.outcome = match self.outcome {
            CallOutcome::Unanswered if has_failed => CallOutcome::Busy,
            CallOutcome::Connected if has_failed => CallOutcome::Dropped,
            outcome => outcome,
        };
    }

    /// Whether this is an emergency call that did not get through. One whose routes fail has
    /// ringback for minutes, so the caller may be the one who ends it.
    pub fn is_refused_emergency(&self) -> bool {
        let has_waited = self.ended >= self.began + EMERGENCY_PATIENCE;
        self.is_emergency
            && self.answered.is_none()
            && (self.outcome == CallOutcome::Busy || has_waited)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn second(number: u64) -> Time {
        Time(number * 1_000_000)
    }

    #[test]
    fn the_outcome_is_what_the_caller_noticed() {
        for (is_answered, cause, by, outcome) in [
            (true, "NORMAL_CLEARING", HungUpBy::Switch, CallOutcome::Connected),
            (true, "CRASH", HungUpBy::Switch, CallOutcome::Dropped),
            (false, "USER_BUSY", HungUpBy::Controller(None), CallOutcome::Busy),
            (false, "NO_ANSWER", HungUpBy::Switch, CallOutcome::Unanswered),
            (false, "ORIGINATOR_CANCEL", HungUpBy::Remote, CallOutcome::Unanswered),
        ] {
            let mut attempt = Attempt::new(0, second(0), "201", "401");
            if is_answered {
                attempt.answer(second(1));
            }
            attempt.hang_up(second(2), cause, by);
            assert_eq!(attempt.outcome, outcome, "{cause}");
        }
    }

    #[test]
    fn an_answer_for_a_busy_tone_connects_nobody() {
        let mut attempt = Attempt::of_phone(0, second(0), "201", "911");
        attempt.answer(second(1));
        attempt.hear_busy_tone(second(1));
        attempt.hang_up(second(2), "NORMAL_CLEARING", HungUpBy::Remote);
        assert_eq!(attempt.outcome, CallOutcome::Busy);
        assert!(attempt.is_refused_emergency());
    }

    #[test]
    fn an_emergency_call_that_only_rings_has_failed() {
        for (seconds, is_refused) in [(1, false), (20, true)] {
            let mut attempt = Attempt::of_phone(0, second(0), "201", "112");
            attempt.hang_up(second(seconds), "ORIGINATOR_CANCEL", HungUpBy::Remote);
            assert_eq!(attempt.is_refused_emergency(), is_refused);
        }
    }
}
