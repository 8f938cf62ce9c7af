//! Carries the commands of a call's owner to its channels.

use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::NodeId;
use fipple_protocol::call::Flow;
use fipple_protocol::peer::{ChannelCommand, Refusal, unkeyed_id};
use tokio::time::sleep;

use super::keyed;
use super::merge::Joining;
use super::switch::Switch;
use super::trace::{Part, What};
use crate::switch::attachment::Attachment;
use crate::switch::commands::{dials, moves_call, translate};

/// How long a channel may take to leave its conversation, in milliseconds. FreeSWITCH needs less
/// than 100.
pub const CONVERSATION_LEFT_MS: u64 = 1_000;

/// How often the node checks that, in milliseconds.
pub const CONVERSATION_LOOK_MS: u64 = 10;

/// Derives the ID of the command that parks a channel from the ID of the command that follows.
const LEAVES_CONVERSATION: u64 = 0x7061_726b;

/// Runs a command once for its ID, and waits until the switch shows whether it worked.
pub(crate) async fn run_command(
    switch: &Switch,
    from: NodeId,
    channel: &str,
    command: &ChannelCommand,
    id: u64,
) -> Result<String, Refusal> {
    let answer = run_in_turn(switch, from, channel, command, id).await;
    let call = switch.call_of(channel);
    switch.note(&call, What::of_command(id, command, Part::Carried, &answer));
    if matches!(answer, Err(Refusal::Fenced { .. })) {
        switch.metrics.control.commands_fenced.inc();
        // The next attempt needs the call's present epoch.
        switch.read_again(&call).await;
    }
    answer
}

async fn run_in_turn(
    switch: &Switch,
    from: NodeId,
    channel: &str,
    command: &ChannelCommand,
    id: u64,
) -> Result<String, Refusal> {
    let window = switch.attachment()?.connection().window().clone();
    let turn = window.turn(id, &switch.call_of(channel)).await?;
    let carried = async {
        let outcome = switch.outcomes.observe(id, channel, command);
        let reply = command_channel(switch, from, channel, command, id).await?;
        // The outcome arrives on the event connection.
        drop(turn);
        match outcome {
            Some(outcome) => outcome.known().await.map(|()| reply),
            None => Ok(reply),
        }
    };
    keyed::once(switch, id, channel, command, carried).await
}

/// Carries a command to a channel, for the owner of its call only.
async fn command_channel(
    switch: &Switch,
    from: NodeId,
    channel: &str,
    command: &ChannelCommand,
    id: u64,
) -> Result<String, Refusal> {
    let attachment = switch.attachment()?;
    {
        let table = switch.table();
        let known = table
            .get(channel)
            .ok_or_else(|| Refusal::UnknownChannel { channel: channel.to_owned() })?;
        let owner = table.owner(known);
        if owner.is_some_and(|owner| owner != from) {
            return Err(Refusal::NotOwner { owner });
        }
    }
    let joining = Joining::begin_command(switch, channel, command).await?;
    let result = carry_command(switch, &attachment, channel, command, id).await;
    if let Some(joining) = joining {
        joining.end(may_have_run(&result)).await;
    }
    let blocking = switch.table().take_blocking_run(channel);
    if let Some(run) = blocking
        && let Err(refusal) = attachment.cut_run(channel, run.epoch, run.secret).await
    {
        // The script leaves by itself after ten seconds.
        tracing::debug!(channel, "cannot stop the step script to run a command: {refusal}");
    }
    result
}

