//! The calls that this node owns, and their flows.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fipple_cluster::counters::Gauge;
use fipple_cluster::net::Locked;
use fipple_cluster::planted::Bugs;
use fipple_protocol::NodeId;
use fipple_protocol::call::{
    CallEffect, CallInput, CallMachine, DecidedStep, Flow, Origin, Place, StepOutcome,
};
use fipple_protocol::peer::{
    CallEvent, CallEventKind, CallSnapshot, ChannelInfo, Refusal, Request, Response,
};
use tokio::time::{Instant, interval};

use super::attendance::{Attendance, Turn, UNKNOWN};
use super::callflow::{AccountCall, Callflows, SwitchStore};
use super::planted::CallBugs;
use super::recovered::{LostCalls, Progress};
use super::route::attached_node;
use crate::attached::peers::{Peers, accepted};
use crate::attached::trace::{Trace, What};
use crate::calls::attendance::OWNED_UNATTENDED_MS;
use crate::switch::run::{RUN_ARGUMENTS_MAX_BYTES, RUN_STEPS_MAX};
use crate::switch::service::Services;

/// The most calls that one node owns. A node is designed for 5,000, but a sole survivor may inherit
/// those of a whole cluster.
pub const OWNED_MAX_CALLS: usize = 65_536;

/// Above this many owned calls, a node accepts none from edges, which then own them themselves. A
/// stolen edge could invent calls.
pub const OWNED_WITH_EDGES_MAX_CALLS: usize = OWNED_MAX_CALLS / 10;

/// How often owned calls are looked at for timers that are due, in milliseconds.
pub const FLOW_TIMER_MS: u64 = 250;

/// How long a node may take to answer a step request, in milliseconds. It is shorter than
/// `STEP_ANSWER_MS`, after which the flow asks again.
pub const STEP_REQUEST_TIMEOUT_MS: u64 = 1_500;

/// How long an owned call may be quiet before its owner asks whether it still exists, in
/// milliseconds: 5,000 parked calls cost the switch 167 short commands a second.
pub const OWNED_QUIET_MS: u64 = 30_000;

/// How many calls are checked at a time when a switch is back, four times a second: 5,000 calls
/// take 12 s, at a twentieth of the switch's capacity.
pub const OWNED_ASK_BURST: usize = 100;

/// Every call that this node owns.
pub(crate) struct OwnedCalls {
    calls: Mutex<BTreeMap<String, OwnedCall>>,
    flows: BTreeMap<String, Arc<Flow>>,
    peers: Arc<dyn Peers>,
    /// Time zero for the state machines.
    started: Instant,
    count: Gauge,
    trace: Arc<Trace>,
    attendance: Mutex<Attendance>,
    pub(super) lost: Mutex<LostCalls>,
    callflows: Option<Arc<dyn Callflows>>,
    services: Services,
    bugs: CallBugs,
}

struct OwnedCall {
    switch: String,
    /// The node that appointed this one.
    attached: NodeId,
    machine: CallMachine,
    heard_at_ms: u64,
    /// When the switch last confirmed, via the attached node, that the call exists.
    seen_at_ms: u64,
    /// The last known state of its channel, without the texts that are kept elsewhere. Used while
    /// the switch is unreachable.
    info: Box<ChannelInfo>,
    /// When it was last queried because it was missing after its switch came back.
    asked_at_ms: u64,
    /// The origin of the call, if it belongs to an account.
    origin: Option<Box<Origin>>,
}

/// What [`OwnedCalls`] is made of.
pub(crate) struct OwnerParts {
    pub(crate) flows: BTreeMap<String, Arc<Flow>>,
    pub(crate) peers: Arc<dyn Peers>,
    pub(crate) started: Instant,
    pub(crate) count: Gauge,
    pub(crate) trace: Arc<Trace>,
    pub(crate) callflows: Option<Arc<dyn Callflows>>,
    pub(crate) services: Services,
}

impl OwnedCalls {
    pub(crate) fn new(parts: OwnerParts) -> Self {
        let OwnerParts { flows, peers, started, count, trace, callflows, services } = parts;
        Self {
            calls: Mutex::default(),
            flows,
            peers,
            started,
            count,
            trace,
            attendance: Mutex::default(),
            lost: Mutex::default(),
            callflows,
            services,
            bugs: CallBugs::new(Bugs::default()),
        }
    }

    pub(super) fn with_bugs(self, bugs: Bugs) -> Self {
        Self { bugs: CallBugs::new(bugs), ..self }
    }

