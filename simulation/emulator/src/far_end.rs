//! The other end of a leg: what the person or the machine there does, and when.

use std::collections::VecDeque;
use std::time::Duration;

use crate::cause::Cause;
use crate::channel::{CallState, Uuid};
use crate::config::Answer;
use crate::custom::Contents;
use crate::ledger::HungUpBy;
use crate::sip;
use crate::switch::{Switch, Timer};
use crate::time::Time;

/// Steps in the script of one far end: more than any caller does in a call.
pub const FAR_END_STEPS_MAX: usize = 1_024;

/// One thing that the far end of a leg does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Act {
    /// A dialled phone or carrier has the call, and says no more for now (100).
    Tries,
    /// A dialled phone rings (180).
    Rings,
    /// A dialled phone sends sound before it is answered (183).
    SendsEarlyMedia,
    /// A dialled phone is answered.
    Answers,
    /// A dialled phone refuses.
    Refuses(Cause),
    /// A dialled phone or carrier refuses with this SIP status, and perhaps with a `Reason`, which
    /// counts more.
    Rejects(u16, Option<Cause>),
    /// A dialled phone forwards to this address, such as `sip:103@office.example` (302).
    Redirects(String),
    /// Does nothing until the leg is answered, by whichever side.
    WaitsForAnswer,
    /// A caller's phone confirms the answer (ACK). Without this step it does so at once.
    Acknowledges,
    /// Presses keys, which come as RTP events (RFC 4733).
    Presses(String),
    /// Presses keys, which come as SIP INFO: reported, and heard by no application.
    PressesByInfo(String),
    /// Puts the call on hold.
    Holds,
    /// Takes the call off hold.
    Resumes,
    /// Transfers the other party to this number (a blind REFER).
    Transfers(String),
    /// Connects the other party to another of this phone's calls, given by the uuid of that leg (a
    /// REFER with `Replaces`).
    Connects(String),
    /// Loses power: it says nothing any more, not even that it is gone.
    Vanishes,
    /// Hangs up.
    HangsUp,
}

/// An [`Act`] and when it is done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// The time since the step before; of the first one, since the leg came to be.
    pub after: Duration,
    /// What is done then.
    pub act: Act,
}

impl Step {
    /// A step of these two.
    pub fn new(after: Duration, act: Act) -> Self {
        Self { after, act }
    }
}

/// What a leg's far end has still to do.
#[derive(Debug, Default)]
pub(crate) struct Script {
    steps: VecDeque<Step>,
    due: Option<Time>,
}

impl Script {
    /// The script of a call, cut off at the limit.
    pub(crate) fn new(steps: impl IntoIterator<Item = Step>) -> Self {
        Self { steps: steps.into_iter().take(FAR_END_STEPS_MAX).collect(), due: None }
    }

    /// Whether its next step is to be done now.
    pub(crate) fn is_due(&self, now: Time) -> bool {
        self.due.is_some_and(|due| due <= now)
    }

    /// Whether its script has a step that sends the ACK; otherwise the ACK is sent at once.
    pub(crate) fn acknowledges(&self) -> bool {
        self.steps.iter().any(|step| step.act == Act::Acknowledges)
    }

    fn waits_for_answer(&self) -> bool {
        self.due.is_none() && self.steps.front().is_some_and(|step| step.act == Act::WaitsForAnswer)
    }
}

/// What a dialled destination does that behaves like this.
pub(crate) fn steps_of(answer: Answer) -> Vec<Step> {
    match answer {
        Answer::Answers { ring_after, answer_after } => vec![
            Step::new(ring_after, Act::Rings),
            Step::new(answer_after.saturating_sub(ring_after), Act::Answers),
        ],
        Answer::AnswersWithoutRinging { after } => vec![Step::new(after, Act::Answers)],
        Answer::Rings { ring_after } => vec![Step::new(ring_after, Act::Rings)],
        Answer::EarlyMedia { media_after, answer_after } => {
            let answers = answer_after
                .map(|after| Step::new(after.saturating_sub(media_after), Act::Answers));
            [Step::new(media_after, Act::SendsEarlyMedia)].into_iter().chain(answers).collect()
        }
        Answer::Refuses { after, cause } => vec![Step::new(after, Act::Refuses(cause))],
    }
}

/// What becomes of a call to somebody who never replies: SIP gives up after a while.
pub(crate) fn unanswered(gives_up_after: Duration) -> Vec<Step> {
    vec![Step::new(gives_up_after, Act::Rejects(408, None))]
}

