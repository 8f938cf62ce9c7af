//! One connection to a switch. It feeds input and time to the gate's state machine
//! ([`fipple_protocol::gate`]), and carries out its effects.

use std::future::{Future, pending, poll_fn, ready};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use fipple_cluster::planted::Planted;
use fipple_cluster::{Members, SwitchLink, SwitchTrouble};
use fipple_protocol::esl::{Command, Event};
use fipple_protocol::gate::{
    Cluster, Effect, Gate, GateKey, GateMessage, Holder, Input, Intent, Reply, Tenure, Why,
};
use fipple_protocol::peer::Refusal;
use fipple_protocol::{NodeId, inert};
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until};

use super::link_health;
use super::serving::{Parts, Serving};
use super::standing::SwitchMembers;
use super::supervisor::Supervisor;
use crate::switch::connection::{Connection, Pending};
use crate::switch::held_gate::HeldGate;
use crate::switch::identifiers::random_id;
use crate::switch::loss::Loss;
use crate::switch::variables::{HAS_TERMS, RESTORED};

/// Messages received via a switch that may wait for the gate's task, which needs microseconds for
/// each: several rounds of questions from every node that reaches the switch. Further ones are
/// dropped; they are only hints.
pub const GATE_HEARD_MAX: usize = 256;

/// How long a switch's own node has to be back before a standby returns the gate. Each change of
/// hands delays callers, and that node may be crashing over and over.
const HANDBACK_DELAY: Duration = Duration::from_secs(10);

/// How long a node waits for a keeper to restore the calls, before it reports that and tries again.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(10);
const RESTORE_POLL: Duration = Duration::from_millis(50);

/// Why a session ended.
pub(super) enum End {
    /// The node stops.
    Stopped,
    /// The switch, or the path to it, has failed.
    Lost(Loss),
}

/// Picks the gate's messages out of a connection's events.
#[derive(Clone)]
pub(super) struct GateListener(mpsc::Sender<GateMessage>);

impl GateListener {
    /// Whether the event was for the gate. In a flood some are dropped; they are only hints.
    pub(super) fn hear(&self, event: Event<'_>) -> bool {
        let message = GateMessage::read(event);
        if let Some(message) = message {
            let _ = self.0.try_send(message);
        }
        message.is_some()
    }
}

/// A connection that is logged in, and the gate.
pub(super) struct Session<'a> {
    supervisor: &'a Supervisor,
    connection: Arc<Connection>,
    key: GateKey,
    gate: Gate,
    listener: GateListener,
    heard: mpsc::Receiver<GateMessage>,
    /// The gate's command that the switch has not answered yet.
    under_way: Option<Pin<Box<dyn Future<Output = Input> + Send>>>,
    releasing: bool,
    /// Signals that the switch has refused this node as the holder of the gate.
    refused: Arc<Notify>,
    serving: Option<Serving>,
    /// Since when the switch's own node has been ready, if that is another one.
    home_ready_since: Option<Instant>,
    /// The probe of the link that is running.
    probe: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    /// This node leaves the switch to one with a better link.
    gives_way: bool,
    /// The first failure.
    loss: Option<Loss>,
}

/// A connection, and what was learned over it before the gate's machine exists.
pub(super) struct Opened {
    connection: Arc<Connection>,
    pub(super) core_uuid: String,
    listener: GateListener,
    heard: mpsc::Receiver<GateMessage>,
}