/// Sends a command to a channel, and ends the call's flow if the command moves the call.
async fn carry_command(
    switch: &Switch,
    attachment: &Arc<Attachment>,
    channel: &str,
    command: &ChannelCommand,
    id: u64,
) -> Result<String, Refusal> {
    let facts = (switch, &**attachment);
    if !moves_call(command) {
        leave_conversation(switch, attachment, channel, command, id).await?;
        return attachment.command(id, channel, command, &facts).await;
    }
    // A command that cannot be translated must not affect the flow.
    translate(channel, command, &facts)?;
    let begun = { switch.table().begin_move(channel) }?;
    let Some((epoch, flow)) = begun else {
        leave_conversation(switch, attachment, channel, command, id).await?;
        return attachment.command(id, channel, command, &facts).await;
    };
    let mut moving = Move { switch, attachment, channel, epoch, flow, stage: Stage::Begun };
    // End the flow first. A flow that the channel names afterwards is then a new one, and the next
    // attached node does not continue the old one somewhere else.
    moving.stage = Stage::EndsFlow;
    attachment.name_flow(channel, epoch, Flow::PARK).await?;
    moving.stage = Stage::Sent;
    let result = match leave_conversation(switch, attachment, channel, command, id).await {
        Ok(()) => attachment.command(id, channel, command, &facts).await,
        Err(refusal) => Err(refusal),
    };
    if !may_have_run(&result) {
        moving.stage = Stage::Begun;
        // A call that is gone already needs no flow.
        let _ = attachment.name_flow(channel, epoch, &moving.flow).await;
    }
    result
}

/// Takes a channel out of its conversation before it dials another party. Otherwise the second
/// bridge would run inside the first, and the first party would stay connected to a dead line.
async fn leave_conversation(
    switch: &Switch,
    attachment: &Attachment,
    channel: &str,
    command: &ChannelCommand,
    id: u64,
) -> Result<(), Refusal> {
    let talks = || switch.table().get(channel).is_some_and(|known| known.info.bridged_to.is_some());
    if !dials(command) || !talks() {
        return Ok(());
    }
    let park = unkeyed_id(id ^ LEAVES_CONVERSATION);
    match attachment.command(park, channel, &ChannelCommand::Park, &(switch, attachment)).await {
        // An earlier attempt has done so, and perhaps dialled as well.
        Err(Refusal::Repeated { .. }) => return Ok(()),
        parked => parked?,
    };
    let is_parked = || switch.table().get(channel).is_none_or(|known| known.info.parked);
    for _ in 0..CONVERSATION_LEFT_MS / CONVERSATION_LOOK_MS {
        if is_parked() {
            return Ok(());
        }
        sleep(Duration::from_millis(CONVERSATION_LOOK_MS)).await;
    }
    // It may still do so, and its flow is over then.
    let detail = "the switch did not disconnect the other party in time".to_owned();
    Err(Refusal::TimedOut { detail })
}

fn may_have_run(result: &Result<String, Refusal>) -> bool {
    matches!(result, Ok(_) | Err(Refusal::TimedOut { .. } | Refusal::Repeated { .. }))
}

/// A command that sends a call elsewhere. It cleans up even if it is canceled. If the command may
/// have run, the flow ends: its next step could reach the call at another place.
struct Move<'a> {
    switch: &'a Switch,
    attachment: &'a Arc<Attachment>,
    channel: &'a str,
    epoch: u64,
    /// The flow that the call followed.
    flow: String,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Nothing that has an effect has been sent to the switch.
    Begun,
    /// The request to end the flow is being sent to the switch.
    EndsFlow,
    /// The command itself has been sent, or is about to be.
    Sent,
}

impl Drop for Move<'_> {
    fn drop(&mut self) {
        self.switch.table().end_move(self.channel, self.stage == Stage::Sent);
        if self.stage == Stage::EndsFlow
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            // The switch may still end the flow although the call is not moved. It runs commands in
            // order.
            let (attachment, channel) = (self.attachment.clone(), self.channel.to_owned());
            let (epoch, flow) = (self.epoch, std::mem::take(&mut self.flow));
            runtime.spawn(async move {
                if let Err(refusal) = attachment.name_flow(&channel, epoch, &flow).await {
                    tracing::debug!(channel, "cannot restore the call's flow: {refusal}");
                }
            });
        }
    }
}
