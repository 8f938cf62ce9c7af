//! Decides how each step reaches its channel, and finds those that never arrive.
//!
//! A script that runs on the channel may have the step already, or wait for it (`switch/run.rs`).
//! It may also exit at any moment, and the switch then silently drops the step. So the node keeps
//! each step that it leaves to a running script, and sends it again if the script ends before the
//! step is done. The step's number keeps it from running twice.

use fipple_protocol::NodeId;
use fipple_protocol::call::Flow;

use super::channel::Claim;
use super::table::{Change, Table};
use crate::switch::run::Steps;

/// The attached node's record of the steps that it has forwarded for one call.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Runs {
    /// The latest run of the script, until it ends.
    present: Option<Run>,
    /// The step that the owner waits for, if it was left to that run.
    left_to_script: Option<Box<Steps>>,
    /// The number and epoch of the last step that the owner asked for.
    asked: Option<(u32, u64)>,
}

/// A run of the script that can take more than one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub(super) epoch: u64,
    first: u32,
    last: u32,
    /// The secret that it expects with further steps; none if it takes no more.
    pub(super) secret: Option<u64>,
    /// It has been asked to exit.
    is_cut: bool,
}

/// How a step reaches the switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delivery {
    /// Nothing is sent: it has travelled with an earlier step, or follows when the script has left.
    NotNow,
    /// As an event, to the script that waits with this secret.
    Event(u64),
    /// In a new run, which waits for more steps if it has a secret.
    Run(Option<u64>),
    /// In a run of its own, which every version of the script understands.
    Alone,
}

impl Table {
    /// Chooses how a step is sent. `secret` is for a new run.
    pub(super) fn deliver(&mut self, call: &str, steps: &Steps, secret: u64) -> Delivery {
        let Some(channel) = self.channels.get_mut(call) else { return Delivery::Alone };
        let has_command = channel.has_queued_command();
        let Some(Claim { runs, .. }) = &mut channel.claim else { return Delivery::Alone };
        runs.left_to_script = None;
        let asked = Some((steps.step, steps.epoch));
        if std::mem::replace(&mut runs.asked, asked) == asked {
            // The first attempt had no effect. Perhaps older scripts have been installed.
            return Delivery::Alone;
        }
        if let Some(run) = runs.present.as_mut().filter(|run| run.epoch == steps.epoch) {
            // Commands in the channel's queue go first.
            let may_wait = !run.is_cut && channel.unstarted.is_empty();
            let delivery = match run.secret {
                _ if steps.step <= run.last => Some(Delivery::NotNow),
                Some(secret) if may_wait && steps.extras.is_some() => Some(Delivery::Event(secret)),
                // A new run would take its place before it is cut, and it would wait in vain.
                Some(_) if !run.is_cut && has_command => Some(Delivery::NotNow),
                _ => None,
            };
            if let Some(delivery) = delivery {
                if delivery != Delivery::NotNow {
                    run.last = steps.last();
                }
                runs.left_to_script = Some(Box::new(steps.clone()));
                return delivery;
            }
        }
        let secret = steps.extras.is_some().then_some(secret);
        if secret.is_none() && steps.following.is_empty() {
            return Delivery::Alone;
        }
        let (epoch, first, last) = (steps.epoch, steps.step, steps.last());
        runs.present = Some(Run { epoch, first, last, secret, is_cut: false });
        Delivery::Run(secret)
    }

    /// Notes the start of a step that goes to a waiting script. That saves the switch a report.
    pub(super) fn assume_begun(&mut self, call: &str, steps: &Steps) -> Change {
        let Some(channel) = self.channels.get_mut(call) else { return Change::default() };
        let application_uuid = format!("{call}-{}", steps.step);
        let kind = channel.begin_application(steps.application.clone(), Some(application_uuid));
        self.notify_owner(call, kind)
    }

    /// Notes the end of the run that began with this step, or that it was never sent. True if a
    /// step has to be sent again.
    pub(super) fn end_run(&mut self, call: &str, step: u32, epoch: u64) -> bool {
        let run = self.runs(call).and_then(|runs| runs.present);
        run.is_some_and(|run| (run.first, run.epoch) == (step, epoch)) && self.forget_run(call)
    }

    /// Stops relying on the call's script. True if a step has to be sent again.
    pub(super) fn forget_run(&mut self, call: &str) -> bool {
        let Some(channel) = self.channels.get_mut(call) else { return false };
        let Some(Claim { runs, .. }) = &mut channel.claim else { return false };
        runs.present = None;
        runs.left_to_script.take_if(|steps| steps.step <= channel.info.done);
        let Some(lost) = runs.left_to_script.as_ref().map(|steps| steps.step) else { return false };
        channel.end_step(lost);
        self.undelivered.insert(call.to_owned());
        true
    }

    /// Whether the step after those that are done was left to a running script.
    pub(super) fn is_left_to_script(&mut self, call: &str, done: u32) -> bool {
        self.runs(call)
            .and_then(|runs| runs.left_to_script.as_ref())
            .is_some_and(|one| one.step > done)
    }

    /// The next step that has to be sent again, with its call and the call's owner.
    pub(super) fn take_undelivered(&mut self) -> Option<(String, NodeId, Box<Steps>)> {
        while let Some(call) = self.undelivered.pop_first() {
            if let Some(channel) = self.channels.get_mut(&call)
                && channel.info.flow.as_deref() != Some(Flow::PARK)
                && let Some(Claim { owner: Some(owner), runs, .. }) = &mut channel.claim
                && runs.present.is_none()
                && let Some(steps) = runs.left_to_script.take()
            {
                runs.asked = None;
                return Some((call, *owner, steps));
            }
        }
        None
    }

    /// The run that blocks a command in the channel's queue, and must be asked to exit.
    pub(super) fn take_blocking_run(&mut self, call: &str) -> Option<Run> {
        let channel = self.channels.get_mut(call)?;
        let is_waited_for = channel.has_queued_command();
        let run = channel.claim.as_mut()?.runs.present.as_mut()?;
        (is_waited_for && !std::mem::replace(&mut run.is_cut, true)).then_some(*run)
    }

    fn runs(&mut self, call: &str) -> Option<&mut Runs> {
        Some(&mut self.channels.get_mut(call)?.claim.as_mut()?.runs)
    }
}