    /// Each call, with its epoch and the number of steps that it has finished.
    pub(super) fn positions(&self) -> Vec<(String, u64, u32)> {
        let calls = self.calls();
        let machines = calls.iter().map(|(call, owned)| (call.clone(), &owned.machine));
        machines.map(|(call, machine)| (call, machine.epoch(), machine.done())).collect()
    }

    /// The route for commands to an owned call: its switch and the attached node. That is the node
    /// that appointed this one, as long as it reports being attached: another site may have a
    /// switch of the same name.
    pub(crate) fn way_to(&self, call: &str) -> Option<(String, NodeId)> {
        let owned = self.calls().get(call).map(|owned| (owned.switch.clone(), owned.attached));
        let (switch, appointed_by) = owned?;
        let members = self.peers.members().borrow().clone();
        let is_attached = members.attached_to(&switch).any(|one| one.id == appointed_by);
        let other = if is_attached { None } else { attached_node(&members, &switch) };
        Some((switch, other.unwrap_or(appointed_by)))
    }

    /// The epoch under which this node owns a call.
    pub(super) fn epoch(&self, call: &str) -> Option<u64> {
        self.calls().get(call).map(|owned| owned.machine.epoch())
    }

    /// How many calls there are.
    pub(crate) fn len(&self) -> usize {
        self.calls().len()
    }

    /// Takes over a call, or continues one that this node already owns.
    ///
    /// # Errors
    /// If this node has too many calls, has been appointed for this one under a higher epoch, or
    /// owns a call with its UUID on another switch.
    pub(crate) fn appoint(
        self: &Arc<Self>,
        from: NodeId,
        snapshot: &CallSnapshot,
    ) -> Result<(), Refusal> {
        let call = &snapshot.channel.uuid;
        self.bugs.take(snapshot, || self.epoch(call).is_none());
        let now_ms = self.now_ms();
        let effect = {
            let mut calls = self.calls();
            let is_from_edge = from != self.peers.local() && !self.peers.is_full(from);
            let most = if is_from_edge { OWNED_WITH_EDGES_MAX_CALLS } else { OWNED_MAX_CALLS };
            let room = calls.len() < most;
            let is_recovered = snapshot.saved_epoch.is_some();
            match calls.get_mut(call) {
                // Both sides of a partition have placed it. Another node takes this one.
                Some(owned) if owned.switch != snapshot.channel.switch => {
                    let detail = format!("this node owns a call with its UUID on {}", owned.switch);
                    return Err(Refusal::InvalidArgument { detail });
                }
                Some(owned) if owned.machine.epoch() > snapshot.channel.epoch && !is_recovered => {
                    return Err(Refusal::NotOwner { owner: Some(self.peers.local()) });
                }
                Some(owned) if owned.machine.epoch() < snapshot.channel.epoch || is_recovered => {
                    // Pending work belongs to the previous epoch; the channel has the authoritative
                    // state.
                    owned.attached = from;
                    owned.heard_at_ms = now_ms;
                    let (machine, effect) = self.machine(now_ms, snapshot);
                    owned.origin = snapshot.origin.clone();
                    owned.machine = machine;
                    effect
                }
                Some(owned) => {
                    owned.attached = from;
                    if snapshot.channel.flow.as_deref() == Some(Flow::PARK) {
                        owned.handle(call, now_ms, CallInput::TakenByHand);
                    }
                    owned.handle(call, now_ms, CallInput::Appointed(snapshot))
                }
                None if room => {
                    let (machine, effect) = self.machine(now_ms, snapshot);
                    let switch = snapshot.channel.switch.clone();
                    calls.insert(
                        call.clone(),
                        OwnedCall {
                            switch,
                            attached: from,
                            machine,
                            heard_at_ms: now_ms,
                            seen_at_ms: now_ms,
                            info: Box::default(),
                            asked_at_ms: 0,
                            origin: snapshot.origin.clone(),
                        },
                    );
                    effect
                }
                None => {
                    return Err(Refusal::Overloaded {
                        detail: format!("this node already owns {most} calls"),
                    });
                }
            }
        };
        self.see(call, &snapshot.channel);
        self.count.set(self.len() as u64);
        let adopted = snapshot.running.unwrap_or_default();
        self.trace
            .note(call, What::Owns { appointed_by: from, epoch: snapshot.channel.epoch, adopted });
        self.follow(call, effect);
        Ok(())
    }

