//! The state machine that runs one call's flow on the node that owns the call.
//!
//! Call [`CallMachine::handle`] with one input, then carry out the effect it returns, if any; the
//! constructors may return one too. Feed the outcome back as a later input. After each input, set a
//! timer for [`CallMachine::timer_ms`] and pass [`CallInput::Timer`] when it fires. The machine
//! does no I/O and reads no clock.

use std::sync::Arc;

use super::plan::Plan;
use super::{DecidedStep, Flow, Place, Step, StepExtras, parse_step_uuid};
use crate::peer::{CallEvent, CallEventKind, CallSnapshot, StepResult};

/// How long the owner waits for the answer to a request before it asks for a snapshot, in
/// milliseconds. An answer takes two hops and one switch command: normally a few milliseconds.
pub const STEP_ANSWER_MS: u64 = 2_000;

/// The pause before a step that could not be sent is tried again, in milliseconds: most often the
/// switch is being attached to another node, which takes about a second.
pub const STEP_RETRY_MS: u64 = 500;

/// How long a step may run before the owner first polls it, in milliseconds. An event reports the
/// end of a step; polling covers a lost event.
pub const STEP_POLL_FIRST_MS: u64 = 2_000;

/// The same for a step that an earlier owner sent, in milliseconds: it may have been refused just
/// after it was seen running (`tests/fixtures/freeswitch/README.md`, "Takeover", step 5 of the
/// recipe), and the caller would wait.
pub const STEP_ADOPTED_POLL_MS: u64 = 500;

/// How many polls in a row must find a step neither running nor done before it is resent. A single
/// poll may have been answered before the step reached the switch. The channel refuses duplicates.
pub const STEP_UNSEEN_POLLS: u32 = 2;

/// The cap on the polling interval, which doubles each time, in milliseconds. At the cap, 5,000
/// calls in long steps cost the switch 167 short commands a second, of the 10,600 that one
/// connection can run (`tests/fixtures/freeswitch/README.md`, "Takeover").
pub const STEP_POLL_LONGEST_MS: u64 = 30_000;

/// Takes one call through its flow.
///
/// Only one request is outstanding: the next step is requested once the previous one is known to be
/// done.
///
/// If the channel checks and marks its steps ([`CallSnapshot::fenced`]), its state is
/// authoritative. Raising the epoch before reading the snapshot stops anything an earlier owner has
/// queued; a step that runs anyway shows in the snapshot and is adopted; and the channel refuses a
/// resent step. Adoption is provisional: the step may have marked itself just before it was
/// refused.
///
/// Without fencing, the machine never has more than one step outstanding on the switch, even if
/// messages are lost or late.
#[derive(Debug)]
pub struct CallMachine {
    call: String,
    steps: Steps,
    epoch: u64,
    done: u32,
    /// The channel itself checks and marks its steps.
    fenced: bool,
    phase: Phase,
}

/// The source of a call's steps.
#[derive(Debug)]
enum Steps {
    /// From a list that every node has.
    Listed(Arc<Flow>),
    /// From a callflow: the owner decides each step when its turn comes.
    Decided {
        /// The last step that is done, as the channel reported it.
        place: Option<Place>,
        /// The latest decision. It stays the same until the channel has answered, because one
        /// number must never mean two steps.
        plan: Plan,
    },
}

