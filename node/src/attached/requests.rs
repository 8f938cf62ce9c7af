//! What the owner of a call asks for to run its flow: a step, or the state of the call.

use std::sync::Arc;

use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallSnapshot, Refusal};

use super::switch::Switch;
use super::trace::What;
use crate::switch::fence::FencedStep;

/// Sends a step to the switch, if the sender owns the call and the step is the next one.
pub(crate) async fn run_step(
    switch: &Switch,
    from: NodeId,
    call: &str,
    step: FencedStep<'_>,
) -> Result<(), Refusal> {
    let attachment = switch.attachment()?;
    if !attachment.look_up_application(step.application).await? {
        let detail = format!(
            "the switch has no application {:?}, and would hang up the call",
            step.application
        );
        return Err(Refusal::InvalidArgument { detail });
    }
    if !switch.table().begin_step(call, from, step.epoch, step.step)? {
        return Ok(());
    }
    let result = attachment.run_step(call, step, &(switch, attachment.as_ref())).await;
    switch.note(call, What::of_step(step.epoch, step.step, &result));
    if !matches!(result, Ok(()) | Err(Refusal::TimedOut { .. })) {
        switch.table().step_not_sent(call, step.step);
    }
    result
}

/// The state of a call, read from its channel.
pub(crate) async fn snapshot(switch: &Switch, call: &str) -> Result<Option<CallSnapshot>, Refusal> {
    let attachment = switch.attachment()?;
    #[cfg(feature = "planted")]
    if switch.host.planted == Some(crate::planted::Planted::AnswersHastily) {
        return Ok(switch.table().snapshot(call));
    }
    let parked_us = switch.table().parked_us(call);
    // The position is read last, so that it is never older than the number of steps.
    let Some(progress) = attachment.progress(call).await? else {
        switch.vanished(call);
        return Ok(None);
    };
    // No answer would mean that the call is over: what is not known to be controlled is asked for
    // first.
    if switch.table().snapshot(call).is_none() {
        switch.learn(call).await;
    } else if switch.table().is_outdated_by(call, &progress) {
        switch.read_again(call).await;
    } else {
        if progress.running.is_none() && switch.table().runs_step(call) {
            // It has ended, and no event has said how. If the call was transferred meanwhile, the
            // channel names no flow any more that could go on.
            let flow = attachment.flow(call).await?;
            switch.table().note_flow(call, parked_us, flow);
        }
        switch.table().note_progress(call, parked_us, &progress);
    }
    if switch.table().runs_callflow(call)
        && let Some(place) = attachment.place(call).await?
    {
        switch.table().note_place(call, place);
    }
    let snapshot = switch.table().snapshot(call);
    if snapshot.is_none() && !Arc::ptr_eq(&attachment, &switch.attachment()?) {
        // The table was cleared meanwhile, which says nothing of the call.
        return Err(Refusal::Overloaded {
            detail: "this node is reattaching to the switch".to_owned(),
        });
    }
    Ok(snapshot)
}