/// Connects, subscribes to messages that nodes send via the switch, and reads its `Core-UUID`.
pub(super) async fn open(supervisor: &Supervisor) -> Result<Opened, Loss> {
    let switch = &supervisor.switch;
    let (sender, heard) = mpsc::channel(GATE_HEARD_MAX);
    let listener = GateListener(sender);
    let hearing = listener.clone();
    let sink = Box::new(move |event: Event<'_>| {
        hearing.hear(event);
    });
    let connection = switch.connect(sink).await?;
    connection.permit_until(None);
    connection.subscribe(&["SHUTDOWN"], &[GateMessage::SUBCLASS]).await?;
    let asked = connection.send_for_gate(Command::Api("global_getvar core_uuid"))?;
    let core_uuid = asked.reply().await?.trim().to_owned();
    // A switch without it looks as if its gate were free, and cannot be taken.
    let has_hash =
        connection.send_for_gate(Command::Api("module_exists mod_hash"))?.reply().await?;
    if has_hash.trim() == "false" {
        let detail = "mod_hash is not loaded, and no node can attach without it: run `load \
                      mod_hash` on the switch";
        return Err(Loss::new(SwitchTrouble::Unusable, detail));
    }
    wait_for_keeper(&connection).await?;
    Ok(Opened { connection: Arc::new(connection), core_uuid, listener, heard })
}

/// Until its keeper has restored the calls, a managed switch looks as if it had lost them. So does
/// a pair's standby.
async fn wait_for_keeper(connection: &Connection) -> Result<(), Loss> {
    let is_set = async |name: &str| {
        let asked = connection.send_for_gate(Command::Api(&inert!("global_getvar {}", name)))?;
        Ok::<_, Loss>(asked.reply().await?.trim() == "true")
    };
    let deadline = Instant::now() + RESTORE_TIMEOUT;
    while is_set(HAS_TERMS).await? && !is_set(RESTORED).await? {
        if Instant::now() > deadline {
            return Err(Loss::new(
                SwitchTrouble::NotRunning,
                "its keeper has not put it in service",
            ));
        }
        sleep(RESTORE_POLL).await;
    }
    Ok(())
}

impl<'a> Session<'a> {
    pub(super) fn new(supervisor: &'a Supervisor, opened: Opened) -> Result<Self, Loss> {
        let Opened { connection, core_uuid, listener, heard } = opened;
        let node = supervisor.switch.peers.local();
        let key = GateKey::new(&core_uuid).ok_or_else(|| {
            Loss::new(
                SwitchTrouble::Unusable,
                format_args!("the switch reports an invalid core_uuid: {core_uuid:?}"),
            )
        })?;
        let random = random_id(&supervisor.switch.host)?;
        Ok(Self {
            supervisor,
            connection,
            key,
            gate: Gate::new(node, supervisor.now_ms(), random),
            listener,
            heard,
            under_way: None,
            releasing: false,
            refused: Arc::default(),
            serving: None,
            home_ready_since: None,
            probe: None,
            gives_way: false,
            loss: None,
        })
    }

    /// Serves the switch whenever this node holds its gate, until the connection is lost or the
    /// node stops.
    pub(super) async fn run(mut self) -> End {
        let mut members = self.supervisor.switch.peers.members();
        let mut intent = self.supervisor.intent.clone();
        self.say_link(SwitchLink::Standby);
        loop {
            let input = self.next_input(&mut members, &mut intent).await;
            if let Input::Reply(reply) = &input {
                self.note_reply(*reply);
            }
            let mut view = self.supervisor.members();
            self.watch_link(&view);
            let yields = self.yields_to_home(&view) || view.steps_back() || self.gives_way;
            if yields && view.intent == Intent::Serve {
                view.intent = Intent::Leave;
            }
            self.gate.set_slow(self.supervisor.switch.metrics.traffic.pace.is_slow());
            for effect in self.gate.handle(self.supervisor.now_ms(), &view, input) {
                if effect == Effect::End {
                    return self.end();
                }
                self.carry_out(effect, &view).await;
            }
            if let Some(until_ms) = self.gate.may_command_until_ms() {
                self.connection.permit_until(Some(self.supervisor.instant(until_ms)));
            }
        }
    }