/// An input to a [`CallMachine`].
#[derive(Clone, Copy, Debug)]
pub enum CallInput<'a> {
    /// The attached node appoints this node once more, perhaps after events were lost.
    Appointed(&'a CallSnapshot),
    /// Something happened to the call.
    Event(&'a CallEvent),
    /// The outcome of the request to run this step.
    Step {
        /// The epoch under which it was asked for.
        epoch: u64,
        /// The step's number.
        step: u32,
        /// The attached node's answer.
        outcome: StepOutcome,
    },
    /// The answer to [`CallEffect::Decide`]: the call's next step, or none if it has no callflow.
    Decided {
        /// The step's number.
        step: u32,
        /// The step.
        next: Option<&'a DecidedStep>,
    },
    /// The same answer with several steps: each follows whatever the result of the one before is.
    Planned {
        /// The number of the first.
        step: u32,
        /// The steps; none if the call has no callflow.
        steps: &'a [DecidedStep],
    },
    /// The answer to [`CallEffect::AskSnapshot`]; none if the switch has no such channel.
    Snapshot(Option<&'a CallSnapshot>),
    /// A command has transferred the call: its flow ends, but the call continues.
    TakenByHand,
    /// The time of [`CallMachine::timer_ms`] has come.
    Timer,
}

/// The outcome of a request to run a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepOutcome {
    /// The switch has it.
    Accepted,
    /// It was not sent, because the switch is unreachable or overloaded.
    NotSent,
    /// The switch will not run it; the same step would be refused again.
    Refused,
    /// Whether the switch has it is not known.
    Unknown,
    /// Another node owns the call, or the call is gone.
    Lost,
}

/// An action that the caller must carry out for a [`CallMachine`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallEffect {
    /// Let the attached node run this step.
    RunStep {
        /// The epoch under which this node owns the call.
        epoch: u64,
        /// The step's number, from 1.
        step: u32,
        /// The dialplan application.
        application: String,
        /// Its argument.
        argument: String,
        /// Extra data for a callflow step.
        extras: Option<StepExtras>,
    },
    /// Decide the next step of the call's callflow.
    Decide {
        /// The step's number.
        step: u32,
        /// The position and the result of the step before it; none at the start.
        place: Option<Place>,
    },
    /// Ask the attached node for the call's current state.
    AskSnapshot,
    /// The call has ended, or another node owns it.
    Forget,
}

/// What the machine waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// Nothing is left to do.
    Idle,
    /// The decision on this step.
    Deciding { step: u32, until_ms: u64 },
    /// The answer to a request to run this step.
    Asked { step: u32, until_ms: u64 },
    /// A snapshot that tells whether this step reached the switch.
    Unsure { step: u32, until_ms: u64 },
    /// The end of a step that the switch has.
    Running(Running),
    /// The time to retry the next step.
    Paused { until_ms: u64 },
    /// The call is over.
    Ended,
}

/// A step that the switch has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Running {
    step: u32,
    /// An earlier owner sent it.
    adopted: bool,
    poll_at_ms: u64,
    interval_ms: u64,
    /// How many snapshots in a row have shown it neither running nor done.
    unseen: u32,
}

impl CallMachine {
    /// Starts the machine for a call that this node has just come to own. Also returns the first
    /// effect.
    pub fn new(
        now_ms: u64,
        snapshot: &CallSnapshot,
        flow: Arc<Flow>,
    ) -> (Self, Option<CallEffect>) {
        Self::with_steps(now_ms, snapshot, Steps::Listed(flow))
    }

    /// [`CallMachine::new`] for a call that runs a callflow: it asks for each step with
    /// [`CallEffect::Decide`].
    pub fn deciding(now_ms: u64, snapshot: &CallSnapshot) -> (Self, Option<CallEffect>) {
        Self::with_steps(now_ms, snapshot, Steps::Decided { place: None, plan: Plan::default() })
    }

    fn with_steps(
        now_ms: u64,
        snapshot: &CallSnapshot,
        steps: Steps,
    ) -> (Self, Option<CallEffect>) {
        let channel = &snapshot.channel;
        let mut machine = Self {
            call: channel.uuid.clone(),
            steps,
            epoch: channel.epoch,
            done: channel.done,
            fenced: snapshot.fenced,
            phase: Phase::Idle,
        };
        let effect = machine.resume(now_ms, snapshot);
        (machine, effect)
    }

    /// The epoch under which this node owns the call.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// How many steps are done.
    pub fn done(&self) -> u32 {
        self.done
    }

    /// The call's position in its callflow, as last reported by the channel; none without a
    /// callflow.
    pub fn place(&self) -> Option<&Place> {
        match &self.steps {
            Steps::Decided { place, .. } => place.as_ref(),
            Steps::Listed(_) => None,
        }
    }

    /// The steps after this one that need no decision: the rest of a listed flow.
    pub fn following(&self, step: u32) -> &[Step] {
        match &self.steps {
            Steps::Listed(flow) => flow.steps.get(step as usize..).unwrap_or_default(),
            Steps::Decided { .. } => &[],
        }
    }

    /// The same for a callflow: the steps after this one that were decided with it.
    pub fn planned(&self, step: u32) -> &[DecidedStep] {
        match &self.steps {
            Steps::Listed(_) => &[],
            Steps::Decided { plan, .. } => plan.after(step),
        }
    }