    /// Creates the state machine that runs a call's steps.
    fn machine(&self, now_ms: u64, snapshot: &CallSnapshot) -> (CallMachine, Option<CallEffect>) {
        let has_flow = snapshot.channel.flow.as_deref() != Some(Flow::PARK);
        if snapshot.origin.is_some() && has_flow && self.callflows.is_some() {
            CallMachine::deciding(now_ms, snapshot)
        } else {
            CallMachine::new(now_ms, snapshot, self.flow(snapshot))
        }
    }

    /// How far a call has come, if this node owns it.
    pub(super) fn progress(&self, call: &str) -> Option<Progress> {
        self.calls().get(call).map(|owned| Progress::of(&owned.machine))
    }

    pub(super) fn peers(&self) -> &dyn Peers {
        &*self.peers
    }

    /// Records the state of a call's channel.
    fn see(&self, call: &str, info: &ChannelInfo) {
        let now_ms = self.now_ms();
        if let Some(owned) = self.calls().get_mut(call) {
            owned.seen_at_ms = now_ms;
            *owned.info = remembered(info);
        }
    }

    /// The last known state of calls whose switches have no attached node, in uuid order, starting
    /// after `after`.
    pub(crate) fn unreachable(&self, after: &str, limit: usize) -> Vec<ChannelInfo> {
        let attendance = self.attendance();
        let rest = (std::ops::Bound::Excluded(after.to_owned()), std::ops::Bound::Unbounded);
        let calls = self.calls();
        let unattended = calls
            .range::<String, _>(rest)
            .filter(|(_, owned)| attendance.is_unattended(&owned.switch));
        let local = self.peers.local();
        unattended.take(limit).map(|(call, owned)| owned.recalled(call, local)).collect()
    }

    /// Passes an input to a call's state machine; does nothing unless this node owns the call.
    pub(crate) fn input(self: &Arc<Self>, call: &str, input: CallInput<'_>) {
        let effect = match self.calls().get_mut(call) {
            Some(owned) => owned.handle(call, self.now_ms(), input),
            None => return,
        };
        self.follow(call, effect);
    }

    /// Handles an event.
    pub(crate) fn event(self: &Arc<Self>, event: &CallEvent) {
        let is_of_namesake =
            self.calls().get(&event.call).is_some_and(|it| it.switch != event.switch);
        if is_of_namesake || self.bugs.ignores_event(event) {
            return;
        }
        let now_ms = self.now_ms();
        if event.call == event.channel
            && let Some(owned) = self.calls().get_mut(&event.call)
        {
            owned.seen_at_ms = now_ms;
            owned.note(&event.kind);
        }
        self.input(&event.call, CallInput::Event(event));
    }

    /// Fires the calls' timers, and checks on calls that have long been quiet. Never returns.
    pub(crate) async fn keep_time(self: Arc<Self>) {
        let mut tick = interval(Duration::from_millis(FLOW_TIMER_MS));
        loop {
            tick.tick().await;
            self.look_after_switches();
            let now_ms = self.now_ms();
            let mut effects = Vec::new();
            let attendance = self.attendance();
            let mut to_ask = OWNED_ASK_BURST;
            for (call, owned) in self.calls().iter_mut() {
                let ask_before_ms = attendance.ask_if_seen_before_ms(&owned.switch, now_ms);
                let is_missing = ask_before_ms
                    .is_some_and(|before_ms| owned.seen_at_ms.max(owned.asked_at_ms) < before_ms);
                if is_missing && to_ask > 0 {
                    to_ask -= 1;
                    owned.asked_at_ms = now_ms;
                    effects.push((call.clone(), Some(CallEffect::AskSnapshot)));
                } else if owned.machine.timer_ms().is_some_and(|due_ms| due_ms <= now_ms) {
                    effects.push((call.clone(), owned.handle(call, now_ms, CallInput::Timer)));
                } else if owned.heard_at_ms + OWNED_QUIET_MS <= now_ms {
                    owned.heard_at_ms = now_ms;
                    effects.push((call.clone(), Some(CallEffect::AskSnapshot)));
                }
            }
            drop(attendance);
            for (call, effect) in effects {
                self.follow(&call, effect);
            }
        }
    }

    /// Checks on all calls, and forgets those that other nodes have taken over.
    pub(crate) fn ask_after_all(self: &Arc<Self>) {
        let calls: Vec<_> = self.calls().keys().cloned().collect();
        for call in calls {
            self.follow(&call, Some(CallEffect::AskSnapshot));
        }
    }