    /// Publishes the link's health, acts on it, and starts a probe if one is due.
    fn watch_link(&mut self, view: &SwitchMembers<'_>) {
        let switch = &self.supervisor.switch;
        let situation = view.situation(self.serving.is_some());
        self.supervisor.links.update_health(switch);
        if view.has_attached_member() {
            self.supervisor.links.set_held_apart(switch, false);
        }
        self.gives_way = switch.link.gives_way(situation);
        if self.probe.is_none() && switch.link.needs_probe(situation) {
            self.probe = Some(Box::pin(link_health::probe(switch.clone(), situation)));
        }
    }

    /// Whether the node on the switch's machine should serve it instead of this one. Otherwise, the
    /// death of either machine would disturb its calls. An edge yields to a full member likewise.
    fn yields_to_home(&mut self, view: &SwitchMembers<'_>) -> bool {
        let since = self.home_ready_since.unwrap_or_else(Instant::now);
        self.home_ready_since =
            (view.is_home_ready() || view.is_full_member_ready()).then_some(since);
        self.home_ready_since.is_some()
            && (self.serving.is_none() || since.elapsed() >= HANDBACK_DELAY)
            && !self.supervisor.switch.host.bugs().has(Planted::NeverHandsBack)
    }

    /// Messages come before replies, because the switch sent them first. The attached node's work
    /// comes before both, so that no flood of messages can stall it.
    async fn next_input(
        &mut self,
        members: &mut watch::Receiver<Arc<Members>>,
        intent: &mut watch::Receiver<Intent>,
    ) -> Input {
        let timer = self.gate.timer_ms().map(|at_ms| self.supervisor.instant(at_ms));
        let detach = self.gate.detach_at_ms().map(|at_ms| self.supervisor.instant(at_ms));
        tokio::select! {
            biased;
            // A node that was frozen must not renew leases when it wakes.
            () = by_clock(detach) => Input::Timer,
            loss = broken(&mut self.serving) => {
                self.loss.get_or_insert(loss);
                Input::GiveUp
            }
            Some(message) = self.heard.recv() => Input::Heard(message),
            () = self.refused.notified() => Input::Refused,
            input = finished(&mut self.under_way) => {
                self.under_way = None;
                input
            }
            _ = self.connection.lost() => Input::ConnectionLost,
            () = finished(&mut self.probe) => {
                self.probe = None;
                Input::ClusterChanged
            }
            Ok(()) = intent.changed() => Input::ClusterChanged,
            Ok(()) = members.changed() => Input::ClusterChanged,
            () = at(timer) => Input::Timer,
        }
    }

    async fn carry_out(&mut self, effect: Effect, view: &SwitchMembers<'_>) {
        match effect {
            Effect::Read => {
                let line = self.key.read();
                self.send(Command::Api(&line), |reply| Reply::Read(GateKey::holder(reply)));
            }
            Effect::Ask(message) => {
                self.supervisor.switch.metrics.gate.asked.inc();
                let pending = self.say(&message);
                self.await_reply(pending, |_| Reply::Asked);
            }
            Effect::Free(tenure) => {
                let line = self.key.free(tenure);
                self.send(Command::Api(&line), |reply| Reply::Freed(GateKey::is_done(reply)));
            }
            Effect::Take(tenure) => {
                let line = self.key.take(tenure);
                self.send(Command::Api(&line), |reply| Reply::Took(GateKey::is_done(reply)));
            }
            Effect::Release(tenure) => {
                self.releasing = true;
                let line = self.key.free(tenure);
                self.send(Command::Api(&line), |reply| Reply::Freed(GateKey::is_done(reply)));
            }
            Effect::Say(message) => {
                if matches!(message, GateMessage::Answer { .. }) {
                    self.supervisor.switch.metrics.gate.answered.inc();
                }
                // The reply is ignored, but keeps its place in the queue of replies.
                let _ = self.say(&message);
            }
            Effect::Believe(holder) => {
                self.supervisor.switch.metrics.gate.refuted.inc();
                let is_apart = !view.has_attached_member();
                self.supervisor.links.set_held_apart(&self.supervisor.switch, is_apart);
                let switch = &self.supervisor.switch.config.name;
                tracing::info!(
                    switch, %holder,
                    "the attached node answered over the switch, and keeps the gate"
                );
            }
            Effect::Taken(from) => self.note_taken(from),
            Effect::Attach(tenure) => self.serving = Some(Serving::begin(self.parts(tenure))),
            Effect::Detach(why) => self.detach(why, view).await,
            Effect::End => {}
        }
    }