    /// Whether the call waits for commands, and no flow decides its steps.
    pub fn is_parked(&self) -> bool {
        matches!(&self.steps, Steps::Listed(flow) if flow.name == Flow::PARK)
    }

    /// When [`CallInput::Timer`] is due, on the clock of [`CallMachine::handle`]; none if nothing
    /// is waited for.
    pub fn timer_ms(&self) -> Option<u64> {
        match self.phase {
            Phase::Idle | Phase::Ended => None,
            Phase::Deciding { until_ms, .. }
            | Phase::Asked { until_ms, .. }
            | Phase::Unsure { until_ms, .. }
            | Phase::Paused { until_ms } => Some(until_ms),
            Phase::Running(running) => Some(running.poll_at_ms),
        }
    }

    /// Handles one input. `now_ms` may come from any monotonic clock.
    pub fn handle(&mut self, now_ms: u64, input: CallInput<'_>) -> Option<CallEffect> {
        if self.phase == Phase::Ended {
            return None;
        }
        match input {
            CallInput::Appointed(snapshot) if snapshot.channel.epoch < self.epoch => None,
            CallInput::Appointed(snapshot) => {
                self.appointed(snapshot);
                self.resume(now_ms, snapshot)
            }
            CallInput::Event(event) => self.event(now_ms, event),
            // The outcome of another epoch's step is irrelevant: the channel refuses such steps.
            CallInput::Step { epoch, .. } if self.fenced && epoch != self.epoch => None,
            // Another node owned the call for a while and it has come back, so the refusal is
            // stale.
            CallInput::Step { epoch, step, outcome: StepOutcome::Lost } if epoch < self.epoch => {
                self.answer(now_ms, step, StepOutcome::NotSent)
            }
            CallInput::Step { step, outcome, .. } => self.answer(now_ms, step, outcome),
            CallInput::Decided { step, next } => {
                self.decided(now_ms, step, next.map(std::slice::from_ref).unwrap_or_default())
            }
            CallInput::Planned { step, steps } => self.decided(now_ms, step, steps),
            CallInput::Snapshot(None) => self.end(),
            CallInput::Snapshot(Some(snapshot)) if snapshot.channel.epoch < self.epoch => None,
            CallInput::Snapshot(Some(snapshot)) => self.resume(now_ms, snapshot),
            CallInput::TakenByHand => {
                self.stop();
                None
            }
            CallInput::Timer => self.timer(now_ms),
        }
    }

    /// Adopts the snapshot's epoch. A fenced channel refuses steps requested under an earlier one,
    /// and the snapshot shows its true progress, because it was read after the epoch was raised.
    fn appointed(&mut self, snapshot: &CallSnapshot) {
        let channel = &snapshot.channel;
        self.fenced = snapshot.fenced;
        if self.fenced && channel.epoch > self.epoch {
            self.done = channel.done;
            self.phase = Phase::Idle;
        }
        self.epoch = channel.epoch;
    }

    /// Reconciles this node's state with the switch's, and continues from there.
    fn resume(&mut self, now_ms: u64, snapshot: &CallSnapshot) -> Option<CallEffect> {
        let known_done = self.done;
        self.done = self.done.max(snapshot.channel.done);
        self.note_place(snapshot.place.as_deref());
        match (snapshot.running, self.phase) {
            (Some(step), Phase::Running(running)) if step == running.step && step > self.done => {
                self.phase = Phase::Running(Running { unseen: 0, ..running });
                None
            }
            (Some(step), phase) if step > self.done => {
                // If this machine requested the step, only the acknowledgement is missing.
                let own = matches!(
                    phase,
                    Phase::Asked { step: asked, .. } | Phase::Unsure { step: asked, .. }
                        if asked == step
                );
                self.run(now_ms, step, !own);
                None
            }
            (_, Phase::Running(running)) if running.step > self.done => {
                self.unseen(now_ms, running)
            }
            // The answer is still on its way, and will tell more than a snapshot that may be older.
            (_, Phase::Asked { step, .. }) if step > self.done => None,
            (_, Phase::Deciding { step, .. }) if step > self.done => None,
            (_, Phase::Idle | Phase::Unsure { .. } | Phase::Paused { .. }) => self.next(now_ms),
            _ if self.done > known_done => self.next(now_ms),
            _ => None,
        }
    }

