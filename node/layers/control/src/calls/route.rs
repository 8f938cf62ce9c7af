//! Routes a command from any node to any channel.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::MutexGuard;
use std::time::Duration;

use fipple_base::boxed;
use fipple_cluster::net::Locked;
use fipple_cluster::{Member, MemberState, Members, Role, SwitchLink, request_id};
use fipple_protocol::peer::{
    ChannelCommand, ChannelInfo, IdempotencyKey, Refusal, Request, Response,
};
use fipple_protocol::{Inert, NodeId};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::locations::{Location, Locations};
use super::{Calls, Running};
use crate::attached::peers::accepted;
use crate::attached::trace::{Part, What};
use crate::switch::Fence;
use crate::switch::attachment::{COMMAND_HOP_MS, SWITCH_JOB_TIMEOUT_MS};
use crate::switch::identifiers::random_id;
use crate::switch::window::TURN_WAIT;

/// How long a channel command may take in total, in milliseconds. A failure of the owner is noticed
/// within about 1 s, one of the attached node within 2 s, and it takes another 5 s if both die.
pub const COMMAND_DEADLINE_MS: u64 = 10_000;

/// How long one attempt to carry a command may take, in milliseconds, of which the owner uses
/// `COMMAND_HOP_MS` for the way to the switch.
pub const COMMAND_ATTEMPT_MS: u64 = 4_000;

/// How long a client may wait for digits, in seconds: a prompt, and all the time that a party may
/// take for the longest number.
pub const DIGITS_WAIT_SECONDS: u64 = 600;

/// The pause between two attempts, in milliseconds.
pub const COMMAND_RETRY_MS: u64 = 100;

/// How long nodes may take to say whether they know a channel, in milliseconds.
pub const FIND_TIMEOUT_MS: u64 = 1_000;

/// How long a channel is searched for while no node reaches a switch that may have it, in
/// milliseconds. A broken connection is restored sooner.
pub const OUT_OF_REACH_MS: u64 = 2_000;

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Commanded {
    /// The switch's reply.
    pub result: String,
    /// This request did nothing: the command had already run under the same key.
    pub repeated: bool,
}

/// The result of one search for a channel.
enum Search {
    Found(Box<ChannelInfo>, NodeId),
    /// All switches are attached, all attached nodes have answered, and none knows it.
    Nowhere,
    /// A node that may know it did not answer, or is about to attach.
    Unsure(Refusal),
    /// It may be on a switch that no node reaches.
    OutOfReach(Refusal),
}

impl Calls {
    /// One channel, wherever it is.
    ///
    /// # Errors
    /// `UnknownChannel` if no switch has it; otherwise why the search was inconclusive.
    pub async fn find(&self, channel: &str) -> Result<ChannelInfo, Refusal> {
        let running = self.running()?;
        let deadline = Instant::now() + Duration::from_millis(COMMAND_DEADLINE_MS);
        match self.locate(&running, channel, deadline).await {
            Ok((info, _)) => Ok(info),
            Err(refusal @ Refusal::SwitchUnavailable { .. }) => {
                let remembered = self.list().await.channels;
                remembered.into_iter().find(|info| info.uuid == channel).ok_or(refusal)
            }
            Err(refusal) => Err(refusal),
        }
    }

    /// As [`Calls::command_once`], without a key. Returns the switch's reply.
    ///
    /// # Errors
    /// Why it was not done; `TimedOut` if it may have been.
    pub async fn command(&self, channel: &str, command: ChannelCommand) -> Result<String, Refusal> {
        self.command_once(channel, command, None).await.map(|commanded| commanded.result)
    }

    /// Runs a command on a channel, on any switch and with any owner. With a key, it runs only
    /// once.
    ///
    /// If a node on the path fails, the command is retried until [`COMMAND_DEADLINE_MS`] has
    /// passed, but never runs twice. After an attempt with an unknown outcome, a command is retried
    /// only if repeating it is harmless, or if the switch or its attached node recognizes its id.
    ///
    /// # Errors
    /// Why it was not done; `TimedOut` if it may have been.
    pub async fn command_once(
        &self,
        channel: &str,
        command: ChannelCommand,
        key: Option<&IdempotencyKey>,
    ) -> Result<Commanded, Refusal> {
        let begun = Instant::now();
        let deadline = begun + Duration::from_millis(COMMAND_DEADLINE_MS);
        let id = match key {
            Some(key) => key.command_id(channel),
            None => random_id(&self.inner.host)?,
        };
        let result = self.carry(channel, &command, id, deadline).await;
        let metrics = &self.inner.metrics;
        metrics.commands.inc();
        metrics.command_seconds.observe(begun.elapsed().as_secs_f64());
        if result.is_err() {
            metrics.commands_failed.inc();
        }
        let commanded = result?;
        if !matches!(command, ChannelCommand::CollectDigits(_)) {
            return Ok(commanded);
        }
        Ok(Commanded { result: self.collected(channel, id).await?, ..commanded })
    }

