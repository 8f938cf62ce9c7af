//! One node's side of a gate: see [`super`] for the rules.

use super::{Cluster, Effect, GateMessage, Holder, Input, Intent, Reply, Standing, Tenure, Why};
use crate::NodeId;

#[cfg(test)]
#[path = "machine_tests.rs"]
mod tests;

/// How often the gate is read, in milliseconds. This also checks the command connection. A read
/// takes 0.1 ms, so even ten nodes put no real load on a switch.
pub const GATE_CHECK_MS: u64 = 2_000;

/// How long a read stays valid after it was sent, in milliseconds: three checks, so that losing one
/// on a bad link is harmless. A node that has lost the gate stops within this time.
pub const GATE_UNREAD_MS: u64 = 3 * GATE_CHECK_MS;

/// How long the holder of a slow switch stays attached without a read, in milliseconds. Until then
/// it only stops sending commands, because such a switch cannot afford another takeover of all its
/// calls. Longer than any reply may take, and shorter than a lease.
pub const GATE_DETACH_MS: u64 = 30_000;

/// How long a free gate is reserved for the preferred node, and how long an unknown holder is left
/// alone, in milliseconds. A healthy preferred node takes the gate within two checks.
pub const GATE_PATIENCE_MS: u64 = 3 * GATE_CHECK_MS;

/// How long a holder has to answer, in milliseconds. An event arrives in 17 to 54 ms, though in 1.4
/// s behind a blocking `api` on its connection (`tests/fixtures/freeswitch/README.md`, "Takeover").
/// A full command queue ahead of the answer takes the switch 0.4 s.
pub const GATE_ANSWER_MS: u64 = 1_000;

/// How long a challenger waits for the echo of its own question, in milliseconds. This is far more
/// than a healthy switch needs, and an answer would be just as late.
pub const GATE_ECHO_MS: u64 = 3 * GATE_ANSWER_MS;

/// The pause after a command was not sent because the queue was full, in milliseconds. The switch
/// drains a full queue in 0.4 s.
pub const GATE_RETRY_MS: u64 = 500;

/// Most questions held back until the gate has been read: one from each of the few other nodes that
/// reach a switch.
pub const GATE_QUESTIONS_MAX: usize = 8;

/// The gate of one run of a switch, over one connection to it, as one node sees it.
#[derive(Debug)]
pub struct Gate {
    /// The tenure of this node's latest attempt to take the gate. Any other tenure of this node
    /// belongs to an earlier connection.
    tenure: Tenure,
    /// The nonce of the last question.
    nonce: u64,
    stage: Stage,
    under_way: Option<UnderWay>,
    /// When to read the gate next.
    read_at_ms: u64,
    /// Whether the read in flight may predate a message received since.
    read_again: bool,
    /// No command is sent before this.
    resume_at_ms: u64,
    /// Who held the gate when it was last read.
    seen: Option<Holder>,
    vacancy: Option<Vacancy>,
    /// After a holder has answered, the earliest time for the next question.
    ask_again_at_ms: u64,
    /// Nonces of questions for this node that wait until it has read the gate.
    questions: Vec<u64>,
    /// The last nonce that was answered: a question is heard on every connection.
    answered: Option<u64>,
    is_switch_slow: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Not attached.
    Standby,
    /// A holder that is thought to be gone has been asked.
    Asking(Question),
    /// The gate is being taken.
    Taking { from: Option<NodeId> },
    /// Attached. The gate named this node at or after this time.
    Attached { held_at_ms: u64 },
    /// Not attached any more, and the gate is to be freed.
    LettingGo { tenure: Tenure, for_good: bool },
    /// Nothing is left to do.
    Ended,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Question {
    holder: Tenure,
    nonce: u64,
    /// The deadline for the echo of this node's own question.
    echo_by_ms: u64,
    /// The deadline for the answer, counted from the echo.
    silent_at_ms: Option<u64>,
}

/// The command that the switch has not answered yet.
#[derive(Clone, Copy, Debug)]
struct UnderWay {
    sent_at_ms: u64,
}

/// A gate that may be taken.
#[derive(Clone, Copy, Debug)]
struct Vacancy {
    holder: Holder,
    since_ms: u64,
}

impl Gate {
    /// Starts with the gate's state unknown. `random` keeps answers to earlier questions, and
    /// commands about this node's earlier tenures, from matching.
    pub fn new(node: NodeId, now_ms: u64, random: u64) -> Self {
        Self {
            tenure: Tenure { node, number: random },
            nonce: random,
            stage: Stage::Standby,
            under_way: None,
            read_at_ms: now_ms,
            read_again: false,
            resume_at_ms: now_ms,
            seen: None,
            vacancy: None,
            ask_again_at_ms: now_ms,
            questions: Vec::new(),
            answered: None,
            is_switch_slow: false,
        }
    }

