//! Merging calls: when two claimed calls are bridged to each other, one node owns both.
//!
//! The call that received the command survives, or else the one that the switch calls the A leg.
//! The attached node gives the other call to the survivor's owner under a higher epoch, which
//! fences everything that its former owner has sent. The other call's flow ends, because it was
//! meant for a waiting caller. If the command fails to connect the calls, that flow continues.

use std::sync::Arc;

use fipple_protocol::call::Flow;
use fipple_protocol::peer::{ChannelCommand, Refusal};
use tokio::runtime::Handle;

use super::appoint::tell_loser;
use super::channel::{Channel, Control};
use super::claims::{Appointment, next_epoch};
use super::switch::Switch;
use super::table::Table;
use super::trace::Why;
use crate::switch::fence::Taken;

/// A call that is joining another, until the command or bridge that connects them has finished.
/// Meanwhile it is not reassigned, and none of its steps starts.
pub(super) struct Joining<'a> {
    switch: &'a Switch,
    call: String,
    /// The epoch under which it is given to its new owner.
    epoch: u64,
    /// The flow that it follows; empty if it names none.
    flow: String,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The call follows its flow.
    Follows,
    /// The request to end the flow has been sent but not answered. The switch may run it much
    /// later.
    Ending,
    /// The flow is over.
    Ended,
}

impl<'a> Joining<'a> {
    /// Takes the call that a command connects with that of `channel`; none if it connects no two
    /// claimed calls.
    ///
    /// # Errors
    /// If the other call cannot be taken at the moment. The command must not run in that case.
    pub(super) async fn begin_command(
        switch: &'a Switch,
        channel: &str,
        command: &ChannelCommand,
    ) -> Result<Option<Self>, Refusal> {
        let other = match command {
            ChannelCommand::Bridge { to } => to,
            ChannelCommand::Intercept { of } => of,
            _ => return Ok(None),
        };
        let Some(mut joining) = Self::begin(switch, channel, other).await? else { return Ok(None) };
        if matches!(command, ChannelCommand::Intercept { .. }) {
            // This is an application: only the bridge event will show whether it connected them.
            switch.table().note_intercept(channel, other);
        } else {
            // End the flow before the command: a node that takes over must not continue it on a
            // bridged call.
            joining.end_flow().await?;
        }
        Ok(Some(joining))
    }

    async fn begin(
        switch: &'a Switch,
        survivor: &str,
        other: &str,
    ) -> Result<Option<Self>, Refusal> {
        let begun = { switch.table().begin_joining(survivor, other) }?;
        let Some((appointment, flow)) = begun else { return Ok(None) };
        let Appointment { owner, epoch, .. } = appointment;
        let joining = Self { switch, call: other.to_owned(), epoch, flow, stage: Stage::Follows };
        let taken = switch.attachment()?.take(&owner.to_string(), &[(other, epoch)]).await?;
        match taken.first() {
            Some(Taken::Ok(_)) => {}
            Some(Taken::Epoch(current)) => {
                switch.read_again(other).await;
                return Err(Refusal::Fenced { call: other.to_owned(), epoch, current: *current });
            }
            Some(Taken::Gone) => {
                switch.vanished(other);
                return Err(Refusal::UnknownChannel { channel: other.to_owned() });
            }
            Some(Taken::Unclaimed | Taken::Unknown) | None => {
                let detail = format!("the switch did not confirm the new owner of {other}");
                return Err(Refusal::Overloaded { detail });
            }
        }
        let before = { switch.table().written(other, &appointment) };
        switch.note_owner(other, &appointment, Why::Merged, before);
        tracing::info!(
            switch = switch.config.name, call = other, with = survivor, %owner, epoch,
            "merged two calls"
        );
        if let Some(before) = before {
            tell_loser(switch, before, other);
        }
        Ok(Some(joining))
    }

    async fn end_flow(&mut self) -> Result<(), Refusal> {
        let attachment = self.switch.attachment()?;
        self.stage = Stage::Ending;
        attachment.name_flow(&self.call, self.epoch, Flow::PARK).await?;
        self.stage = Stage::Ended;
        Ok(())
    }

    /// Finishes the join. Unless the command `has_run`, as far as is known, the other call
    /// continues its flow.
    pub(super) async fn end(mut self, has_run: bool) {
        if self.stage == Stage::Follows || has_run {
            return;
        }
        // If this future is canceled, `Drop` restores the flow.
        self.stage = Stage::Ending;
        if let Ok(attachment) = self.switch.attachment() {
            // A call that is gone already needs no flow.
            let _ = attachment.name_flow(&self.call, self.epoch, &self.flow).await;
        }
        self.stage = Stage::Follows;
    }
}

impl Drop for Joining<'_> {
    fn drop(&mut self) {
        self.switch.table().end_joining(&self.call, self.stage == Stage::Ended);
        self.switch.work.notify_one();
        if self.stage == Stage::Ending
            && let Ok(attachment) = self.switch.attachment()
            && let Ok(runtime) = Handle::try_current()
        {
            // The switch runs commands in order. If it ended the flow of a call that is not joined
            // after all, the next owner would leave the caller waiting in silence.
            let (call, epoch) = (std::mem::take(&mut self.call), self.epoch);
            let flow = std::mem::take(&mut self.flow);
            runtime.spawn(async move {
                if let Err(refusal) = attachment.name_flow(&call, epoch, &flow).await {
                    tracing::debug!(call, "cannot restore the call's flow: {refusal}");
                }
            });
        }
    }
}