    /// Waits for the digits that a command collects, whichever node is attached by then.
    async fn collected(&self, channel: &str, id: u64) -> Result<String, Refusal> {
        let running = self.running()?;
        let hop = Duration::from_millis(COMMAND_HOP_MS);
        let patience = Duration::from_millis(COMMAND_DEADLINE_MS);
        let until = Instant::now() + Duration::from_secs(DIGITS_WAIT_SECONDS);
        let mut deadline = Instant::now() + patience;
        while Instant::now() < until {
            let answer = match self.locate(&running, channel, deadline).await {
                Ok((_, Location { switch, attached, .. })) => {
                    let channel = channel.to_owned();
                    let request = Request::CollectedDigits { switch, channel, id };
                    accepted(running.request(attached, request, hop).await)
                }
                Err(refusal) => return Err(refusal),
            };
            match answer {
                Ok(Response::Text(digits)) => return Ok(digits),
                Ok(_) => deadline = Instant::now() + patience,
                Err(refusal @ (Refusal::UnknownChannel { .. } | Refusal::NotUnderstood { .. })) => {
                    return Err(refusal);
                }
                Err(refusal) if Instant::now() >= deadline => return Err(refusal),
                Err(_) => sleep(Duration::from_millis(COMMAND_RETRY_MS)).await,
            }
        }
        let detail = format!("the caller was still entering digits after {DIGITS_WAIT_SECONDS} s");
        Err(Refusal::TimedOut { detail })
    }

    /// Runs one of fipple's own API commands on a switch; its whole result.
    ///
    /// # Errors
    /// As [`Self::switch_api`].
    pub async fn ask_switch(
        &self,
        switch: &str,
        command: impl Into<Inert>,
    ) -> Result<String, Refusal> {
        self.switch_api(switch, &command.into()).await
    }

    /// Runs an operator's raw API command on a switch; its whole result. The API includes a shell.
    ///
    /// # Errors
    /// If it could not be run. An error in the switch's reply is not an error here.
    #[boxed]
    pub async fn switch_api(&self, switch: &str, command: &str) -> Result<String, Refusal> {
        let running = self.running()?;
        let (switch, node) = running.attached_to(Some(switch)).await?;
        let request = Request::SwitchApi { switch, command: command.to_owned() };
        text(
            running
                .peers
                .request(node, request, Duration::from_millis(SWITCH_JOB_TIMEOUT_MS))
                .await,
        )
    }