    /// Immediately stops all work as the attached node.
    async fn detach(&mut self, why: Why, view: &SwitchMembers<'_>) {
        if matches!(why, Why::Lost(_))
            && self.supervisor.switch.host.bugs().has(Planted::AppointsAfterLoss)
        {
            let never_ms = self.supervisor.now_ms() + 3_600_000;
            return self.connection.permit_until(Some(self.supervisor.instant(never_ms)));
        }
        let leases = self.serving.take().map(Serving::stop);
        if why != Why::LetGo {
            self.connection.permit_until(None);
        } else if !view.has_successor()
            && let Some(leases) = leases.as_ref().and_then(|leases| leases.get())
        {
            // This node still holds the gate, and no other node is left to do this.
            leases.leave().await;
        }
        self.connection.permit_until(None);
        let switch = &self.supervisor.switch;
        switch.detach();
        self.say_link(SwitchLink::Standby);
        let text = match why {
            Why::Lost(holder) => {
                switch.metrics.gate.lost.inc();
                format!("lost the gate: {} holds it now", name(holder, switch.peers.local()))
            }
            Why::Unread => "detached: could not read the gate for too long".to_owned(),
            Why::LetGo if view.steps_back() => "detached: this node cannot store".to_owned(),
            Why::LetGo if self.gives_way => {
                "detached: another node has a better link to the switch".to_owned()
            }
            Why::LetGo if view.is_home_ready() => {
                "detached: the node on the switch's machine is back".to_owned()
            }
            Why::LetGo if view.is_full_member_ready() => {
                "detached: a full member reaches the switch".to_owned()
            }
            Why::LetGo => "detached: this node is stopping or draining".to_owned(),
            Why::GaveUp => match &self.loss {
                Some(loss) => format!("detached: {loss}"),
                None => "detached".to_owned(),
            },
            Why::ConnectionLost => "detached: lost the connection to the switch".to_owned(),
        };
        switch.note_gate(&text);
        tracing::info!(switch = switch.config.name, "{text}");
    }

    fn note_taken(&self, from: Option<NodeId>) {
        let switch = &self.supervisor.switch;
        let text = match from {
            Some(from) if from == switch.peers.local() => {
                "took the gate back from an earlier connection of this node".to_owned()
            }
            Some(from) => {
                switch.metrics.gate.taken_over.inc();
                format!("took over the gate from node {from}, which did not answer")
            }
            None => {
                switch.metrics.gate.taken.inc();
                "took the gate, which was free".to_owned()
            }
        };
        switch.note_gate(&text);
        tracing::info!(switch = switch.config.name, "{text}");
    }

    fn note_reply(&mut self, reply: Reply) {
        let switch = &self.supervisor.switch;
        match reply {
            Reply::Freed(freed) if std::mem::take(&mut self.releasing) => {
                if freed {
                    switch.metrics.gate.released.inc();
                }
                // A question makes that node read the gate now, instead of within two seconds.
                if let Some(holder) = self.supervisor.members().successor() {
                    let _ = self.say(&GateMessage::Question { holder, nonce: 0 });
                }
                switch.note_gate("released the gate");
                tracing::info!(switch = switch.config.name, freed, "released the gate");
            }
            Reply::Read(Holder::Stranger) => {
                let key = self.key.read();
                tracing::error!(
                    switch = switch.config.name,
                    "another program has overwritten the gate: run `{key}` on the switch to see \
                     its value"
                );
            }
            _ => {}
        }
    }

