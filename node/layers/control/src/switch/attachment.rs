//! Sends commands to the channels of a switch that this node is attached to.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fipple_base::boxed;
use fipple_cluster::net::Locked;
use fipple_protocol::call::{Place, step_uuid};
use fipple_protocol::esl::{Command, EventFormat, Execute};
use fipple_protocol::peer::{ChannelCommand, OriginateCommand, Refusal};
use fipple_protocol::{Inert, inert};

use super::SwitchConfig;
use super::answers::{Answers, still_running};
use super::commands::{
    SwitchCommand, SwitchFacts, channels_of, explained, invalid, judge, name, translate, word,
};
use super::connection::Connection;
use super::detection::find_fence;
use super::dump::ChannelDump;
use super::fence::{
    Fence, FencedStep, InEpoch, application_name, command_script, fenced, flow_script, join_script,
    judge_run, run_script,
};
use super::held_gate::HeldGate;
use super::originate::{ORIGINATE_TIMEOUT_SECONDS, originate_line, originated};
use super::pace::SWITCH_REPLY_TIMEOUT_MS;
use super::scripts::{Feature, Features, LatestFeatures};
use super::shown::{application_names, listed_uuids};
use super::stored::StoredTexts;
use super::takeover::UNDEFINED;
use super::variables::{
    CALL_VARIABLE, DONE_VARIABLE, EPOCH_VARIABLE, FLOW_VARIABLE, LEFT_VARIABLE, PLACE_VARIABLE,
    RUN_VARIABLE, running_mark,
};

/// How long a `bgapi` job may run, in milliseconds. The longest sensible jobs are an `originate`
/// that rings for minutes, or an operator's file conversion; a REST client has given up by then.
pub const SWITCH_JOB_TIMEOUT_MS: u64 = 600_000;

/// How long an owner waits for the attached node, in milliseconds: less than the requesting node
/// waits for the owner.
pub const COMMAND_HOP_MS: u64 = 3_000;

/// The command side of an attached switch.
pub struct Attachment {
    connection: Arc<Connection>,
    gate: Arc<HeldGate>,
    fence: Fence,
    /// Which run of the switch this is.
    core_uuid: String,
    /// The dialplan applications that the switch knew when it was attached.
    applications: Mutex<BTreeSet<String>>,
    /// The replies to commands, if the switch does not remember their ids itself.
    answers: Arc<Mutex<Answers>>,
    stored: StoredTexts,
    features: LatestFeatures,
}

/// The progress of a call, as read from its channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Progress {
    /// How many steps it has marked done.
    pub(crate) done: u32,
    /// The step that it has marked as running, and the epoch under which that was sent.
    pub(crate) running: Option<(u32, u64)>,
    /// Its epoch; none if fipple does not control it.
    pub(crate) epoch: Option<u64>,
}

impl Attachment {
    /// Subscribes to the results of jobs and learns which fence and which applications there are.
    ///
    /// # Errors
    /// If the switch does not answer, or lacks the fence that is configured.
    pub(crate) async fn begin(
        connection: Arc<Connection>,
        gate: Arc<HeldGate>,
        answers: Arc<Mutex<Answers>>,
        config: &SwitchConfig,
    ) -> Result<Self, Refusal> {
        let names = &["BACKGROUND_JOB"];
        connection
            .command(Command::Events { format: EventFormat::Plain, names, subclasses: &[] })
            .await?;
        let core_uuid = connection.api("global_getvar core_uuid").await?.trim().to_owned();
        let fence = find_fence(&connection, config).await?;
        let (applications, stored, features) = Default::default();
        let attachment =
            Self { connection, gate, fence, core_uuid, applications, answers, stored, features };
        attachment.learn_features().await?;
        if let Err(refusal) = attachment.learn_applications().await {
            // It is asked again when the first call needs an application.
            tracing::debug!(
                switch = config.name,
                "cannot list the switch's applications yet: {refusal}"
            );
        }
        Ok(attachment)
    }

    async fn learn_applications(&self) -> Result<(), Refusal> {
        let deadline = self.connection.timeout();
        // `show application` would leave out those whose description is empty.
        let list = self.connection.background(&"show interfaces as json".into(), deadline).await?;
        let applications: BTreeSet<_> = application_names(&list).collect();
        if applications.is_empty() {
            return Err(Refusal::SwitchRefused {
                reply: format!("show interfaces: {}", list.trim()),
            });
        }
        *self.applications.locked() = applications;
        Ok(())
    }