    fn follow(self: &Arc<Self>, call: &str, effect: Option<CallEffect>) {
        match effect {
            None => {}
            Some(CallEffect::Forget) => {
                // The lock was released after `handle()`. No appointment can slip in between only
                // because one thread runs both, without an await.
                self.calls().remove(call);
                self.count.set(self.len() as u64);
            }
            Some(effect) => {
                fipple_cluster::spawn(self.clone().carry_out(call.to_owned(), effect));
            }
        }
    }

    /// Carries a request to the attached node and its answer back to the machine.
    async fn carry_out(self: Arc<Self>, call: String, effect: CallEffect) {
        let Some((switch, attached)) = self.way_to(&call) else { return };
        let deadline = Duration::from_millis(STEP_REQUEST_TIMEOUT_MS);
        match effect {
            CallEffect::Decide { step, place } => match self.decide(&call, place).await {
                Ok(steps) => self.input(&call, CallInput::Planned { step, steps: &steps }),
                // The machine asks again.
                Err(refusal) => {
                    tracing::warn!(call, step, "cannot decide the call's next step yet: {refusal}");
                }
            },
            CallEffect::RunStep { epoch, step, application, argument, extras } => {
                let request = Request::RunStep {
                    switch,
                    call: call.clone(),
                    epoch,
                    step,
                    application,
                    argument,
                    extras,
                    following: self.following(&call, step),
                    planned: self.planned(&call, step),
                };
                let answer = accepted(self.peers.request(attached, request, deadline).await);
                if let Err(refusal) = &answer {
                    self.trace.note(&call, What::of_step(epoch, step, &Err(refusal.clone())));
                }
                if matches!(answer, Err(Refusal::UnknownChannel { .. })) {
                    self.note_gone(&call);
                }
                let outcome = outcome_of(&call, step, answer);
                self.input(&call, CallInput::Step { epoch, step, outcome });
            }
            CallEffect::AskSnapshot => {
                let request = Request::Snapshot { switch, call: call.clone() };
                let response = self.peers.request(attached, request, deadline).await;
                if self.bugs.ignores_response(&response) {
                    return;
                }
                match response {
                    Response::Snapshot(Some(snapshot))
                        if snapshot.channel.owner != Some(self.peers.local()) =>
                    {
                        self.lose(&call, snapshot.channel.epoch);
                    }
                    // The epoch was raised, and the appointment did not arrive.
                    Response::Snapshot(Some(snapshot))
                        if self
                            .epoch(&call)
                            .is_some_and(|epoch| epoch < snapshot.channel.epoch) =>
                    {
                        if let Err(refusal) = self.appoint(attached, &snapshot) {
                            tracing::debug!(call, "cannot continue the call: {refusal}");
                        }
                    }
                    Response::Snapshot(snapshot) => {
                        match &snapshot {
                            Some(snapshot) => self.see(&call, &snapshot.channel),
                            None => self.note_gone(&call),
                        }
                        self.input(&call, CallInput::Snapshot(snapshot.as_ref()));
                    }
                    response => tracing::debug!(call, "got no snapshot of the call: {response:?}"),
                }
            }
            CallEffect::Forget => {}
        }
    }

    /// The steps that can travel with this one.
    fn following(&self, call: &str, step: u32) -> Option<Vec<(String, String)>> {
        let calls = self.calls();
        let mut bytes = 0;
        let steps = calls.get(call)?.machine.following(step).iter().take(RUN_STEPS_MAX - 1);
        let steps = steps.take_while(|step| {
            bytes += step.argument.len();
            bytes <= RUN_ARGUMENTS_MAX_BYTES
        });
        let steps: Vec<_> =
            steps.map(|step| (step.application.clone(), step.argument.clone())).collect();
        Some(steps).filter(|steps| !steps.is_empty())
    }

    /// The same for a callflow.
    fn planned(&self, call: &str, step: u32) -> Option<Vec<DecidedStep>> {
        let steps = self.calls().get(call)?.machine.planned(step).to_vec();
        Some(steps).filter(|steps| !steps.is_empty())
    }

