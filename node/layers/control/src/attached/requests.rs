//! The requests with which a call's owner runs its flow: for a step, or for the call's state.

use std::sync::Arc;
use std::time::Duration;

use fipple_cluster::planted::Planted;
use fipple_protocol::NodeId;
use fipple_protocol::limits::STEP_RETRY_MS;
use fipple_protocol::peer::{CallSnapshot, Refusal};
use tokio::time::sleep;

use super::runs::Delivery;
use super::switch::Switch;
use super::trace::What;
use crate::switch::identifiers::random_id;
use crate::switch::run::Steps;

/// How often the node tries to send a lost step again. After that time, the owner has noticed.
const RESEND_ATTEMPTS: u32 = 12;

/// Sends a step to the switch, if the sender owns the call and the step is the next one.
pub(crate) async fn run_step(
    switch: &Switch,
    from: NodeId,
    call: &str,
    mut steps: Steps,
) -> Result<(), Refusal> {
    let attachment = switch.attachment()?;
    if !attachment.look_up_application(&steps.application).await? {
        let detail = format!(
            "the switch has no application {:?}, and would hang up the call",
            steps.application
        );
        return Err(Refusal::InvalidArgument { detail });
    }
    // A busy switch lists new channels seconds late, so a takeover can miss one.
    if switch.table().get(call).is_none_or(|known| !known.whole) {
        switch.learn(call).await?;
        if switch.table().snapshot(call).is_some() {
            let detail = "this node is taking over the call".to_owned();
            return Err(Refusal::Overloaded { detail });
        }
    }
    let secret = random_id(&switch.host)?;
    if !switch.table().begin_step(call, from, steps.epoch, steps.step)? {
        return Ok(());
    }
    steps.fit(&attachment);
    let delivery = match attachment.has_runs() {
        true => switch.table().deliver(call, &steps, secret),
        false => Delivery::Alone,
    };
    let facts = &(switch, attachment.as_ref());
    let result = match delivery {
        Delivery::NotNow => return Ok(()),
        Delivery::Event(secret) => {
            let change = switch.table().assume_begun(call, &steps);
            switch.follow(change);
            attachment.continue_run(call, secret, &steps).await
        }
        Delivery::Run(secret) => attachment.begin_run(call, &steps, secret, facts).await,
        Delivery::Alone => attachment.run_step(call, steps.first(), facts).await,
    };
    let is_sent = result.is_ok() && delivery != Delivery::Alone;
    for step in steps.step..=if is_sent { steps.last() } else { steps.step } {
        switch.note(call, What::of_step(steps.epoch, step, &result));
    }
    if !matches!(result, Ok(()) | Err(Refusal::TimedOut { .. })) {
        let mut table = switch.table();
        table.step_not_sent(call, steps.step);
        table.end_run(call, steps.step, steps.epoch);
    }
    result
}

/// Sends a step again that the call's script has left without running.
pub(super) async fn resend(switch: Arc<Switch>, call: String, owner: NodeId, steps: Box<Steps>) {
    for _ in 0..RESEND_ATTEMPTS {
        match run_step(&switch, owner, &call, Steps::clone(&steps)).await {
            Err(Refusal::Overloaded { .. } | Refusal::SwitchUnavailable { .. }) => {
                sleep(Duration::from_millis(STEP_RETRY_MS)).await;
            }
            _ => return,
        }
    }
}

/// The state of a call, read from its channel.
pub(crate) async fn snapshot(switch: &Switch, call: &str) -> Result<Option<CallSnapshot>, Refusal> {
    let attachment = switch.attachment()?;
    if switch.host.bugs().has(Planted::AnswersHastily) {
        return Ok(switch.table().snapshot(call));
    }
    if attachment.connection().is_behind() {
        // Owners ask because their steps are late, and would delay them further.
        return Err(Refusal::Overloaded { detail: "the switch is behind".to_owned() });
    }
    let parked_us = switch.table().parked_us(call);
    // The position is read last, so that it is never older than the number of steps.
    let Some(progress) = attachment.progress(call).await? else {
        switch.vanished(call);
        return Ok(None);
    };
    // An empty answer would mean that the call has ended, so ask the switch first about a call that
    // is not known to be controlled.
    if switch.table().snapshot(call).is_none() {
        switch.learn(call).await?;
    } else if switch.table().is_outdated_by(call, &progress) {
        switch.read_again(call).await;
    } else {
        if progress.running.is_none() && switch.table().runs_step(call) {
            // The step has ended, and no event has said how. If the call was transferred meanwhile,
            // the channel names no flow that could continue.
            let flow = attachment.flow(call).await?;
            switch.table().note_flow(call, parked_us, flow);
        }
        let mut table = switch.table();
        table.note_progress(call, parked_us, &progress);
        // For a script whose end no event has reported.
        let is_missing = progress.running.is_none() && table.is_left_to_script(call, progress.done);
        if is_missing && table.forget_run(call) {
            switch.work.notify_one();
        }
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
