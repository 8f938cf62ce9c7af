//! Step reports from fenced channels, and the rules for restarting a call's flow.

use fipple_protocol::call::{Flow, Place, parse_step_application, parse_step_uuid};
use fipple_protocol::esl::{Event, names};
use fipple_protocol::peer::{CallEventKind, StepResult};

use super::channel::{Channel, Claim, fenced_by};
use super::table::{Change, Table, begin_application};
use crate::switch::Fence;
use crate::switch::fence::InEpoch;

/// The subclass of the events in which a channel reports the result of a step.
pub(super) const STEP_EVENT: &str = "fipple::step";

/// The subclass of those in which it names the application of a step that begins.
pub(super) const BEGUN_EVENT: &str = "fipple::begun";

impl Table {
    /// Takes a report of the scripts.
    pub(super) fn on_report(&mut self, uuid: &str, event: Event<'_>) -> Change {
        match event.get(names::EVENT_SUBCLASS).filter(|_| self.fence().checks_steps()) {
            Some(subclass) if subclass.is(BEGUN_EVENT) => self.on_begun(uuid, event),
            Some(subclass) if subclass.is(STEP_EVENT) => self.on_step(uuid, event),
            _ => Change::default(),
        }
    }

    fn on_begun(&mut self, uuid: &str, event: Event<'_>) -> Change {
        let Some(channel) = self.channels.get_mut(uuid) else { return Change::default() };
        channel.hear(&event);
        let kind = begin_application(channel, event);
        self.notify_owner(uuid, kind)
    }

    /// Takes the channel's report on a step. The end of the script proves nothing: it also ends
    /// after refusing the step.
    fn on_step(&mut self, uuid: &str, event: Event<'_>) -> Change {
        let number = |name: &str| event.get(name).and_then(|value| value.parse::<u64>());
        let result = event.get("Result").and_then(|word| StepResult::from_word(&word.text()));
        let Some(channel) = self.channels.get_mut(uuid) else { return Change::default() };
        let step = number("Step").and_then(|step| u32::try_from(step).ok());
        if let Some(step) = step.filter(|_| result.is_some_and(StepResult::ends_application)) {
            channel.end_step(step);
        }
        let Some(claim) = &mut channel.claim else { return Change::default() };
        let is_outdated = number("Current-Epoch").is_some_and(|epoch| epoch > channel.info.epoch);
        if is_outdated {
            self.outdated.insert(uuid.to_owned());
        }
        let said_at_us = number(names::EVENT_DATE_TIMESTAMP);
        let is_old = said_at_us.is_some_and(|at_us| at_us < claim.since_us);
        if result == Some(StepResult::Interrupted) && !is_old {
            // As in the channel itself: a phone or the dialplan has sent the call elsewhere.
            channel.info.flow = Some(Flow::PARK.to_owned());
        }
        // A command's step has a key instead of a number, and is ignored here.
        let (Some(step), Some(epoch), Some(result)) = (step, number("Epoch"), result) else {
            return Change { needs_work: is_outdated, ..Change::default() };
        };
        if is_old {
            return Change::default();
        }
        let done = number("Done").and_then(|done| u32::try_from(done).ok()).unwrap_or_default();
        channel.info.done = channel.info.done.max(done);
        let done = channel.info.done;
        // A refusal because the same step is already running does not end that step.
        let ended = |running: &(u32, u64)| {
            running.0 <= done || (*running == (step, epoch) && result != StepResult::Duplicate)
        };
        claim.running = claim.running.filter(|running| !ended(running));
        let place = event.get("Place").and_then(|place| Place::read(&place.text()));
        let place = place.map(Box::new);
        if place.is_some() {
            claim.place.clone_from(&place);
        }
        let change =
            self.notify_owner(uuid, CallEventKind::Step { step, epoch, result, done, place });
        Change { needs_work: is_outdated, ..change }
    }

    /// The channels that a command must name to the fence: each target, which stores the command's
    /// key, and the call that it belongs to.
    pub(super) fn in_epochs(&self, channels: &[&str]) -> Vec<InEpoch> {
        let mut all: Vec<InEpoch> = Vec::new();
        for uuid in channels {
            let Some(channel) = self.get(uuid) else { continue };
            let call = self.get(self.call_of(channel)).filter(|call| call.claim.is_some());
            let call = call.map(|call| InEpoch::new(&call.info.uuid, Some(call.info.epoch)));
            // A leg that does not name its call would be refused under that call's epoch.
            let own = self.epoch_in(uuid).and_then(|call| call.epoch);
            for one in [InEpoch::new(uuid, own)].into_iter().chain(call) {
                if all.iter().all(|named| named.channel != one.channel) {
                    all.push(one);
                }
            }
        }
        all
    }

