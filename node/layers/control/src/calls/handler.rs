//! Handles requests from other nodes.

use std::time::Duration;

use async_trait::async_trait;
use fipple_cluster::Handler;
use fipple_protocol::call::CallInput;
use fipple_protocol::peer::{CallEvent, ChannelCommand, Refusal, Request, Response};
use fipple_protocol::{Inert, NodeId};

use super::listing::LIST_PAGE_CHANNELS;
use super::{Calls, Running};
use crate::attached::channel::check_texts;
use crate::attached::commands::run_command;
use crate::attached::keyed;
use crate::attached::peers::accepted;
use crate::attached::requests::{run_step, snapshot};
use crate::attached::trace::{Part, What};
use crate::switch::attachment::COMMAND_HOP_MS;
use crate::switch::commands::{dials, moves_call};
use crate::switch::run::Steps;

#[async_trait]
impl Handler for Calls {
    async fn request(&self, from: NodeId, request: Request) -> Response {
        match self.answer(from, request).await {
            Ok(response) => response,
            Err(refusal) => Response::Refused(refusal),
        }
    }

    fn event(&self, from: NodeId, event: CallEvent) {
        if let Ok(running) = self.running()
            && running.may_tell(from, &event)
        {
            running.owned.event(&event);
        }
    }
}

impl Calls {
    async fn answer(&self, from: NodeId, request: Request) -> Result<Response, Refusal> {
        let running = self.running()?;
        running.check_scope(from, &request)?;
        match request {
            Request::CommandCall { call, channel, command, id } => {
                running.command_call(&call, channel, command, id).await
            }
            Request::CommandChannel { switch, channel, command, id } => {
                let switch = &running.switch(&switch)?;
                run_command(switch, from, &channel, &command, id).await.map(Response::Text)
            }
            Request::RunStep {
                switch,
                call,
                epoch,
                step,
                application,
                argument,
                extras,
                following,
                planned,
            } => {
                let (following, planned) =
                    (following.unwrap_or_default(), planned.unwrap_or_default());
                let steps =
                    Steps { epoch, step, application, argument, extras, following, planned };
                run_step(&*running.switch(&switch)?, from, &call, steps)
                    .await
                    .map(|()| Response::Done)
            }
            Request::SwitchApi { switch, command } => {
                let attachment = running.switch(&switch)?.attachment()?;
                // A member has built it as inert text, or the operator has typed it.
                attachment.api(&Inert::trusted(command)).await.map(Response::Text)
            }
            Request::CollectedDigits { switch, channel, id } => {
                let switch = &running.switch(&switch)?;
                let attachment = switch.attachment()?;
                let digits = switch.outcomes.digits(id, &channel, &attachment).await?;
                Ok(digits.map_or(Response::Done, Response::Text))
            }
            Request::Originate { switch, originate, uuid } => {
                keyed::originate(&*running.switch(&switch)?, &originate, uuid)
                    .await
                    .map(Response::Text)
            }
            Request::FindChannel { channel } => {
                let found = running.find_here(&channel).await;
                Ok(Response::Channel(
                    found.filter(|channel| running.may_touch(from, &channel.switch)),
                ))
            }
            Request::ListChannels { after, limit } => Ok(running.page(from, &after, limit)),
            Request::Appoint { snapshot } => {
                check_texts(&snapshot.channel)?;
                let snapshot = running.owned.catch_up(from, snapshot).await;
                running.owned.appoint(from, &snapshot)?;
                Ok(Response::Done)
            }
            Request::Trace { call } if !running.may_read_trace(from, &call) => {
                Ok(Response::Trace(Vec::new()))
            }
            Request::Trace { call } => {
                Ok(Response::Trace(running.trace.of(&call, running.peers.local())))
            }
            Request::Snapshot { switch, call } => {
                snapshot(&*running.switch(&switch)?, &call).await.map(Response::Snapshot)
            }
        }
    }
}

impl Running {
    /// As the call's owner: passes a command on to the attached node.
    async fn command_call(
        &self,
        call: &str,
        channel: String,
        command: ChannelCommand,
        id: u64,
    ) -> Result<Response, Refusal> {
        let (switch, attached) =
            self.owned.way_to(call).ok_or(Refusal::NotOwner { owner: None })?;
        let moving = moves_call(&command) && channel == call;
        let dials = dials(&command);
        let epoch = self.owned.epoch(call);
        let request = Request::CommandChannel { switch, channel, command: command.clone(), id };
        let response = self.request(attached, request, Duration::from_millis(COMMAND_HOP_MS)).await;
        let answer = accepted(response);
        // If this node is attached itself, the command is traced when it goes to the switch.
        if attached != self.peers.local() {
            self.trace.note(call, What::of_command(id, &command, Part::PassedOn, &answer));
        }
        // A later epoch means that the call came back, perhaps with a new flow, before this answer
        // arrived. The same may have happened since a repeated command first ran; if not, the
        // attached node refuses the old flow's next step.
        let has_run = match answer {
            Ok(_) => true,
            Err(Refusal::SwitchRefused { .. }) => dials,
            Err(_) => false,
        };
        if moving && has_run && self.owned.epoch(call) == epoch {
            self.owned.input(call, CallInput::TakenByHand);
        }
        answer
    }

    fn page(&self, from: NodeId, after: &str, limit: u32) -> Response {
        let limit = limit.min(LIST_PAGE_CHANNELS) as usize;
        let mut channels = Vec::new();
        for switch in self.attached().filter(|switch| self.may_touch(from, &switch.config.name)) {
            channels.extend(switch.table().page(after).take(limit));
        }
        let unreachable = self.owned.unreachable(after, limit).into_iter();
        channels.extend(unreachable.filter(|channel| self.may_touch(from, &channel.switch)));
        channels.sort_unstable_by(|a, b| a.uuid.cmp(&b.uuid));
        channels.truncate(limit);
        Response::Channels(channels)
    }
}