    /// Asks what the scripts can do. They may be replaced while the node is attached.
    pub(crate) async fn learn_features(&self) -> Result<(), Refusal> {
        if self.fence == Fence::Strict {
            self.features.note(&self.connection.api(Features::QUESTION).await?);
        }
        Ok(())
    }

    /// Whether the switch's scripts name a feature.
    pub fn has_feature(&self, feature: Feature) -> bool {
        self.features.has(feature)
    }

    /// Whether one run of the switch's script can take several steps.
    pub(crate) fn has_runs(&self) -> bool {
        self.features.has(Feature::RUN)
    }

    /// Whether several steps of a callflow can travel together.
    pub(crate) fn has_plans(&self) -> bool {
        self.features.has(Feature::PLAN)
    }

    /// Whether a waiting script can begin a step without reporting that.
    pub(crate) fn has_quiet_steps(&self) -> bool {
        self.features.has(Feature::QUIET)
    }

    /// Which fence the switch has.
    pub fn fence(&self) -> Fence {
        self.fence
    }

    /// The `Core-UUID` of the switch that runs.
    pub(crate) fn core_uuid(&self) -> &str {
        &self.core_uuid
    }

    pub fn connection(&self) -> &Connection {
        &self.connection
    }

    /// The gate, by which this node may command the switch.
    pub(crate) fn gate(&self) -> &HeldGate {
        &self.gate
    }

    /// Whether the switch is known to have a dialplan application.
    pub(crate) fn has_application(&self, name: &str) -> bool {
        self.applications.locked().contains(name)
    }

    /// Whether the switch has a dialplan application. Asks again before reporting one as unknown,
    /// because a module may have been loaded since.
    ///
    /// # Errors
    /// If the switch does not answer.
    pub(crate) async fn look_up_application(&self, name: &str) -> Result<bool, Refusal> {
        if !self.has_application(name) {
            self.learn_applications().await?;
        }
        Ok(self.has_application(name))
    }

    /// Carries out a command for a channel, once for each id: asked again it gives the same answer.
    pub(crate) async fn command(
        &self,
        id: u64,
        channel: &str,
        command: &ChannelCommand,
        facts: &impl SwitchFacts,
    ) -> Result<String, Refusal> {
        if self.fence == Fence::Strict {
            // The switch knows by the id whether it has run.
            return self.run(id, channel, command, facts).await;
        }
        match self.answers().begin(id) {
            Some(Some(answer)) => return answer,
            Some(None) => return Err(still_running()),
            None => {}
        }
        let guard = Unanswered { attachment: self, id };
        let answer = self.run(id, channel, command, facts).await;
        self.answers().end(id, &answer);
        std::mem::forget(guard);
        answer
    }

    /// The reply that a command has had, if the switch does not remember commands itself.
    pub(crate) fn earlier_answer(&self, id: u64) -> Option<Result<String, Refusal>> {
        self.answers().get(id).filter(|_| self.fence != Fence::Strict)
    }