    /// Lets the account's callflow decide the next steps of a call.
    async fn decide(&self, call: &str, place: Option<Place>) -> Result<Vec<DecidedStep>, Refusal> {
        let place = self.bugs.place(call, place);
        let known = {
            let calls = self.calls();
            let owned = calls.get(call);
            owned.map(|owned| {
                // A step depends on whether the call has been answered.
                let state = owned.info.state.clone();
                let channel = ChannelInfo { state, ..owned.recalled(call, self.peers.local()) };
                (channel, owned.origin.clone())
            })
        };
        let (Some((channel, Some(origin))), Some(callflows)) = (known, &self.callflows) else {
            return Ok(Vec::new());
        };
        let switch = SwitchStore { way: super::callflow::Way::Owner(self), call };
        let account_call = AccountCall { channel, origin: *origin, place, switch };
        callflows.plan(&account_call).await
    }

    /// Checks whether a node is attached to each switch with owned calls. If none is, the calls are
    /// kept.
    fn look_after_switches(self: &Arc<Self>) {
        let mut switches = BTreeSet::new();
        // Copy the name once per switch, not once per call on every tick.
        for owned in self.calls().values() {
            if !switches.contains(&owned.switch) {
                switches.insert(owned.switch.clone());
            }
        }
        let turns = {
            let members = self.peers.members().borrow().clone();
            self.attendance().observe(self.now_ms(), &members, &switches)
        };
        for (switch, turn) in turns {
            match turn {
                Turn::Unattended => {
                    tracing::warn!(
                        switch,
                        "no node is attached to the switch; this node keeps its calls for now"
                    )
                }
                Turn::Attended { restarted } => {
                    tracing::info!(switch, restarted, "a node is attached to the switch again");
                }
                Turn::GivenUp => self.give_up(&switch),
            }
        }
    }

    /// Forgets all calls of a switch that has long been unreachable.
    fn give_up(self: &Arc<Self>, switch: &str) {
        let calls = self.calls();
        let given_up = calls.iter().filter(|(_, owned)| owned.switch == switch);
        let given_up: Vec<_> = given_up.map(|(call, _)| call.clone()).collect();
        drop(calls);
        let seconds = OWNED_UNATTENDED_MS / 1_000;
        tracing::warn!(
            switch,
            calls = given_up.len(),
            "no node has reached the switch for {seconds} s: giving up its calls, even if some \
             are still up"
        );
        for call in given_up {
            let text = format!("gave up the call: no node has reached the switch for {seconds} s");
            self.trace.note(&call, What::Gate { text: text.into() });
            self.follow(&call, Some(CallEffect::Forget));
        }
    }

    /// Notes that a call has ended without an event.
    fn note_gone(&self, call: &str) {
        let attendance = self.attendance();
        let Some((switch, seen_at_ms)) =
            self.calls().get(call).map(|owned| (owned.switch.clone(), owned.seen_at_ms))
        else {
            return;
        };
        let cause = attendance.cause(&switch, seen_at_ms);
        tracing::info!(call, switch, cause, "the call ended, but no event said so");
        if cause != UNKNOWN {
            self.report_lost(call);
            self.remember_lost(call);
        }
        self.trace.note(call, What::HungUp { cause: cause.into() });
    }

    /// Reports the legs of a call that died with its switch.
    fn report_lost(&self, call: &str) {
        let calls = self.calls();
        let Some(owned) = calls.get(call) else { return };
        let first = owned.recalled(call, self.peers.local());
        let account = owned.origin.as_ref().map(|origin| origin.account.as_str());
        let second = first.bridged_to.clone().map(|uuid| ChannelInfo {
            uuid,
            bridged_to: Some(call.to_owned()),
            direction: "outbound".to_owned(),
            ..first.clone()
        });
        for leg in [Some(first), second].iter().flatten() {
            self.services.iter().for_each(|all| all.lost(leg, account.unwrap_or_default()));
        }
    }

    /// Forgets a call that another node owns under this epoch, unless it has come back since under
    /// a higher one.
    fn lose(self: &Arc<Self>, call: &str, epoch: u64) {
        let is_lost = self.calls().get(call).is_some_and(|owned| owned.machine.epoch() <= epoch);
        if is_lost {
            self.trace.note(call, What::Lost { epoch });
            self.follow(call, Some(CallEffect::Forget));
        }
    }

    /// The flow that a call asks for. If this node does not know the flow, the call waits for
    /// commands: its intent is unknown, and commands can still save it.
    fn flow(&self, snapshot: &CallSnapshot) -> Arc<Flow> {
        let name = snapshot.channel.flow.as_deref().unwrap_or(Flow::WELCOME);
        let known = self.flows.get(name).or_else(|| {
            tracing::error!(
                call = snapshot.channel.uuid,
                flow = name,
                "this node has no such flow, so the call waits: define the flow on every node, \
                 and restart it"
            );
            self.flows.get(Flow::PARK)
        });
        known
            .cloned()
            .unwrap_or_else(|| Arc::new(Flow { name: name.to_owned(), steps: Vec::new() }))
    }