    /// Says whether the switch has been slow lately: see [`GATE_DETACH_MS`].
    pub fn set_slow(&mut self, is_slow: bool) {
        self.is_switch_slow = is_slow;
    }

    /// When [`Input::Timer`] is due, on the clock of [`Gate::handle`]; none if nothing but an input
    /// is waited for.
    pub fn timer_ms(&self) -> Option<u64> {
        let next_ms = match self.stage {
            _ if self.under_way.is_some() => None,
            Stage::Standby | Stage::Attached { .. } => Some(self.read_at_ms),
            Stage::Asking(question) => Some(question.silent_at_ms.unwrap_or(question.echo_by_ms)),
            Stage::Taking { .. } | Stage::LettingGo { .. } => Some(self.resume_at_ms),
            Stage::Ended => None,
        };
        let next_ms = next_ms.map(|next_ms| next_ms.max(self.resume_at_ms));
        next_ms.into_iter().chain(self.detach_at_ms()).min()
    }

    /// When this node detaches unless it reads the gate; none if it is not attached.
    pub fn detach_at_ms(&self) -> Option<u64> {
        let grace_ms = if self.is_switch_slow { GATE_DETACH_MS - GATE_UNREAD_MS } else { 0 };
        self.may_command_until_ms().map(|until_ms| until_ms + grace_ms)
    }

    /// Until when this node may command the switch, as far as it knows now; none if it is not
    /// attached. The time is past while a reading is overdue.
    pub fn may_command_until_ms(&self) -> Option<u64> {
        match self.stage {
            Stage::Attached { held_at_ms } => Some(held_at_ms + GATE_UNREAD_MS),
            _ => None,
        }
    }

    /// Handles one input and returns the effects, which must be carried out in order. `now_ms` may
    /// come from any monotonic clock.
    pub fn handle(&mut self, now_ms: u64, cluster: &impl Cluster, input: Input) -> Vec<Effect> {
        let mut effects = Vec::new();
        if self.stage == Stage::Ended {
            return effects;
        }
        self.stop_if_unread(now_ms, &mut effects);
        match input {
            Input::Timer => {}
            Input::ClusterChanged => self.look_at_vacancy(now_ms, cluster),
            Input::Reply(reply) => self.replied(now_ms, cluster, reply, &mut effects),
            Input::NotSent => {
                self.under_way = None;
                self.resume_at_ms = now_ms + GATE_RETRY_MS;
            }
            Input::Heard(message) => self.heard(now_ms, message, &mut effects),
            Input::Refused => {
                if matches!(self.stage, Stage::Attached { .. }) {
                    self.read_soon(now_ms);
                }
            }
            Input::GiveUp => {
                if self.detach(Why::GaveUp, &mut effects) {
                    self.stage = Stage::LettingGo { tenure: self.tenure, for_good: true };
                }
            }
            Input::ConnectionLost => {
                self.detach(Why::ConnectionLost, &mut effects);
                self.end(&mut effects);
                return effects;
            }
        }
        self.let_go_if_unwanted(cluster, &mut effects);
        self.go_on(now_ms, cluster, &mut effects);
        effects
    }

    // --- What the switch answers ---