    fn parts(&self, tenure: Tenure) -> Parts {
        let switch = &self.supervisor.switch.config.name;
        Parts {
            switch: self.supervisor.switch.clone(),
            links: self.supervisor.links.clone(),
            known: self.supervisor.known.clone(),
            connection: self.connection.clone(),
            listener: self.listener.clone(),
            gate: Arc::new(HeldGate::new(switch, self.key.clone(), tenure, self.refused.clone())),
            started: self.supervisor.started,
        }
    }

    fn say_link(&self, link: SwitchLink) {
        self.supervisor.links.set(&self.supervisor.switch, link, &self.supervisor.known);
    }

    fn say(&self, message: &GateMessage) -> Result<Pending, Refusal> {
        let headers = message.headers();
        let headers: Vec<_> = headers.iter().map(|(name, value)| (*name, value.as_str())).collect();
        self.connection.send_for_gate(Command::SendEvent {
            name: "CUSTOM",
            headers: &headers,
            body: "",
        })
    }

    fn send(&mut self, command: Command<'_>, judge: impl FnOnce(&str) -> Reply + Send + 'static) {
        let pending = self.connection.send_for_gate(command);
        self.await_reply(pending, judge);
    }

    fn await_reply(
        &mut self,
        pending: Result<Pending, Refusal>,
        judge: impl FnOnce(&str) -> Reply + Send + 'static,
    ) {
        let switch = self.supervisor.switch.clone();
        let sent = Instant::now();
        self.under_way = Some(match pending {
            Ok(pending) => Box::pin(async move {
                let reply = pending.reply().await;
                switch.link.note_reply(sent.elapsed());
                match reply {
                    Ok(reply) => Input::Reply(judge(&reply)),
                    Err(_) => Input::ConnectionLost,
                }
            }),
            Err(Refusal::Overloaded { .. }) => Box::pin(ready(Input::NotSent)),
            Err(_) => Box::pin(ready(Input::ConnectionLost)),
        });
    }

    fn end(self) -> End {
        if self.loss.is_none() && *self.supervisor.intent.borrow() == Intent::Stop {
            return End::Stopped;
        }
        let silent = || Loss::new(SwitchTrouble::Silent, "the switch does not answer");
        End::Lost(self.loss.or_else(|| self.connection.loss()).unwrap_or_else(silent))
    }
}

impl Supervisor {
    /// The members as they are now.
    fn members(&self) -> SwitchMembers<'_> {
        SwitchMembers {
            switch: &self.switch,
            members: self.switch.peers.members().borrow().clone(),
            intent: *self.intent.borrow(),
            started: self.started,
        }
    }

    /// The gate's time, counted from the node's start.
    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn instant(&self, at_ms: u64) -> Instant {
        self.started + Duration::from_millis(at_ms)
    }
}

async fn broken(serving: &mut Option<Serving>) -> Loss {
    match serving {
        Some(serving) => serving.broken().await,
        None => pending().await,
    }
}

async fn finished<T>(work: &mut Option<Pin<Box<dyn Future<Output = T> + Send>>>) -> T {
    match work {
        Some(work) => work.await,
        None => pending().await,
    }
}

async fn at(timer: Option<Instant>) {
    match timer {
        Some(timer) => sleep_until(timer).await,
        None => pending().await,
    }
}

/// The same, without waiting for the runtime to notice that the time has passed.
async fn by_clock(timer: Option<Instant>) {
    let mut timeout = pin!(at(timer));
    poll_fn(|context| match timer {
        Some(timer) if timer <= Instant::now() => Poll::Ready(()),
        _ => timeout.as_mut().poll(context),
    })
    .await;
}

fn name(holder: Holder, local: NodeId) -> String {
    match holder {
        Holder::Node(tenure) if tenure.node == local => {
            "an earlier connection of this node".to_owned()
        }
        Holder::Node(tenure) => format!("node {}", tenure.node),
        Holder::Nobody => "nobody".to_owned(),
        Holder::Stranger => "another program".to_owned(),
    }
}
