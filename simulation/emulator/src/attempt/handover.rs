//! A phone dials, and transfers its held party to the phone that is still ringing. The attempt
//! continues without the phone that started it, and the held party gets its outcome.

use super::AttemptId;
use crate::attempt::Failure;
use crate::cause::Cause;
use crate::channel::{Doing, Next, State, Uuid};
use crate::ledger::HungUpBy;
use crate::switch::Switch;

impl Switch {
    /// The attempt for which a channel waits; none if it does not dial.
    pub(crate) fn attempt_of(&self, uuid: &str) -> Option<AttemptId> {
        let frames = self.channels.get(uuid)?.stack.iter().rev();
        frames.into_iter().find_map(|frame| match frame.doing {
            Doing::Dialling { attempt, .. } => Some(attempt),
            _ => None,
        })
    }

    /// From now on the attempt of `originator` is for `held`, whatever becomes of the originator.
    pub(crate) fn dial_for(&mut self, originator: &Uuid, id: AttemptId, held: &Uuid) {
        if let Some(attempt) = self.attempts.running.get_mut(&id) {
            attempt.held = Some(held.clone());
            self.set_outlives(originator, true);
        }
    }

    fn set_outlives(&mut self, originator: &str, outlives: bool) {
        self.modify(originator, |channel| {
            for frame in &mut channel.stack {
                if let Doing::Dialling { outlives_caller, .. } = &mut frame.doing {
                    *outlives_caller = outlives;
                }
            }
        });
    }

    /// A leg has answered: it talks to the one that is held.
    pub(super) fn connect_held(
        &mut self,
        held: &Uuid,
        leg: &Uuid,
        (originator, id): (&Uuid, AttemptId),
        causes: &str,
    ) {
        let is_there = self.channels.get(held).is_some_and(|channel| channel.hangup.is_none());
        if is_there {
            self.set_variable(held, "hangup_after_bridge", "true");
            self.bridge_channels(held, leg);
        } else {
            self.hang_up(leg, Cause::named("ORIGINATOR_CANCEL"), HungUpBy::Switch);
        }
        let failure = Failure::of(Cause::named("ATTENDED_TRANSFER"));
        self.dialling_failed(originator, id, failure, causes);
    }

    /// Nobody has answered: the one that is held goes on where the originator was, with the
    /// originator's variables and the rest of its dialplan.
    pub(super) fn take_callers_place(&mut self, held: &Uuid, originator: &Uuid) {
        let Some(from) = self.channels.get(originator) else { return };
        let list = "attended_transfer_no_copy";
        let kept = from.variables.get(list).or(self.config.xml_dialplan.global(list));
        let kept: Vec<&str> = kept.unwrap_or_default().split(',').map(str::trim).collect();
        let copied = from.variables.iter();
        let copied =
            copied.filter(|(name, _)| !kept.iter().any(|own| own.eq_ignore_ascii_case(name)));
        let copied: Vec<_> =
            copied.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let (actions, destination) = (from.actions.clone(), from.destination().to_owned());
        for (name, value) in copied {
            self.set_variable(held, &name, value);
        }
        self.modify(held, |channel| {
            channel.actions = actions;
            channel.next = Some(Next::Restart);
            channel.next_state = State::Reset;
            if let Some(profile) = &mut channel.profile {
                profile.destination_number = destination;
            }
        });
        self.make_runnable(held);
    }

    /// Somebody who waited for the outcome of another channel's attempt has hung up: that attempt
    /// ends too.
    pub(crate) fn release_attempt(&mut self, uuid: &Uuid) {
        let channel = self.channels.get(uuid);
        let waits_for = channel.and_then(|channel| channel.variables.get("att_xfer_kill_uuid"));
        let Some(originator) = waits_for.map(Uuid::from) else { return };
        let attempt = self.attempt_of(&originator);
        let attempt = attempt.and_then(|id| self.attempts.running.get(&id));
        if attempt.is_some_and(|attempt| attempt.held.as_ref() == Some(uuid)) {
            self.set_outlives(&originator, false);
            self.hang_up(&originator, Cause::NORMAL_CLEARING, HungUpBy::Switch);
            self.make_runnable(&originator);
        }
    }
}