    async fn run(
        &self,
        id: u64,
        channel: &str,
        command: &ChannelCommand,
        facts: &impl SwitchFacts,
    ) -> Result<String, Refusal> {
        // After a restart of the switch the list of applications may have been read too early.
        let application = match command {
            ChannelCommand::Execute { application, .. } => Some(application.as_str()),
            ChannelCommand::Play { .. } => Some("playback"),
            ChannelCommand::Bridge { .. } => Some("bridge"),
            ChannelCommand::Intercept { .. } => Some("intercept"),
            ChannelCommand::CollectDigits(_) => Some("play_and_get_digits"),
            _ => None,
        };
        if let Some(application) = application {
            self.look_up_application(application).await?;
        }
        let collects = matches!(command, ChannelCommand::CollectDigits(_));
        if collects && !self.features.has(Feature::DIGITS) {
            self.learn_features().await?;
        }
        if collects && self.fence == Fence::Strict && !self.features.has(Feature::DIGITS) {
            let detail =
                "the scripts on the switch are too old for this: run `fipple switch install`";
            return Err(invalid("collect_digits", detail));
        }
        let channels = facts.in_epochs(&channels_of(channel, command));
        if self.fence == Fence::Strict && channels.iter().all(|channel| channel.epoch.is_none()) {
            // No epoch fences this command. A channel that looks uncontrolled here may be
            // controlled by another node, which took the gate while this one could not reach the
            // switch.
            self.gate.check(&self.connection.api(&self.gate.read()).await?)?;
        }
        let answer = match translate(channel, command, facts)? {
            SwitchCommand::Execute { application, argument, alone } => {
                let execution =
                    Execution { channel, application: &application, argument: &argument, alone };
                self.execute(id, execution, facts).await
            }
            SwitchCommand::Api(line) if self.fence == Fence::Strict => {
                let channels = facts.in_epochs(&channels_of(channel, command));
                let reply = self.connection.api(&run_script(&channels, id, &line)).await?;
                self.judge_fenced(id, channel, command, &channels, &reply).await
            }
            SwitchCommand::Job(line) if self.fence == Fence::Strict => {
                let channels = facts.in_epochs(&channels_of(channel, command));
                let line = run_script(&channels, id, &line);
                let reply = self.connection.background(&line, job_timeout(COMMAND_HOP_MS)).await?;
                self.judge_fenced(id, channel, command, &channels, &reply).await
            }
            SwitchCommand::Api(line) => judge(channel, &self.connection.api(&line).await?),
            SwitchCommand::Job(line) => judge(
                channel,
                &self.connection.background(&line, job_timeout(COMMAND_HOP_MS)).await?,
            ),
        };
        answer.map_err(|refusal| explained(refusal, channel, command, facts))
    }

    /// Interprets the fence's reply to a command that named these channels.
    async fn judge_fenced(
        &self,
        id: u64,
        channel: &str,
        command: &ChannelCommand,
        channels: &[InEpoch],
        reply: &str,
    ) -> Result<String, Refusal> {
        let epoch = channels.first().and_then(|first| first.epoch);
        let judged = judge_run(channel, id, epoch, reply);
        let is_leg = channels_of(channel, command).len() < channels.len();
        if is_leg
            && matches!(judged, Err(Refusal::UnknownChannel { .. }))
            && self.exists(channel).await?
        {
            // Only the call that this leg belonged to is gone.
            return Err(Refusal::NotOwner { owner: None });
        }
        judged
    }

    /// Puts an application into a channel's own queue.
    async fn execute(
        &self,
        id: u64,
        execution: Execution<'_>,
        facts: &impl SwitchFacts,
    ) -> Result<String, Refusal> {
        let Execution { channel, application, argument, alone } = execution;
        let event_uuid = format!("command-{id:016x}");
        let script;
        let (application, argument) = match self.fence {
            Fence::Strict => {
                application_name(application)?;
                let call = facts.epoch_in(channel);
                script = command_script(channel, call.as_ref(), id, application, argument);
                ("lua", script.as_str())
            }
            Fence::Snippet | Fence::None => (application, argument),
        };
        let execute = Execute::new(Some(channel), application, argument);
        let execute = Execute { event_lock: alone, event_uuid: Some(&event_uuid), ..execute };
        self.queue(channel, execute, &event_uuid, facts).await
    }

    /// Puts one thing into a channel's own queue, unless too much waits there.
    pub(super) async fn queue(
        &self,
        channel: &str,
        execute: Execute<'_>,
        event_uuid: &str,
        facts: &impl SwitchFacts,
    ) -> Result<String, Refusal> {
        facts.enqueue(channel, event_uuid)?;
        let reply = self.connection.command(Command::Execute(execute)).await;
        let taken = reply.and_then(|reply| judge(channel, &reply));
        if !matches!(taken, Ok(_) | Err(Refusal::TimedOut { .. })) {
            facts.dequeue(channel, event_uuid);
        }
        taken
    }