    async fn carry(
        &self,
        channel: &str,
        command: &ChannelCommand,
        id: u64,
        deadline: Instant,
    ) -> Result<Commanded, Refusal> {
        let running = self.running()?;
        let mut known = self.locations().get(channel);
        // The attached node of an attempt that may have succeeded, and when that node was started.
        let mut maybe_done_by: Option<(Refusal, _)> = None;
        loop {
            let was_known = known.is_some();
            let location = match known.take() {
                Some(location) => location,
                None => match self.locate(&running, channel, deadline).await {
                    Ok((_, location)) => location,
                    // Not finding the channel does not prove that the command did not run.
                    Err(refusal) => {
                        return Err(maybe_done_by.map_or(refusal, |(refusal, _)| refusal));
                    }
                },
            };
            let attached = (location.attached, running.started_at_ms(location.attached));
            if let Some((refusal, node)) = &maybe_done_by
                && *node != attached
                && !may_run_twice(command)
                && !running.is_strict(&location.switch)
            {
                return Err(Refusal::clone(refusal));
            }
            let answer = running.attempt(&location, channel, command, id, deadline).await;
            running.trace.note(&location.call, What::of_command(id, command, Part::Asked, &answer));
            let refusal = match answer {
                Ok(result) => {
                    self.locations().put(channel, location);
                    return Ok(Commanded { result, repeated: false });
                }
                // If one of this request's attempts was lost, that attempt ran the command.
                Err(Refusal::Repeated { .. }) => {
                    self.locations().put(channel, location);
                    return Ok(Commanded {
                        result: String::new(),
                        repeated: maybe_done_by.is_none(),
                    });
                }
                Err(refusal) => refusal,
            };
            self.locations().forget(channel);
            match &refusal {
                Refusal::InvalidArgument { .. }
                | Refusal::SwitchRefused { .. }
                | Refusal::NotUnderstood { .. }
                | Refusal::KeyReused { .. } => return Err(refusal),
                Refusal::UnknownChannel { .. } if !was_known => return Err(refusal),
                Refusal::TimedOut { .. } => maybe_done_by = Some((refusal.clone(), attached)),
                _ => {}
            }
            let pause = Duration::from_millis(COMMAND_RETRY_MS);
            // An attempt that the deadline cuts short would leave the outcome unknown.
            let is_queued = matches!(refusal, Refusal::Overloaded { .. });
            let needed = if is_queued { 2 * TURN_WAIT } else { pause };
            if Instant::now() + needed >= deadline {
                return Err(maybe_done_by.map_or(refusal, |(refusal, _)| refusal));
            }
            sleep(pause).await;
        }
    }

    /// Looks for a channel until it is found, or certainly is nowhere.
    pub(super) async fn locate(
        &self,
        running: &Running,
        channel: &str,
        deadline: Instant,
    ) -> Result<(ChannelInfo, Location), Refusal> {
        let out_of_reach_at = Instant::now() + Duration::from_millis(OUT_OF_REACH_MS);
        loop {
            let refusal = match running.search(channel).await {
                Search::Found(info, attached) => {
                    let location = Location {
                        call: info.call.clone(),
                        switch: info.switch.clone(),
                        owner: info.owner,
                        attached,
                    };
                    return Ok((*info, location));
                }
                Search::Nowhere => {
                    return Err(Refusal::UnknownChannel { channel: channel.to_owned() });
                }
                Search::OutOfReach(refusal) if Instant::now() >= out_of_reach_at => {
                    return Err(refusal);
                }
                Search::OutOfReach(refusal) | Search::Unsure(refusal) => refusal,
            };
            let pause = Duration::from_millis(COMMAND_RETRY_MS);
            if Instant::now() + pause >= deadline {
                return Err(refusal);
            }
            sleep(pause).await;
        }
    }

    fn locations(&self) -> MutexGuard<'_, Locations> {
        self.inner.locations.locked()
    }
}

impl Running {
    /// Sends the command once, to the call's owner or else to the attached node.
    async fn attempt(
        &self,
        location: &Location,
        channel: &str,
        command: &ChannelCommand,
        id: u64,
        deadline: Instant,
    ) -> Result<String, Refusal> {
        let Location { call, switch, owner, attached } = location.clone();
        let (channel, command) = (channel.to_owned(), command.clone());
        let (node, request) = match owner {
            Some(owner) => (owner, Request::CommandCall { call, channel, command, id }),
            None => (attached, Request::CommandChannel { switch, channel, command, id }),
        };
        let remaining = deadline.saturating_duration_since(Instant::now());
        text(
            self.request(node, request, remaining.min(Duration::from_millis(COMMAND_ATTEMPT_MS)))
                .await,
        )
    }