    /// Handles a step that was sent, but that the switch reports as neither running nor done.
    fn unseen(&mut self, now_ms: u64, running: Running) -> Option<CallEffect> {
        // Without fencing only events reveal a step, and a newly attached node may have missed
        // them.
        if !self.fenced {
            return None;
        }
        // An adopted step was refused just after it marked itself. This machine's own step may only
        // be queued behind other work on the channel, so it is not resent at once.
        if running.adopted || running.unseen + 1 >= STEP_UNSEEN_POLLS {
            return self.next(now_ms);
        }
        self.phase = Phase::Running(Running { unseen: running.unseen + 1, ..running });
        None
    }

    fn event(&mut self, now_ms: u64, event: &CallEvent) -> Option<CallEffect> {
        if event.channel != self.call {
            return None;
        }
        match &event.kind {
            CallEventKind::HungUp { .. } => self.end(),
            CallEventKind::Gap => Some(CallEffect::AskSnapshot),
            CallEventKind::Step { step, epoch, result, done, place } if self.fenced => {
                self.note_place(place.as_deref());
                self.verdict(now_ms, *step, *epoch, *result, *done)
            }
            // The application that wraps a fenced step also ends when it refuses the step.
            CallEventKind::Executing { .. } | CallEventKind::Executed { .. } if self.fenced => None,
            CallEventKind::Executing { application_uuid: Some(uuid), .. } => {
                let (step, _) = parse_step_uuid(&self.call, uuid)?;
                if self.done.checked_add(1) == Some(step)
                    && !matches!(self.phase, Phase::Running { .. })
                {
                    self.run(now_ms, step, false);
                }
                None
            }
            CallEventKind::Executed { application_uuid: Some(uuid), .. } => {
                let (step, _) = parse_step_uuid(&self.call, uuid)?;
                if step <= self.done {
                    return None;
                }
                self.done = step;
                self.next(now_ms)
            }
            _ => None,
        }
    }

    /// Handles the channel's report on a step.
    fn verdict(
        &mut self,
        now_ms: u64,
        step: u32,
        epoch: u64,
        result: StepResult,
        done: u32,
    ) -> Option<CallEffect> {
        let adopted = matches!(
            self.phase,
            Phase::Running(running) if running.adopted && running.step == step
        );
        // A step from an earlier owner that was not adopted has been refused, or belongs to a flow
        // that has ended.
        if step <= self.done || !(epoch == self.epoch || (adopted && epoch < self.epoch)) {
            return None;
        }
        match result {
            StepResult::Done if Some(step) == self.done.checked_add(1) => {
                self.done = step;
                self.next(now_ms)
            }
            StepResult::Stale if adopted && epoch < self.epoch => self.next(now_ms),
            StepResult::Duplicate if done >= step => {
                self.done = done;
                self.next(now_ms)
            }
            // The copy that was sent first is running.
            StepResult::Duplicate => None,
            // The call is hung up or has been sent elsewhere: its flow is over.
            StepResult::Interrupted => {
                self.stop();
                None
            }
            // This node has lost the call, or missed the end of a step. Ask the switch which.
            StepResult::Done | StepResult::Stale | StepResult::Gap => Some(CallEffect::AskSnapshot),
        }
    }

    fn answer(&mut self, now_ms: u64, step: u32, outcome: StepOutcome) -> Option<CallEffect> {
        if outcome == StepOutcome::Lost {
            return self.end();
        }
        // An answer that arrives after the step has ended adds nothing.
        if !matches!(self.phase, Phase::Asked { step: asked, .. } if asked == step) {
            return None;
        }
        match outcome {
            StepOutcome::Accepted => {
                self.run(now_ms, step, false);
                None
            }
            StepOutcome::NotSent => {
                self.phase = Phase::Paused { until_ms: now_ms + STEP_RETRY_MS };
                None
            }
            StepOutcome::Refused => self.refused(now_ms, step),
            StepOutcome::Unknown => self.ask_whether_sent(now_ms, step),
            StepOutcome::Lost => self.end(),
        }
    }

    fn timer(&mut self, now_ms: u64) -> Option<CallEffect> {
        if self.timer_ms().is_none_or(|due_ms| due_ms > now_ms) {
            return None;
        }
        match self.phase {
            Phase::Idle | Phase::Ended => None,
            Phase::Deciding { .. } => self.next(now_ms),
            Phase::Asked { step, .. } | Phase::Unsure { step, .. } => {
                self.ask_whether_sent(now_ms, step)
            }
            Phase::Paused { .. } => self.next(now_ms),
            Phase::Running(running) => {
                let interval_ms = (running.interval_ms * 2).min(STEP_POLL_LONGEST_MS);
                self.phase = Phase::Running(Running {
                    poll_at_ms: now_ms + interval_ms,
                    interval_ms,
                    ..running
                });
                Some(CallEffect::AskSnapshot)
            }
        }
    }

