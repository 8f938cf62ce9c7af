//! The attached node's bookkeeping for the steps of a call.

use fipple_protocol::NodeId;
use fipple_protocol::call::{Flow, Place, step_uuid};
use fipple_protocol::peer::Refusal;

use super::table::Table;
use crate::switch::attachment::Progress;
use crate::switch::dump::bounded;

impl Table {
    /// Notes that the owner's next step goes to the switch; false if it has it already.
    ///
    /// # Errors
    /// If `from` does not own the call under this epoch, or another step runs.
    pub(super) fn begin_step(
        &mut self,
        call: &str,
        from: NodeId,
        epoch: u64,
        step: u32,
    ) -> Result<bool, Refusal> {
        let unknown = || Refusal::UnknownChannel { channel: call.to_owned() };
        let channel =
            self.channels.get_mut(call).filter(|channel| !channel.hung_up).ok_or_else(unknown)?;
        let claim = channel.claim.as_mut().ok_or(Refusal::NotOwner { owner: None })?;
        if claim.owner != Some(from) || channel.info.epoch != epoch {
            return Err(Refusal::NotOwner { owner: claim.owner });
        }
        if claim.is_being_moved {
            return Err(Refusal::Overloaded {
                detail: "a command is moving the call elsewhere".to_owned(),
            });
        }
        if channel.info.flow.as_deref() == Some(Flow::PARK) {
            let detail = "the call's flow has ended, because the call was transferred".to_owned();
            if claim.origin.is_none() {
                return Err(Refusal::InvalidArgument { detail });
            }
            // The owner of an account's call would send a hangup instead. It has missed the end of
            // the flow, so notify it again.
            claim.control = claim.control.unaccepted();
            self.unowned.insert(call.to_owned());
            return Err(Refusal::Overloaded { detail });
        }
        let done = channel.info.done;
        if self.fence.checks_steps() {
            channel.forget_unstarted();
            // The channel refuses duplicates itself, and a queued step need not be queued twice.
            if step <= done || channel.is_queued(&step_uuid(call, step, epoch)) {
                return Ok(false);
            }
            if let Some(claim) = &mut channel.claim {
                claim.running = Some((step, epoch));
            }
            return Ok(true);
        }
        let running = claim.running.map(|(running, _)| running);
        if step <= done || running == Some(step) {
            return Ok(false);
        }
        if let Some(running) = running {
            let detail = format!("step {step} cannot start: step {running} is still running");
            return Err(Refusal::InvalidArgument { detail });
        }
        // The owner knows that all earlier steps are done. If this node attached between a step's
        // end and its marker in the channel, it has seen neither.
        channel.info.done = step - 1;
        claim.running = Some((step, epoch));
        Ok(true)
    }

    /// Notes that a step did not reach the switch after all.
    pub(super) fn step_not_sent(&mut self, call: &str, step: u32) {
        if let Some(claim) = self.channels.get_mut(call).and_then(|channel| channel.claim.as_mut())
            && claim.running.is_some_and(|(running, _)| running == step)
        {
            claim.running = None;
        }
    }

    /// When the call last parked, by the switch's clock. Read it before asking the channel: if it
    /// differs afterwards, the answer may be about an earlier flow.
    pub(super) fn parked_us(&self, call: &str) -> Option<u64> {
        Some(self.channels.get(call)?.claim.as_ref()?.since_us)
    }

    /// Notes the progress that was read from the channel, unless the call has parked again since.
    pub(super) fn note_progress(
        &mut self,
        call: &str,
        parked_us: Option<u64>,
        progress: &Progress,
    ) {
        if self.parked_us(call) != parked_us {
            return;
        }
        let fenced = self.fence.checks_steps();
        let Some(channel) = self.channels.get_mut(call) else { return };
        channel.info.done = channel.info.done.max(progress.done);
        let done = channel.info.done;
        if let Some(claim) = &mut channel.claim {
            let running = if fenced { progress.running } else { claim.running };
            claim.running = running.filter(|(running, _)| *running > done);
        }
    }

    /// Whether a step of the call is running, as far as this node knows.
    pub(super) fn runs_step(&self, call: &str) -> bool {
        let claim = self.channels.get(call).and_then(|channel| channel.claim.as_ref());
        claim.is_some_and(|claim| claim.running.is_some())
    }

    /// Whether the call runs an account's callflow.
    pub(super) fn runs_callflow(&self, call: &str) -> bool {
        let claim = self.channels.get(call).and_then(|channel| channel.claim.as_ref());
        claim.is_some_and(|claim| claim.origin.is_some())
    }

    /// Records the callflow position that was read from the channel.
    pub(super) fn note_place(&mut self, call: &str, place: Place) {
        if let Some(claim) = self.channels.get_mut(call).and_then(|channel| channel.claim.as_mut())
            && claim.place.as_ref().is_none_or(|known| known.step < place.step)
        {
            claim.place = Some(Box::new(place));
        }
    }

    /// Notes the flow that was read from the channel, as [`Table::note_progress`] does. While a
    /// command moves the call, its result decides.
    pub(super) fn note_flow(&mut self, call: &str, parked_us: Option<u64>, flow: String) {
        if self.parked_us(call) == parked_us
            && let Some(channel) = self.channels.get_mut(call)
            && channel.claim.as_ref().is_some_and(|claim| !claim.is_being_moved)
        {
            channel.info.flow = Some(bounded(flow.into())).filter(|flow| !flow.is_empty());
        }
    }

    /// Whether the call has a higher epoch on the switch than here.
    pub(super) fn is_outdated_by(&self, call: &str, progress: &Progress) -> bool {
        let known = self.channels.get(call).filter(|channel| channel.claim.is_some());
        known.is_some_and(|channel| progress.epoch.is_some_and(|epoch| epoch > channel.info.epoch))
    }

    /// Notes that a command is about to move the call; no step starts meanwhile. Returns the call's
    /// epoch and the flow that the move ends, which is empty if the call names none. None if the
    /// call is not controlled.
    ///
    /// # Errors
    /// If another command is moving it: if one of the two failed, it would restore the flow that
    /// the other has ended.
    pub(super) fn begin_move(&mut self, call: &str) -> Result<Option<(u64, String)>, Refusal> {
        let Some(channel) = self.channels.get_mut(call) else { return Ok(None) };
        let Some(claim) = &mut channel.claim else { return Ok(None) };
        if std::mem::replace(&mut claim.is_being_moved, true) {
            return Err(Refusal::Overloaded {
                detail: "another command is already moving the call elsewhere".to_owned(),
            });
        }
        Ok(Some((channel.info.epoch, channel.info.flow.clone().unwrap_or_default())))
    }

    /// Notes whether the command moved the call, which ends the flow. If the channel has parked
    /// again since, the flow that it asked for there applies: that event may arrive before the
    /// command's reply.
    pub(super) fn end_move(&mut self, call: &str, done: bool) {
        let Some(channel) = self.channels.get_mut(call) else { return };
        let Some(claim) = &mut channel.claim else { return };
        if std::mem::take(&mut claim.is_being_moved) && done {
            channel.info.flow = Some(Flow::PARK.to_owned());
        }
    }
}