    /// Sends a request to a node, and stops waiting if the node dies.
    pub(super) async fn request(
        &self,
        node: NodeId,
        request: Request,
        deadline: Duration,
    ) -> Response {
        let is_down = |members: &Members| !is_up(members, node) && node != self.peers.local();
        let mut members = self.peers.members();
        if is_down(&members.borrow_and_update()) {
            return Response::Refused(Refusal::Unreachable {
                node,
                detail: "it is down".to_owned(),
            });
        }
        let answer = self.peers.request(node, request, deadline);
        let death = async {
            // A cluster that has shut down reports no deaths; the deadline ends the wait.
            if members.wait_for(|members| is_down(members)).await.is_err() {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            biased;
            response = answer => response,
            () = death => Response::Refused(Refusal::TimedOut {
                detail: format!("node {node} went down before it answered"),
            }),
        }
    }

    /// Looks at this node's switches, then asks all other attached nodes at once.
    async fn search(&self, channel: &str) -> Search {
        let members = self.peers.members().borrow().clone();
        let local = self.peers.local();
        // A silent switch here must not hold up commands for the calls of other switches.
        let mut here = pin!(self.find_here(channel));
        let prompt = timeout(Duration::from_millis(FIND_TIMEOUT_MS), here.as_mut()).await;
        let is_pending = prompt.is_err();
        if let Ok(Some(info)) = prompt {
            return Search::Found(Box::new(info), local);
        }
        let mut asked = JoinSet::new();
        let mut full_members = BTreeSet::new();
        for member in members
            .all
            .values()
            .filter(|member| member.id != local && is_attached_somewhere(member))
        {
            let (peers, node) = (self.peers.clone(), member.id);
            full_members.extend((member.role == Role::Full).then_some(node));
            let request = Request::FindChannel { channel: channel.to_owned() };
            asked.spawn(request_id::done_for(request_id::current(), async move {
                (node, peers.request(node, request, Duration::from_millis(FIND_TIMEOUT_MS)).await)
            }));
        }
        let (mut unsure, mut at_edge) = (None, None);
        while let Some(answer) = asked.join_next().await {
            let Ok((node, response)) = answer else { continue };
            let is_full = full_members.remove(&node);
            match response {
                Response::Channel(Some(info)) if is_full => {
                    return Search::Found(Box::new(info), node);
                }
                Response::Channel(Some(info)) if self.may_touch(node, &info.switch) => {
                    at_edge = Some(Search::Found(Box::new(info), node));
                }
                Response::Channel(_) => {}
                Response::Refused(refusal) => unsure = Some(refusal),
                _ => unsure = Some(not_understood(node)),
            }
            // An edge that claims a channel of others does not get its commands.
            if full_members.is_empty()
                && let Some(found) = at_edge.take()
            {
                return found;
            }
        }
        if is_pending && let Some(info) = here.await {
            return Search::Found(Box::new(info), local);
        }
        if let Some(found) = at_edge {
            return found;
        }
        if let Some(refusal) = unsure {
            return Search::Unsure(refusal);
        }
        self.unattended(&members).unwrap_or(Search::Nowhere)
    }

    /// A channel that is found at the first attempt, wherever it is.
    pub(super) async fn find_now(&self, channel: &str) -> Option<ChannelInfo> {
        match self.search(channel).await {
            Search::Found(info, _) => Some(*info),
            _ => None,
        }
    }

    /// A channel on a switch that this node is attached to. Asks the switch if no event has
    /// reported it yet.
    pub(super) async fn find_here(&self, channel: &str) -> Option<ChannelInfo> {
        for switch in self.attached() {
            let table = switch.table();
            let known = table.info(channel).or_else(|| {
                // It may be the uuid derived from a call's idempotency key.
                table.info(&table.started_as(channel)?.info.uuid)
            });
            if known.is_some() {
                return known;
            }
        }
        for switch in self.attached() {
            // If the switch does not answer, the channel counts as unknown.
            let _ = switch.learn(channel).await;
            let learnt = switch.table().info(channel);
            if learnt.is_some() {
                return learnt;
            }
        }
        None
    }

    /// A switch without an attached node, which may have the channel.
    fn unattended(&self, members: &Members) -> Option<Search> {
        let mut out_of_reach = None;
        for name in self.switch_names(members) {
            if self.attached_node(members, &name).is_some() {
                continue;
            }
            let unavailable = |detail: &str| Refusal::SwitchUnavailable {
                switch: name.clone(),
                detail: detail.to_owned(),
            };
            if members.reach(&name) {
                return Some(Search::Unsure(unavailable("a node is about to attach to it")));
            }
            out_of_reach = Some(Search::OutOfReach(unavailable(
                "no node can reach it, and the channel may be there",
            )));
        }
        out_of_reach
    }

    /// A switch and the node attached to it. Waits for one if there is none yet.
    pub(super) async fn attached_to(
        &self,
        switch: Option<&str>,
    ) -> Result<(String, NodeId), Refusal> {
        let deadline = Instant::now() + Duration::from_millis(COMMAND_DEADLINE_MS);
        loop {
            let members = self.peers.members().borrow().clone();
            let names = self.switch_names(&members);
            if let Some(name) = switch
                && !names.contains(name)
            {
                return Err(Refusal::UnknownSwitch { switch: name.to_owned() });
            }
            let wanted = names.iter().filter(|name| switch.is_none_or(|switch| switch == *name));
            for name in wanted {
                if let Some(node) = self.attached_node(&members, name) {
                    return Ok((name.clone(), node));
                }
            }
            if Instant::now() >= deadline {
                let detail = match switch {
                    Some(_) => "no node is attached to it",
                    None if names.is_empty() => {
                        "this cluster has no switch. Run `fipple up` or `fipple switch add`"
                    }
                    None => "no node is attached to any switch",
                };
                let (switch, detail) = (switch.unwrap_or("(any)").to_owned(), detail.to_owned());
                return Err(Refusal::SwitchUnavailable { switch, detail });
            }
            sleep(Duration::from_millis(COMMAND_RETRY_MS)).await;
        }
    }

    /// Whether a switch itself keeps the ids of the commands that it ran.
    fn is_strict(&self, switch: &str) -> bool {
        let members = self.peers.members().borrow().clone();
        let attached = self.attached_node(&members, switch);
        // While no node is attached, use the last one's report.
        let who =
            members.all.values().filter(|member| attached.is_none_or(|node| node == member.id));
        let facts = who.flat_map(|member| &member.switches).filter(|fact| fact.name == switch);
        let mut fences = facts.filter_map(|fact| fact.fence).peekable();
        fences.peek().is_some() && fences.all(|fence| fence == Fence::Strict)
    }

    /// All switches that any node is configured for.
    fn switch_names(&self, members: &Members) -> BTreeSet<String> {
        let theirs =
            members.all.values().flat_map(|member| &member.switches).map(|fact| fact.name.clone());
        theirs.chain(self.switches.all().iter().map(|switch| switch.config.name.clone())).collect()
    }

    /// The node attached to a switch. About itself, this node trusts its own state.
    pub(super) fn attached_node(&self, members: &Members, switch: &str) -> Option<NodeId> {
        if self.switches.get(switch).is_some_and(|switch| switch.is_attached()) {
            return Some(self.peers.local());
        }
        attached_node(members, switch).filter(|node| *node != self.peers.local())
    }

    fn started_at_ms(&self, node: NodeId) -> u64 {
        self.peers.members().borrow().all.get(&node).map_or(0, |member| member.started_at_ms)
    }
}

/// The node that says that it is attached to a switch.
pub(super) fn attached_node(members: &Members, switch: &str) -> Option<NodeId> {
    members.attached_to(switch).next().map(|member| member.id)
}

/// Whether a node may know channels.
pub(super) fn is_attached_somewhere(member: &Member) -> bool {
    let attached = member.switches.iter().any(|fact| fact.link == SwitchLink::Attached);
    attached && member.state != MemberState::Down
}

fn is_up(members: &Members, node: NodeId) -> bool {
    members.all.get(&node).is_none_or(|member| member.state != MemberState::Down)
}

/// Whether it is harmless to run the command twice.
fn may_run_twice(command: &ChannelCommand) -> bool {
    match command {
        ChannelCommand::Answer
        | ChannelCommand::Hangup { .. }
        | ChannelCommand::Park
        | ChannelCommand::Set { .. }
        | ChannelCommand::Break
        | ChannelCommand::Mute
        | ChannelCommand::Unmute
        | ChannelCommand::Record { .. } => true,
        ChannelCommand::Play { .. }
        | ChannelCommand::Transfer { .. }
        | ChannelCommand::Bridge { .. }
        | ChannelCommand::Intercept { .. }
        | ChannelCommand::Execute { .. }
        | ChannelCommand::Hold
        | ChannelCommand::Unhold
        | ChannelCommand::Dtmf { .. }
        | ChannelCommand::StopRecording { .. }
        | ChannelCommand::CollectDigits(_) => false,
    }
}

pub(super) fn text(response: Response) -> Result<String, Refusal> {
    match accepted(response)? {
        Response::Text(text) => Ok(text),
        _ => Ok(String::new()),
    }
}

fn not_understood(node: NodeId) -> Refusal {
    Refusal::Unreachable { node, detail: "it sent an unexpected answer".to_owned() }
}