impl Switch {
    /// Gives a leg's far end its script, which begins now.
    pub(crate) fn set_script(&mut self, uuid: &Uuid, script: Script) {
        self.modify(uuid, |channel| channel.script = script);
        self.arm_script(uuid);
    }

    fn arm_script(&mut self, uuid: &Uuid) {
        let now = self.now;
        let Some(channel) = self.channels.get_mut(uuid) else { return };
        let Some(step) = channel.script.steps.front() else { return };
        if step.act == Act::WaitsForAnswer && !channel.is_answered() {
            return;
        }
        let at = now + step.after;
        channel.script.due = Some(at);
        self.arm(at, Timer::FarEnd(uuid.clone()));
    }

    /// The leg was answered: a far end that waited for it goes on.
    pub(crate) fn script_heard_answer(&mut self, uuid: &Uuid) {
        if self.channels.get(uuid).is_some_and(|channel| channel.script.waits_for_answer()) {
            self.arm_script(uuid);
        }
    }

    /// The moment of a far end's next step has come.
    pub(crate) fn far_end_acts(&mut self, uuid: &Uuid) {
        let now = self.now;
        let Some(channel) = self.channels.get_mut(uuid) else { return };
        if channel.hangup.is_some() || !channel.script.is_due(now) {
            return;
        }
        channel.script.due = None;
        let Some(step) = channel.script.steps.pop_front() else { return };
        self.act(uuid, step.act);
        self.arm_script(uuid);
    }

    pub(crate) fn act(&mut self, uuid: &Uuid, act: Act) {
        match act {
            Act::Rings => self.leg_rings(uuid),
            Act::SendsEarlyMedia => self.leg_sends_media(uuid),
            Act::Answers => self.leg_answers(uuid),
            Act::Refuses(cause) => self.hang_up(uuid, cause, HungUpBy::Remote),
            Act::Rejects(status, reason) => {
                let cause = reason.unwrap_or(Cause::of_status(status));
                self.modify(uuid, |channel| channel.refusal = Some((status, cause.sip().1)));
                self.hang_up(uuid, cause, HungUpBy::Remote);
            }
            Act::Redirects(address) => self.leg_redirects(uuid, &address),
            Act::WaitsForAnswer | Act::Tries => {}
            Act::Acknowledges => self.modify_sip(uuid, sip::acknowledged),
            Act::Presses(digits) => {
                self.receive_digits(uuid, &digits, "RTP");
            }
            Act::PressesByInfo(digits) => self.receive_info_digits(uuid, &digits),
            Act::Holds => self.far_end_holds(uuid, true),
            Act::Resumes => self.far_end_holds(uuid, false),
            Act::Transfers(number) => self.far_end_transfers(uuid, &number),
            Act::Connects(other) => self.far_end_connects(uuid, &Uuid::from(other)),
            Act::Vanishes => self.far_end_vanishes(uuid),
            Act::HangsUp => self.far_end_hangs_up(uuid),
        }
    }

    /// BYE, or CANCEL of a call that was not answered.
    pub(crate) fn far_end_hangs_up(&mut self, uuid: &Uuid) {
        let Some(channel) = self.channels.get(uuid) else { return };
        let over = channel.is_answered() || channel.outbound;
        let cause = if over { "NORMAL_CLEARING" } else { "ORIGINATOR_CANCEL" };
        self.hang_up(uuid, Cause::named(cause), HungUpBy::Remote);
    }

    /// A re-INVITE that holds or resumes (transcript b_formats_call_life/hold_unhold_plain).
    pub(crate) fn far_end_holds(&mut self, uuid: &Uuid, holds: bool) {
        let Some(channel) = self.channels.get_mut(uuid) else { return };
        if !channel.is_answered() || channel.hangup.is_some() || holds == channel.is_held() {
            return;
        }
        let flow = if holds { ("sendonly", "recvonly") } else { ("sendrecv", "sendrecv") };
        sip::reinvited(&mut channel.variables, flow);
        self.mark_hold(uuid, holds, true);
        self.modify_sip(uuid, sip::reinvite_acknowledged);
        let origin = ("sofia.c", "sofia_handle_sip_i_state", "8501");
        let before = [("Unique-ID", &**uuid)];
        self.fire_custom(
            "sofia::reinvite",
            origin,
            Contents { before: &before, ..Contents::default() },
        );
        if !holds {
            self.set_call_state(uuid, CallState::Active);
        }
    }
}