/// Gives one owner to two calls that the switch has bridged by itself.
pub(super) async fn follow_bridge(switch: Arc<Switch>, survivor: String, other: String) {
    let joined = match Joining::begin(&switch, &survivor, &other).await {
        Ok(Some(mut joining)) => {
            let ended = joining.end_flow().await;
            if matches!(ended, Err(Refusal::TimedOut { .. })) {
                // They are bridged, so the flow is over even if the switch confirms it late.
                joining.stage = Stage::Ended;
            }
            ended
        }
        Ok(None) => Ok(()),
        Err(refusal) => Err(refusal),
    };
    // The next scan of all calls finds them again.
    if let Err(refusal) = joined {
        tracing::debug!(
            call = survivor,
            other,
            "two bridged calls still have different owners: {refusal}"
        );
    }
}

impl Table {
    /// Notes that two channels were bridged, the A leg first. Whether they are calls that need one
    /// owner.
    pub(super) fn note_meeting(&mut self, first: &str, second: &str) -> bool {
        let (survivor, other) =
            if self.intercepts(second, first) { (second, first) } else { (first, second) };
        let is_one = self.needs_one_owner(survivor, other);
        if is_one {
            self.meeting.insert((survivor.to_owned(), other.to_owned()));
        }
        is_one
    }

    /// Scans for calls that are bridged to each other but do not share an owner. No event has said
    /// which is the A leg, so the older one survives, unless the other received the command.
    pub(super) fn find_meetings(&mut self) {
        let mut pairs = Vec::new();
        for (uuid, channel) in &self.channels {
            if let Some(other) = channel.claim.as_ref().and(channel.info.bridged_to.as_deref())
                && uuid.as_str() < other
                && let Some(partner) = self.channels.get(other)
                && partner.info.bridged_to.as_deref() == Some(uuid)
            {
                let is_older = channel.info.created_at_ms <= partner.info.created_at_ms;
                let (first, second) =
                    if is_older { (uuid.as_str(), other) } else { (other, uuid.as_str()) };
                pairs.push((first.to_owned(), second.to_owned()));
            }
        }
        for (first, second) in pairs {
            self.note_meeting(&first, &second);
        }
    }

    /// The next two calls that need one owner: the one that survives, and the other.
    pub(super) fn take_meeting(&mut self) -> Option<(String, String)> {
        self.meeting.pop_first()
    }

    fn needs_one_owner(&self, survivor: &str, other: &str) -> bool {
        let channels = (self.channels.get(survivor), self.channels.get(other));
        let (Some(survivor), Some(other)) = channels else { return false };
        let (Some(first), Some(second)) = (&survivor.claim, &other.claim) else { return false };
        let is_quiet = |channel: &Channel| {
            let busy = channel
                .claim
                .as_ref()
                .is_some_and(|claim| claim.is_being_moved || claim.control.is_offered());
            !channel.hung_up && !busy
        };
        let has_flow = other.info.flow.as_deref() != Some(Flow::PARK);
        is_quiet(survivor)
            && is_quiet(other)
            && first.owner.is_some()
            && (first.owner != second.owner || has_flow)
    }

    /// Reserves the other call for the surviving call's owner. Returns the appointment and the
    /// call's flow; none unless both are claimed calls.
    fn begin_joining(
        &mut self,
        survivor: &str,
        other: &str,
    ) -> Result<Option<(Appointment, String)>, Refusal> {
        let owner = self.channels.get(survivor).and_then(|channel| channel.claim.as_ref()?.owner);
        let channel =
            self.channels.get_mut(other).filter(|channel| survivor != other && !channel.hung_up);
        let (Some(owner), Some(channel)) = (owner, channel) else { return Ok(None) };
        let Some(claim) = &mut channel.claim else { return Ok(None) };
        if claim.control.is_offered() || claim.is_being_moved {
            let detail = format!("{other} is getting a new owner, or another command is moving it");
            return Err(Refusal::Overloaded { detail });
        }
        (claim.control, claim.is_being_moved) = (claim.control.offered(), true);
        let epoch = next_epoch(channel.info.epoch);
        let flow = channel.info.flow.clone().unwrap_or_default();
        let parked_us = claim.since_us;
        Ok(Some((Appointment { owner, epoch, written: false, renewed: false, parked_us }, flow)))
    }

    /// Releases the other call, so that its owner is notified.
    fn end_joining(&mut self, other: &str, flow_ended: bool) {
        let Some(channel) = self.channels.get_mut(other) else { return };
        let Some(claim) = &mut channel.claim else { return };
        (claim.control, claim.is_being_moved) = (Control::Unowned, false);
        if flow_ended {
            channel.info.flow = Some(Flow::PARK.to_owned());
        }
        self.unowned.insert(other.to_owned());
    }

    fn note_intercept(&mut self, channel: &str, of: &str) {
        if let Some(claim) =
            self.channels.get_mut(channel).and_then(|channel| channel.claim.as_mut())
        {
            claim.intercepts = Some(of.to_owned());
        }
    }

    fn intercepts(&self, channel: &str, of: &str) -> bool {
        let claim = self.channels.get(channel).and_then(|channel| channel.claim.as_ref());
        claim.is_some_and(|claim| claim.intercepts.as_deref() == Some(of))
    }
}