    /// Sends a step to the switch. A fenced channel checks it and marks it done. On other channels,
    /// a command that marks it done is queued behind it, so that a later owner can read the
    /// progress from the channel.
    pub(crate) async fn run_step(
        &self,
        call: &str,
        step: FencedStep<'_>,
        facts: &impl SwitchFacts,
    ) -> Result<(), Refusal> {
        word("call", call)?;
        let event_uuid = step_uuid(call, step.step, step.epoch);
        let (application, argument) = fenced(self.fence, &step)?;
        let execute = Execute::new(Some(call), &application, &argument);
        let execute = Execute { event_uuid: Some(&event_uuid), ..execute };
        if self.fence.checks_steps() {
            return self.queue(call, execute, &event_uuid, facts).await.map(|_| ());
        }
        facts.enqueue(call, &event_uuid)?;
        let taken = self.send_with_mark(call, execute, step.step).await;
        if !matches!(taken, Ok(()) | Err(Refusal::TimedOut { .. })) {
            facts.dequeue(call, &event_uuid);
        }
        taken
    }

    async fn send_with_mark(
        &self,
        call: &str,
        execute: Execute<'_>,
        step: u32,
    ) -> Result<(), Refusal> {
        let mark = format!("{DONE_VARIABLE}={step}");
        let mark = Execute::new(Some(call), "set", &mark);
        let replies = self.connection.send(&[Command::Execute(execute), Command::Execute(mark)])?;
        for (index, pending) in replies.into_iter().enumerate() {
            let reply = pending.reply().await?;
            // A step that hangs up leaves no channel to mark.
            if index == 0 {
                judge(call, &reply)?;
            }
        }
        Ok(())
    }

    /// Sets the name of a call's flow, for its next owner; empty for none.
    pub(crate) async fn name_flow(
        &self,
        call: &str,
        epoch: u64,
        flow: &str,
    ) -> Result<(), Refusal> {
        word("call", call)?;
        if !flow.is_empty() {
            // A dialplan may have set any.
            name("flow", flow)?;
        }
        if self.fence == Fence::Strict {
            let reply = self.connection.api(&flow_script(call, epoch, flow)).await?;
            return judge_run(call, 0, Some(epoch), &reply).map(|_| ());
        }
        // Set both, so that the dialplan can tell whether a flow was chosen if the call comes back.
        let line = inert!(
            "uuid_setvar_multi {} {}={};{}={}",
            call,
            FLOW_VARIABLE,
            flow,
            LEFT_VARIABLE,
            flow
        );
        let reply = self.connection.api(&line).await?;
        judge(call, &reply).map(|_| ())
    }

    /// The flow that the call's own channel names; empty if it names none.
    pub(crate) async fn flow(&self, call: &str) -> Result<String, Refusal> {
        word("call", call)?;
        let flow = judge(
            call,
            &self.connection.api(inert!("uuid_getvar {} {}", call, FLOW_VARIABLE)).await?,
        )?;
        Ok(if flow == UNDEFINED { String::new() } else { flow })
    }

    /// Makes a channel a leg of a call, for the fence and for the next attached node.
    pub(crate) async fn name_call(&self, leg: &str, call: &str, epoch: u64) -> Result<(), Refusal> {
        word("channel", leg)?;
        word("call", call)?;
        if self.fence == Fence::Strict {
            let reply = self.connection.api(&join_script(leg, call, epoch)).await?;
            return judge_run(call, 0, Some(epoch), &reply).map(|_| ());
        }
        let reply =
            self.connection.api(inert!("uuid_setvar {} {} {}", leg, CALL_VARIABLE, call)).await?;
        judge(leg, &reply).map(|_| ())
    }

    /// Everything that the switch says of a channel; none if it knows no such channel.
    pub(crate) async fn dump(&self, channel: &str) -> Result<Option<ChannelDump>, Refusal> {
        word("channel", channel)?;
        let reply = self.connection.api(inert!("uuid_dump {} json", channel)).await?;
        match judge(channel, &reply) {
            Ok(text) => Ok(ChannelDump::parse(&text)),
            Err(Refusal::UnknownChannel { .. }) => Ok(None),
            Err(refusal) => Err(refusal),
        }
    }