    fn replied(
        &mut self,
        now_ms: u64,
        cluster: &impl Cluster,
        reply: Reply,
        effects: &mut Vec<Effect>,
    ) {
        let Some(UnderWay { sent_at_ms }) = self.under_way.take() else { return };
        match (reply, self.stage) {
            (Reply::Read(holder), stage) => {
                self.seen = Some(holder);
                match stage {
                    Stage::Attached { .. } if holder == Holder::Node(self.tenure) => {
                        self.stage = Stage::Attached { held_at_ms: sent_at_ms };
                        self.read_at_ms = sent_at_ms + GATE_CHECK_MS;
                        if now_ms < sent_at_ms + GATE_UNREAD_MS {
                            self.answer_waiting(effects);
                        }
                    }
                    Stage::Attached { .. } => {
                        self.detach(Why::Lost(holder), effects);
                        self.consider(now_ms, sent_at_ms, cluster, holder, effects);
                    }
                    Stage::Asking(question) if holder == Holder::Node(question.holder) => {
                        self.silence_confirmed(now_ms, sent_at_ms, cluster, question, effects);
                    }
                    Stage::LettingGo { .. } => {}
                    _ => self.consider(now_ms, sent_at_ms, cluster, holder, effects),
                }
                if std::mem::take(&mut self.read_again) {
                    self.read_at_ms = now_ms;
                }
            }
            (Reply::Took(true), _) => self.took(now_ms, sent_at_ms, cluster, effects),
            (Reply::Freed(_), Stage::LettingGo { for_good, .. }) => {
                self.seen = None;
                if for_good || cluster.intent() == Intent::Stop {
                    return self.end(effects);
                }
                self.stand_by(now_ms + GATE_CHECK_MS);
            }
            // `go_on` takes it now.
            (Reply::Freed(true), Stage::Taking { .. }) if wants(cluster) => {}
            // Another node was faster, or this node no longer wants the gate.
            (Reply::Freed(_) | Reply::Took(false), Stage::Taking { .. }) => self.stand_by(now_ms),
            (Reply::Freed(_) | Reply::Took(false) | Reply::Asked, _) => {}
        }
    }

    fn took(
        &mut self,
        now_ms: u64,
        sent_at_ms: u64,
        cluster: &impl Cluster,
        effects: &mut Vec<Effect>,
    ) {
        let from = if let Stage::Taking { from } = self.stage { from } else { None };
        let holder = Holder::Node(self.tenure);
        self.seen = Some(holder);
        effects.push(Effect::Taken(from));
        self.consider(now_ms, sent_at_ms, cluster, holder, effects);
    }

    /// Decides what an unattached node does with the result of a read sent at the given time.
    fn consider(
        &mut self,
        now_ms: u64,
        sent_at_ms: u64,
        cluster: &impl Cluster,
        holder: Holder,
        effects: &mut Vec<Effect>,
    ) {
        self.stand_by(now_ms + GATE_CHECK_MS);
        match holder {
            Holder::Node(tenure) if self.is_own(tenure) => {
                if !wants(cluster) {
                    self.stage = Stage::LettingGo { tenure, for_good: false };
                } else if tenure != self.tenure {
                    self.stage = Stage::Taking { from: Some(tenure.node) };
                    self.send(now_ms, Effect::Free(tenure), effects);
                } else if now_ms < sent_at_ms + GATE_UNREAD_MS {
                    self.attach(sent_at_ms, effects);
                } else {
                    self.read_at_ms = now_ms;
                }
            }
            Holder::Stranger => {}
            Holder::Nobody | Holder::Node(_) => {
                self.questions.clear();
                match self.claimable_at_ms(now_ms, cluster, holder) {
                    Some(at_ms) if at_ms <= now_ms => self.claim(now_ms, holder, effects),
                    Some(at_ms) => self.read_at_ms = self.read_at_ms.min(at_ms),
                    None => {}
                }
            }
        }
    }

    fn attach(&mut self, held_at_ms: u64, effects: &mut Vec<Effect>) {
        self.stage = Stage::Attached { held_at_ms };
        self.read_at_ms = held_at_ms + GATE_CHECK_MS;
        self.vacancy = None;
        // Always announce it: the previous holder may have been evicted by a node that died before
        // taking the gate, and a challenger may have asked for this node before it was back.
        effects.push(Effect::Say(GateMessage::Held { holder: self.tenure.node }));
        effects.push(Effect::Attach(self.tenure));
        self.answer_waiting(effects);
    }

    fn answer_waiting(&mut self, effects: &mut Vec<Effect>) {
        for nonce in std::mem::take(&mut self.questions) {
            self.answer(nonce, effects);
        }
    }

    // --- Taking it ---

    /// When this node may first try to take the gate from that holder; none if it must not.
    fn claimable_at_ms(
        &mut self,
        now_ms: u64,
        cluster: &impl Cluster,
        holder: Holder,
    ) -> Option<u64> {
        let patience_ms = match holder {
            _ if !wants(cluster) => None,
            Holder::Nobody => Some(0),
            Holder::Node(tenure) if self.is_own(tenure) => None,
            Holder::Node(tenure) => match cluster.standing(tenure.node) {
                Standing::Dead => Some(0),
                // Its report may be stale, and it may be about to reconnect.
                Standing::OutOfReach => Some(GATE_CHECK_MS),
                Standing::Unknown => Some(GATE_PATIENCE_MS),
                Standing::Alive => None,
            },
            Holder::Stranger => None,
        };
        let Some(patience_ms) = patience_ms else {
            self.vacancy = None;
            return None;
        };
        let vacancy = self.vacancy.filter(|vacancy| vacancy.holder == holder);
        let vacancy = vacancy.unwrap_or(Vacancy { holder, since_ms: now_ms });
        self.vacancy = Some(vacancy);
        let behind_ms = if cluster.goes_first() { 0 } else { GATE_PATIENCE_MS };
        let at_ms = vacancy.since_ms + patience_ms + behind_ms;
        Some(if holder == Holder::Nobody { at_ms } else { at_ms.max(self.ask_again_at_ms) })
    }