    /// Asks for the step after those that are done, if there is one.
    fn next(&mut self, now_ms: u64) -> Option<CallEffect> {
        let Some(step) = self.done.checked_add(1) else {
            self.phase = Phase::Idle;
            return None;
        };
        let until_ms = now_ms + STEP_ANSWER_MS;
        let (application, argument, extras) = match &self.steps {
            Steps::Listed(flow) => match flow.steps.get(self.done as usize) {
                Some(next) => (next.application.clone(), next.argument.clone(), None),
                None => {
                    self.phase = Phase::Idle;
                    return None;
                }
            },
            Steps::Decided { place, plan } => {
                let place = place.clone().filter(|place| place.step == self.done);
                match plan.step(step, place.as_ref()).cloned() {
                    Some(next) => (next.application, next.argument, Some(next.extras)),
                    // Only the channel knows where the call is in its callflow.
                    None if self.done > 0 && place.is_none() => {
                        return self.ask_whether_sent(now_ms, step);
                    }
                    None => {
                        self.phase = Phase::Deciding { step, until_ms };
                        return Some(CallEffect::Decide { step, place });
                    }
                }
            }
        };
        self.phase = Phase::Asked { step, until_ms };
        Some(CallEffect::RunStep { epoch: self.epoch, step, application, argument, extras })
    }

    /// Records the latest callflow position that the channel has reported.
    fn note_place(&mut self, reported: Option<&Place>) {
        if let (Steps::Decided { place, .. }, Some(reported)) = (&mut self.steps, reported)
            && place.as_ref().is_none_or(|known| known.step < reported.step)
        {
            *place = Some(reported.clone());
        }
    }

    fn decided(&mut self, now_ms: u64, step: u32, decided: &[DecidedStep]) -> Option<CallEffect> {
        if !matches!(self.phase, Phase::Deciding { step: asked, .. } if asked == step) {
            return None;
        }
        if decided.is_empty() {
            self.stop();
            return None;
        }
        if let Steps::Decided { plan, .. } = &mut self.steps {
            *plan = Plan::new(step, decided.to_vec());
        }
        self.next(now_ms)
    }

    /// Handles a step that the switch refused. A listed flow ends, and the call waits for commands.
    /// No client controls an account's calls, so those calls end too.
    fn refused(&mut self, now_ms: u64, step: u32) -> Option<CallEffect> {
        match &mut self.steps {
            Steps::Listed(flow) => {
                self.phase = Phase::Idle;
                *flow = Arc::new(Flow { name: flow.name.clone(), steps: Vec::new() });
                None
            }
            Steps::Decided { plan, .. } => {
                plan.hang_up_at(step);
                self.next(now_ms)
            }
        }
    }

    fn run(&mut self, now_ms: u64, step: u32, adopted: bool) {
        debug_assert!(step > self.done, "cannot run step {step}: {} steps are done", self.done);
        let interval_ms = if adopted { STEP_ADOPTED_POLL_MS } else { STEP_POLL_FIRST_MS };
        let poll_at_ms = now_ms + interval_ms;
        self.phase = Phase::Running(Running { step, adopted, poll_at_ms, interval_ms, unseen: 0 });
    }

    /// Ends the flow; the call continues without one.
    fn stop(&mut self) {
        self.phase = Phase::Idle;
        let park = Flow { name: Flow::PARK.to_owned(), steps: Vec::new() };
        self.steps = Steps::Listed(Arc::new(park));
    }

    fn ask_whether_sent(&mut self, now_ms: u64, step: u32) -> Option<CallEffect> {
        self.phase = Phase::Unsure { step, until_ms: now_ms + STEP_ANSWER_MS };
        Some(CallEffect::AskSnapshot)
    }

    fn end(&mut self) -> Option<CallEffect> {
        self.phase = Phase::Ended;
        Some(CallEffect::Forget)
    }
}

#[cfg(test)]
#[path = "machine_tests.rs"]
mod tests;