    /// The progress of a call, as read from its channel; none if there is no such channel.
    pub(crate) async fn progress(&self, call: &str) -> Result<Option<Progress>, Refusal> {
        word("call", call)?;
        // Read the marker first: a step that ends meanwhile is then seen twice rather than missed.
        let questions = [RUN_VARIABLE, DONE_VARIABLE, EPOCH_VARIABLE];
        let answers = self
            .ask_all(questions.iter().map(|name| inert!("uuid_getvar {} {}", call, name)))
            .await?;
        let mut values = Vec::with_capacity(answers.len());
        for answer in &answers {
            match judge(call, answer) {
                Ok(value) if value == UNDEFINED => values.push(String::new()),
                Ok(value) => values.push(value),
                Err(Refusal::UnknownChannel { .. }) => return Ok(None),
                Err(refusal) => return Err(refusal),
            }
        }
        let [mark, done, epoch] = values.as_slice() else { return Ok(None) };
        let done = done.parse().unwrap_or_default();
        Ok(Some(Progress { done, running: running_mark(mark, done), epoch: epoch.parse().ok() }))
    }

    /// The call's position in its callflow, as read from its channel.
    pub(crate) async fn place(&self, call: &str) -> Result<Option<Place>, Refusal> {
        word("call", call)?;
        let place = self.connection.api(inert!("uuid_getvar {} {}", call, PLACE_VARIABLE)).await?;
        Ok(Place::read(&judge(call, &place)?))
    }

    /// Starts a call, waits for an answer, and returns the uuid of the channel that answered.
    /// `request` is the uuid derived from the client's key.
    pub(crate) async fn originate(
        &self,
        request: Option<&str>,
        originate: &OriginateCommand,
    ) -> Result<String, Refusal> {
        let line = originate_line(request, originate, self.has_feature(Feature::COMFORT))?;
        let reply = self.connection.background(&line, originate_deadline(originate)).await?;
        originated(&reply)
    }

    /// Runs any API command; its whole result, whatever it says.
    #[boxed]
    pub(crate) async fn api(&self, command: &Inert) -> Result<String, Refusal> {
        if let Some(answer) = self.features.answer_to(command) {
            return Ok(answer);
        }
        if self.stored.has(command) {
            return Ok("+OK\n".to_owned());
        }
        // These never block. A job's result is an event, which the switch sends up to 20 ms late.
        if command.starts_with("uuid_dump ") || command.starts_with("sofia_gateway_data ") {
            return self.connection.api(command).await;
        }
        let result = self.connection.background(command, job_timeout(SWITCH_JOB_TIMEOUT_MS)).await;
        self.stored.note(command, &result);
        result
    }

    /// The uuids that `show channels` lists.
    pub(crate) async fn show_channels(&self) -> Result<BTreeSet<String>, Refusal> {
        let deadline = self.connection.timeout();
        let list = self.connection.background(&"show channels as json".into(), deadline).await?;
        listed_uuids(&list)
    }

    /// Whether a channel exists at this very moment.
    pub(crate) async fn exists(&self, channel: &str) -> Result<bool, Refusal> {
        word("channel", channel)?;
        Ok(self.connection.api(inert!("uuid_exists {}", channel)).await?.trim() == "true")
    }

    fn answers(&self) -> MutexGuard<'_, Answers> {
        self.answers.locked()
    }
}

/// Records an unknown outcome for a command that is canceled in flight.
struct Unanswered<'a> {
    attachment: &'a Attachment,
    id: u64,
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        let detail = "fipple stopped waiting while the command was running".to_owned();
        self.attachment.answers().end(self.id, &Err(Refusal::TimedOut { detail }));
    }
}

/// An application that was commanded.
struct Execution<'a> {
    channel: &'a str,
    application: &'a str,
    argument: &'a str,
    alone: bool,
}

/// How long an `originate` may take: as long as it may ring, and what setting it up takes.
pub(crate) fn originate_deadline(originate: &OriginateCommand) -> Duration {
    let seconds = originate.timeout_seconds.unwrap_or(ORIGINATE_TIMEOUT_SECONDS);
    let ring =
        Duration::from_secs(u64::from(seconds)) + Duration::from_millis(SWITCH_REPLY_TIMEOUT_MS);
    ring.min(job_timeout(SWITCH_JOB_TIMEOUT_MS))
}

pub(crate) fn job_timeout(timeout_ms: u64) -> Duration {
    Duration::from_millis(timeout_ms)
}

#[cfg(test)]
#[path = "attachment_tests.rs"]
mod tests;