    fn calls(&self) -> MutexGuard<'_, BTreeMap<String, OwnedCall>> {
        self.calls.locked()
    }

    /// To be locked before the calls.
    fn attendance(&self) -> MutexGuard<'_, Attendance> {
        self.attendance.locked()
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

impl OwnedCall {
    fn handle(&mut self, call: &str, now_ms: u64, input: CallInput<'_>) -> Option<CallEffect> {
        self.heard_at_ms = now_ms;
        let machine = &mut self.machine;
        match isolate(call, || machine.handle(now_ms, input)) {
            Some(effect) => effect,
            // Without its flow the call can still be commanded.
            None => machine.handle(now_ms, CallInput::TakenByHand),
        }
    }

    /// Updates the last known state from an event.
    fn note(&mut self, kind: &CallEventKind) {
        let info = &mut self.info;
        match kind {
            CallEventKind::Answered => "active".clone_into(&mut info.state),
            CallEventKind::Bridged { other } => {
                info.bridged_to = Some(other.clone());
                info.parked = false;
            }
            CallEventKind::Unbridged => info.bridged_to = None,
            CallEventKind::Parked => info.parked = true,
            CallEventKind::Executing { application, .. } => {
                info.application = Some(application.clone())
            }
            CallEventKind::Executed { .. } => info.application = None,
            CallEventKind::Step { result, .. } if result.ends_application() => {
                info.application = None;
            }
            CallEventKind::Dtmf { .. }
            | CallEventKind::HungUp { .. }
            | CallEventKind::Gap
            | CallEventKind::Step { .. } => {}
        }
    }

    /// The call as it was when its switch was last reached.
    fn recalled(&self, call: &str, owner: NodeId) -> ChannelInfo {
        let info = &*self.info;
        ChannelInfo {
            uuid: call.to_owned(),
            switch: self.switch.clone(),
            call: if info.call.is_empty() { call.to_owned() } else { info.call.clone() },
            owner: Some(owner),
            state: ChannelInfo::UNREACHABLE.to_owned(),
            done: self.machine.done(),
            epoch: self.machine.epoch(),
            ..info.clone()
        }
    }
}

/// A channel without the data that its owner keeps elsewhere: a node may own tens of thousands.
fn remembered(info: &ChannelInfo) -> ChannelInfo {
    let call = if info.call == info.uuid { String::new() } else { info.call.clone() };
    ChannelInfo { uuid: String::new(), switch: String::new(), call, ..info.clone() }
}

/// A panic ends the flow of one call, never the node.
fn isolate<T>(call: &str, work: impl FnOnce() -> T) -> Option<T> {
    let result = catch_unwind(AssertUnwindSafe(work));
    if result.is_err() {
        tracing::error!(call, "a bug in fipple stopped the call's flow");
    }
    result.ok()
}

fn outcome_of(call: &str, step: u32, answer: Result<Response, Refusal>) -> StepOutcome {
    let Err(refusal) = answer else { return StepOutcome::Accepted };
    tracing::debug!(call, step, "the switch did not accept the step: {refusal}");
    match refusal {
        Refusal::NotOwner { .. } | Refusal::UnknownChannel { .. } => StepOutcome::Lost,
        // A snapshot will show the call's current epoch and owner.
        Refusal::TimedOut { .. } | Refusal::Fenced { .. } => StepOutcome::Unknown,
        Refusal::InvalidArgument { .. }
        | Refusal::SwitchRefused { .. }
        | Refusal::Repeated { .. }
        | Refusal::KeyReused { .. } => {
            tracing::error!(
                call,
                step,
                "the call's flow has stopped, and the call waits: {refusal}"
            );
            StepOutcome::Refused
        }
        Refusal::UnknownSwitch { .. }
        | Refusal::SwitchUnavailable { .. }
        | Refusal::Overloaded { .. }
        | Refusal::NotUnderstood { .. }
        | Refusal::Unreachable { .. } => StepOutcome::NotSent,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_ends_one_flow_only() {
        assert_eq!(isolate("a", || 1), Some(1));
        assert_eq!(isolate::<u32>("a", || panic!("a flow went wrong")), None);
    }
}