    /// Reads the gate earlier if the cluster now says that it may be taken.
    fn look_at_vacancy(&mut self, now_ms: u64, cluster: &impl Cluster) {
        if self.stage == Stage::Standby
            && let Some(holder) = self.seen
            && let Some(at_ms) = self.claimable_at_ms(now_ms, cluster, holder)
        {
            self.read_at_ms = self.read_at_ms.min(at_ms.max(now_ms));
        }
    }

    fn claim(&mut self, now_ms: u64, holder: Holder, effects: &mut Vec<Effect>) {
        match holder {
            Holder::Node(tenure) => self.ask(now_ms, tenure, effects),
            _ => {
                self.stage = Stage::Taking { from: None };
                self.take(now_ms, effects);
            }
        }
    }

    fn take(&mut self, now_ms: u64, effects: &mut Vec<Effect>) {
        self.tenure.number = self.tenure.number.wrapping_add(1);
        self.send(now_ms, Effect::Take(self.tenure), effects);
    }

    fn ask(&mut self, now_ms: u64, holder: Tenure, effects: &mut Vec<Effect>) {
        self.nonce = self.nonce.wrapping_add(1);
        let nonce = self.nonce;
        let echo_by_ms = now_ms + GATE_ECHO_MS;
        self.stage = Stage::Asking(Question { holder, nonce, echo_by_ms, silent_at_ms: None });
        let question = GateMessage::Question { holder: holder.node, nonce };
        self.send(now_ms, Effect::Ask(question), effects);
    }

    /// The holder has not answered, and a reading that was sent after its time was up still names
    /// it.
    fn silence_confirmed(
        &mut self,
        now_ms: u64,
        sent_at_ms: u64,
        cluster: &impl Cluster,
        question: Question,
        effects: &mut Vec<Effect>,
    ) {
        let holder = Holder::Node(question.holder);
        if self.claimable_at_ms(now_ms, cluster, holder).is_none() {
            self.consider(now_ms, sent_at_ms, cluster, holder, effects);
        } else if now_ms - sent_at_ms > GATE_ANSWER_MS {
            // This node or the switch was frozen meanwhile, and the holder may have come back.
            self.ask(now_ms, question.holder, effects);
        } else {
            self.stage = Stage::Taking { from: Some(question.holder.node) };
            self.send(now_ms, Effect::Free(question.holder), effects);
        }
    }

    // --- What is heard over the switch ---

    fn heard(&mut self, now_ms: u64, message: GateMessage, effects: &mut Vec<Effect>) {
        match (message, &mut self.stage) {
            (GateMessage::Question { holder, nonce }, Stage::Attached { held_at_ms })
                if holder == self.tenure.node && now_ms < *held_at_ms + GATE_UNREAD_MS =>
            {
                self.answer(nonce, effects);
            }
            (GateMessage::Question { holder, nonce }, _) if holder == self.tenure.node => {
                if self.questions.len() < GATE_QUESTIONS_MAX && !self.questions.contains(&nonce) {
                    self.questions.push(nonce);
                }
                self.read_soon(now_ms);
            }
            (GateMessage::Question { nonce, .. }, Stage::Asking(question))
                if nonce == question.nonce =>
            {
                question.silent_at_ms.get_or_insert(now_ms + GATE_ANSWER_MS);
            }
            (GateMessage::Answer { holder, nonce }, Stage::Asking(question))
                if (holder, nonce) == (question.holder.node, question.nonce) =>
            {
                self.believe(now_ms, holder, effects);
            }
            // It has just come back, and has not heard the question.
            (GateMessage::Held { holder }, Stage::Asking(question))
                if holder == question.holder.node =>
            {
                self.believe(now_ms, holder, effects);
            }
            (GateMessage::Held { holder }, Stage::Attached { .. })
                if holder != self.tenure.node =>
            {
                self.read_soon(now_ms);
            }
            _ => {}
        }
    }