    /// The epoch that a channel checks against: its own, or that of the call that it names. None if
    /// it names a call that it does not belong to.
    pub(super) fn epoch_in(&self, uuid: &str) -> Option<InEpoch> {
        let channel = self.get(uuid)?;
        let call = self.get(self.call_of(channel)).filter(|call| call.claim.is_some())?;
        let says_so =
            channel.claim.is_some() || channel.fenced_by.as_ref() == Some(&call.info.uuid);
        says_so.then(|| InEpoch::new(&call.info.uuid, Some(call.info.epoch)))
    }

    /// Requeues the calls that could not be read.
    pub(super) fn find_outdated(&mut self) {
        self.outdated.append(&mut self.unread);
    }

    /// The next call that has to be read again.
    pub(super) fn take_outdated(&mut self) -> Option<String> {
        self.outdated.pop_first()
    }
}

impl Channel {
    /// Whether a channel that has just parked starts a new flow. False if it has only returned to
    /// where it was.
    pub(super) fn parked_anew(&mut self, event: &Event<'_>, fence: Fence) -> bool {
        let before = self.claim.take();
        let known = (self.info.epoch, self.info.done, self.info.flow.clone());
        self.read_claim(event);
        self.fenced_by = fenced_by(&self.info.uuid, event);
        let Some(claim) = &mut self.claim else {
            // An event may omit variables; a claim lasts until the channel ends.
            self.claim = before;
            return false;
        };
        let Some(before) = before else {
            claim.settle_for(fence, false);
            return true;
        };
        let (epoch, done, flow) = known;
        // A flow that a command has ended stays ended until the channel asks for one again.
        let is_over = flow.as_deref() == Some(Flow::PARK) && !before.was_transferred;
        let known_flow = if is_over { &flow } else { &before.asked_flow };
        let other_flow =
            claim.asked_flow != *known_flow && claim.asked_flow.as_deref() != Some(Flow::PARK);
        // The extension has set a new timer, which sends the call away unless the epoch is raised.
        let timed_anew = claim.timer.is_some() && claim.timer != before.timer;
        if self.info.done >= done && !other_flow && !claim.needs_new_epoch && !timed_anew {
            (self.info.epoch, self.info.done, self.info.flow) = (epoch, done, flow);
            self.claim = Some(before);
            return false;
        }
        // It was sent away, and has come back into an extension that hands it over once more.
        self.info.epoch = self.info.epoch.max(epoch);
        claim.owner = claim.owner.or(before.owner);
        claim.control = before.control.unaccepted();
        // The channel's variable outlasts the recovery. If an owner has accepted the call since,
        // what it knows belongs to the previous flow.
        let is_just_recovered = claim.needs_new_epoch;
        claim.saved_epoch = claim.saved_epoch.filter(|_| is_just_recovered).or(before.saved_epoch);
        claim.running = None;
        claim.needs_new_epoch = true;
        true
    }
}

impl Claim {
    /// Completes a claim that was just read. A fenced call needs a new epoch, so that the switch
    /// refuses what was sent before this node attached. Other channels mark no running step.
    pub(super) fn settle_for(&mut self, fence: Fence, raised: bool) {
        if fence.checks_steps() {
            self.needs_new_epoch |= self.owner.is_some() && !raised;
        } else {
            self.running = None;
        }
    }
}

/// Whether an execution only wraps a step or command for a fenced channel: the script, or the
/// snippet's extension and its helper applications.
pub(super) fn is_wrapper(fence: Fence, channel: &str, event: Event<'_>) -> bool {
    let Some(application) = event.get(names::APPLICATION) else { return false };
    let carries = match fence {
        Fence::None => false,
        Fence::Snippet => application.is("execute_extension") || application.is("event"),
        Fence::Strict => application.is("lua"),
    };
    let Some(uuid) = event.get(names::APPLICATION_UUID).filter(|_| carries) else { return false };
    let uuid = uuid.text();
    match fence {
        // If a flow's own step uses one of these applications, it carries the step's ID.
        Fence::Snippet => parse_step_application(channel, &uuid).is_none(),
        _ => parse_step_uuid(channel, &uuid).is_some() || uuid.starts_with("command-"),
    }
}