    fn believe(&mut self, now_ms: u64, holder: NodeId, effects: &mut Vec<Effect>) {
        self.ask_again_at_ms = now_ms + GATE_CHECK_MS;
        self.vacancy = None;
        self.stand_by(now_ms + GATE_CHECK_MS);
        effects.push(Effect::Believe(holder));
    }

    fn answer(&mut self, nonce: u64, effects: &mut Vec<Effect>) {
        if self.answered != Some(nonce) {
            self.answered = Some(nonce);
            effects.push(Effect::Say(GateMessage::Answer { holder: self.tenure.node, nonce }));
        }
    }

    fn read_soon(&mut self, now_ms: u64) {
        self.read_at_ms = now_ms;
        self.read_again = self.under_way.is_some();
    }

    // --- Stopping ---

    fn stop_if_unread(&mut self, now_ms: u64, effects: &mut Vec<Effect>) {
        if self.detach_at_ms().is_some_and(|at_ms| at_ms <= now_ms) {
            self.detach(Why::Unread, effects);
            self.stand_by(now_ms);
        }
    }

    fn let_go_if_unwanted(&mut self, cluster: &impl Cluster, effects: &mut Vec<Effect>) {
        let for_good = cluster.intent() == Intent::Stop;
        match self.stage {
            Stage::Attached { .. } if !wants(cluster) => {
                self.detach(Why::LetGo, effects);
                self.stage = Stage::LettingGo { tenure: self.tenure, for_good };
            }
            // A command in flight may still give the gate to this node.
            Stage::Asking(_) if !wants(cluster) => self.stage = Stage::Standby,
            Stage::Standby if for_good => match self.seen {
                Some(Holder::Node(tenure)) if self.is_own(tenure) => {
                    self.stage = Stage::LettingGo { tenure, for_good };
                }
                _ if self.under_way.is_none() => self.end(effects),
                _ => {}
            },
            _ => {}
        }
    }

    /// Whether the tenure is this node's, from any connection.
    fn is_own(&self, tenure: Tenure) -> bool {
        tenure.node == self.tenure.node
    }

    /// Whether this node was attached, and is not any more.
    fn detach(&mut self, why: Why, effects: &mut Vec<Effect>) -> bool {
        let was_attached = matches!(self.stage, Stage::Attached { .. });
        if was_attached {
            self.stage = Stage::Standby;
            effects.push(Effect::Detach(why));
        }
        was_attached
    }

    fn stand_by(&mut self, read_at_ms: u64) {
        self.stage = Stage::Standby;
        self.read_at_ms = read_at_ms;
    }

    fn end(&mut self, effects: &mut Vec<Effect>) {
        self.stage = Stage::Ended;
        effects.push(Effect::End);
    }

    // --- Going on ---

    /// Sends the next command if it is time.
    fn go_on(&mut self, now_ms: u64, cluster: &impl Cluster, effects: &mut Vec<Effect>) {
        if self.under_way.is_some() || now_ms < self.resume_at_ms {
            return;
        }
        match self.stage {
            Stage::Standby | Stage::Attached { .. } if self.read_at_ms <= now_ms => {
                self.send(now_ms, Effect::Read, effects);
            }
            Stage::Asking(Question { silent_at_ms: Some(at_ms), .. }) if at_ms <= now_ms => {
                self.send(now_ms, Effect::Read, effects);
            }
            // Without the echo of its own question, this node would miss the answer too.
            Stage::Asking(Question { silent_at_ms: None, echo_by_ms, .. })
                if echo_by_ms <= now_ms =>
            {
                self.stand_by(now_ms + GATE_CHECK_MS);
            }
            Stage::Taking { .. } if wants(cluster) => self.take(now_ms, effects),
            Stage::Taking { .. } => self.stand_by(now_ms),
            Stage::LettingGo { tenure, .. } => self.send(now_ms, Effect::Release(tenure), effects),
            _ => {}
        }
    }

    fn send(&mut self, now_ms: u64, command: Effect, effects: &mut Vec<Effect>) {
        self.under_way = Some(UnderWay { sent_at_ms: now_ms });
        effects.push(command);
    }
}

/// Whether this node should serve the switch, given its intent.
fn wants(cluster: &impl Cluster) -> bool {
    match cluster.intent() {
        Intent::Serve => true,
        Intent::Leave => !cluster.has_successor(),
        Intent::Stop => false,
    }
}
