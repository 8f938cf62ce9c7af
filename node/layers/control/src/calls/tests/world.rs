//! Nodes that reach each other by function calls, and one switch that they all reach over streams
//! in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use async_trait::async_trait;
use fipple_cluster::net::{
    BoxStorage, BoxStream, Clock, Disk, Host, Listener, Locked, Network, Random, StoreJob,
    StoreThread,
};
use fipple_cluster::{Handler, Member, MemberState, Members, SwitchFact, SwitchLink};
use fipple_emulator::config::Config;
use fipple_emulator::dialplan::{Action, Dialplan, Extension};
use fipple_emulator::ledger::{CallRecord, Execution};
use fipple_emulator::xml_dialplan::XmlDialplan;
use fipple_emulator::{InboundCall, SwitchHandle, serve};
use fipple_protocol::NodeId;
use fipple_protocol::call::{DecidedStep, Flow, Step, StepExtras};
use fipple_protocol::peer::{CallEvent, ChannelInfo, Refusal, Request, Response};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::attached::peers::Peers;
use crate::calls::{AccountCall, Callflows, Calls, CallsConfig};
use crate::switch::{Fallback, Fence, SwitchConfig};

/// How long the others take to notice that a node has died.
const NOTICED_AFTER: Duration = Duration::from_millis(900);

/// What a call's thread sets when it has come to the operator's fallback.
pub(super) const FALLBACK_REACHED: &str = "fallback=reached";

/// Every fence that a switch may have.
pub(super) const FENCES: [Fence; 3] = [Fence::Strict, Fence::Snippet, Fence::None];

pub(super) struct World {
    pub(super) switch: SwitchHandle,
    nodes: Mutex<BTreeMap<NodeId, Calls>>,
    /// Killed and not yet started again.
    dead: Mutex<BTreeSet<NodeId>>,
    members: watch::Sender<Arc<Members>>,
    /// Cut off from the switch and from the others, and alive.
    cut_off: Mutex<BTreeSet<NodeId>>,
    /// The step at which a node is cut off that is both owner and attached, just before it gives it
    /// to the switch.
    pub(super) cut_off_at_step: Mutex<Option<u32>>,
    /// Each node's last report on its switches, whether it was delivered or not.
    said: Mutex<BTreeMap<NodeId, Vec<SwitchFact>>>,
    lines: Mutex<BTreeMap<NodeId, Arc<Line>>>,
    pub(super) wanted_fence: Mutex<Option<Fence>>,
    pub(super) password: Mutex<String>,
    /// The commands that nodes have sent each other: from whom, to whom, and whether to the owner
    /// of the call.
    pub(super) commands: Mutex<Vec<(NodeId, NodeId, bool)>>,
    /// The operation that panics the next time a node runs it.
    pub(super) panics: Mutex<Option<&'static str>>,
    /// Two nodes that do not reach each other, while all others reach both.
    pub(super) apart: Mutex<Option<[NodeId; 2]>>,
}

pub(super) fn id(number: u8) -> NodeId {
    NodeId::from_bytes([number.wrapping_mul(37); 16])
}

fn step((application, argument): (&str, &str)) -> Step {
    Step { application: application.to_owned(), argument: argument.to_owned() }
}

fn flow(name: &str, steps: [(&str, &str); 3]) -> Flow {
    Flow { name: name.to_owned(), steps: steps.map(step).to_vec() }
}

/// The next of twenty short steps, after so many.
pub(super) fn twenty(done: u32) -> (&'static str, &'static str) {
    match done {
        0 => ("answer", ""),
        19 => ("hangup", "USER_BUSY"),
        _ => ("sleep", "200"),
    }
}

/// The flows of all nodes. The emulated switch plays `long.wav` for two seconds.
fn flows() -> Vec<Flow> {
    let hangup = ("hangup", "USER_BUSY");
    vec![
        flow("three", [("answer", ""), ("playback", "long.wav"), hangup]),
        Flow { name: "twenty".to_owned(), steps: (0..20).map(|done| step(twenty(done))).collect() },
        flow("phone", [("answer", ""), ("bridge", "user/1002"), hangup]),
    ]
}

impl World {
    /// A switch with the scripts, and `nodes` nodes that run already.
    pub(super) async fn new(nodes: u8) -> Arc<Self> {
        Self::fenced(Fence::Strict, nodes).await
    }

    /// A switch with this fence, and `nodes` nodes that run already.
    pub(super) async fn fenced(fence: Fence, nodes: u8) -> Arc<Self> {
        let config = Config { mod_lua: fence == Fence::Strict, ..Config::default() };
        Self::with_switch(config, fence, nodes)
    }

    /// The same, with the scripts of the release before: each step needs a living node.
    pub(super) fn step_by_step(fence: Fence, nodes: u8) -> Arc<Self> {
        let mut config = Config { mod_lua: fence == Fence::Strict, ..Config::default() };
        let script = config.lua_scripts.get_mut("fipple_step.lua").unwrap();
        *script = script.replace("digits legs run", "digits legs");
        Self::with_switch(config, fence, nodes)
    }

    /// A switch with the extension 5050 as fipple installs it, and with one that chooses the flow
    /// `three` before it transfers the call there.
    pub(super) fn installed(fence: Fence, nodes: u8) -> Arc<Self> {
        let mut config = Config { mod_lua: fence == Fence::Strict, ..Config::default() };
        let installed = include_str!("../../../../../../deploy/freeswitch/fipple.xml");
        config.xml_dialplan.add(installed, "default").unwrap();
        let actions = [("set", "fipple_flow=three"), ("transfer", "5050 XML default")];
        let actions =
            actions.map(|(application, argument)| Action::new(application, argument)).to_vec();
        config
            .dialplan
            .extensions
            .insert(0, Extension { destination: "reception".to_owned(), actions });
        Self::with_switch(config, fence, nodes)
    }

    /// A switch whose scripts take so long for each command.
    pub(super) fn slow(pause_ms: u64, nodes: u8) -> Arc<Self> {
        let config = Config { lua_pause_ms: pause_ms..=pause_ms, ..Config::default() };
        Self::with_switch(config, Fence::Strict, nodes)
    }

    pub(super) fn with_switch(mut config: Config, fence: Fence, nodes: u8) -> Arc<Self> {
        if fence == Fence::None {
            config.xml_dialplan = XmlDialplan::default();
        }
        // What other people's dialplans do, without fipple.
        let actions = vec![Action::new("answer", ""), Action::new("park", "")];
        config
            .dialplan
            .extensions
            .insert(0, Extension { destination: "foreign".to_owned(), actions });
        // The way deploy/freeswitch/fipple.xml hands over a call that fipple has controlled before.
        let again = [("set", "fipple_done=0"), ("set", "fipple_flow=three"), ("park", "")];
        let actions =
            again.map(|(application, argument)| Action::new(application, argument)).to_vec();
        config.dialplan.extensions.insert(0, Extension { destination: "back".to_owned(), actions });
        let nowhere = Extension { destination: "nowhere".to_owned(), actions: Vec::new() };
        config.dialplan.extensions.insert(0, nowhere);
        assert_ne!(config.dialplan, Dialplan::park_everything());
        let actions =
            [("set", FALLBACK_REACHED), ("answer", ""), ("playback", "silence_stream://3600000")];
        let actions =
            actions.map(|(application, argument)| Action::new(application, argument)).to_vec();
        let destination = Fallback::default().extension;
        config.dialplan.extensions.insert(0, Extension { destination, actions });
        let (switch, serving) = serve(config, 7);
        tokio::spawn(serving);
        let world = Arc::new(Self {
            switch,
            nodes: Mutex::default(),
            dead: Mutex::default(),
            members: watch::Sender::new(Arc::default()),
            cut_off: Mutex::default(),
            cut_off_at_step: Mutex::default(),
            said: Mutex::default(),
            lines: Mutex::default(),
            wanted_fence: Mutex::default(),
            password: Mutex::new("ClueCon".to_owned()),
            commands: Mutex::default(),
            panics: Mutex::default(),
            apart: Mutex::default(),
        });
        for number in 1..=nodes {
            world.start(number);
        }
        world
    }

    /// Starts or restarts a node.
    pub(super) fn start(self: &Arc<Self>, number: u8) {
        let node = id(number);
        let fence = *self.wanted_fence.locked();
        let switch = SwitchConfig {
            fence,
            ..SwitchConfig::example("192.0.2.1:8021", &self.password.locked())
        };
        let config = CallsConfig { switches: vec![switch], flows: flows() };
        let calls = Calls::new(self.host(number), config).unwrap();
        calls.decide_by(Arc::new(TestCallflows));
        self.nodes.locked().insert(node, calls.clone());
        self.dead.locked().remove(&node);
        self.change(node, |member| {
            member.state = MemberState::Alive;
            member.started_at_ms += 1;
            member.switches.clear();
        });
        calls.run_among(Arc::new(TestPeers { world: self.clone(), node }));
    }

    /// `kill -9`: the node's connections end without notice, and the others detect it after a
    /// while.
    pub(super) fn kill(self: &Arc<Self>, node: NodeId) {
        self.dead.locked().insert(node);
        let calls = self.nodes.locked().remove(&node).unwrap();
        calls.running().iter().for_each(|running| running.switches.abort());
        drop(std::mem::take(&mut *calls.inner.tasks.locked()));
        let world = self.clone();
        tokio::spawn(async move {
            sleep(NOTICED_AFTER).await;
            if world.dead.locked().contains(&node) {
                world.change(node, |member| member.state = MemberState::Down);
            }
        });
    }

    /// Cuts a node off from everything. Its outgoing data is held back.
    pub(super) fn cut_off(self: &Arc<Self>, node: NodeId) {
        self.cut_off.locked().insert(node);
        self.line(node).cut(true);
        let world = self.clone();
        tokio::spawn(async move {
            sleep(NOTICED_AFTER).await;
            if world.cut_off.locked().contains(&node) {
                world.change(node, |member| member.state = MemberState::Down);
            }
        });
    }

    /// Cuts a node off from the switch only, or reconnects it.
    pub(super) fn cut_from_switch(&self, node: NodeId, cut: bool) {
        self.line(node).cut(cut);
    }

    /// Turns a node into an edge in this zone.
    pub(super) fn move_to_edge(&self, node: NodeId, zone: &str) {
        self.change(node, |member| {
            member.role = fipple_cluster::Role::Edge;
            member.zone = zone.to_owned();
        });
    }

    /// Excludes a live node from the cluster.
    pub(super) fn exclude(&self, node: NodeId) {
        self.members.send_modify(|members| drop(Arc::make_mut(members).all.remove(&node)));
    }

    /// A switch of the same name at another site, whose node is unreachable.
    pub(super) fn add_namesake(&self) {
        self.change(NodeId::from_bytes([0; 16]), |member| {
            member.role = fipple_cluster::Role::Edge;
            member.zone = "east".to_owned();
            member.switches = vec![SwitchFact {
                name: "pbx".to_owned(),
                zone: "east".to_owned(),
                address: "198.51.100.1:8021".to_owned(),
                link: SwitchLink::Attached,
                fence: None,
                trouble: None,
                run: None,
                restarted_at_ms: None,
                health: None,
                is_held_apart: None,
            }];
        });
    }

    /// Makes the members report a live node as dead.
    pub(super) fn take_for_dead(&self, node: NodeId) {
        self.change(node, |member| member.state = MemberState::Down);
    }

    /// Reconnects a node, and delivers the data that was held back first.
    pub(super) fn reconnect(&self, node: NodeId) {
        self.cut_off.locked().remove(&node);
        let said = self.said.locked().get(&node).cloned().unwrap_or_default();
        self.change(node, |member| {
            member.state = MemberState::Alive;
            member.switches = said;
        });
        self.line(node).cut(false);
    }

    pub(super) fn is_cut_off(&self, node: NodeId) -> bool {
        self.cut_off.locked().contains(&node)
    }

    fn line(&self, node: NodeId) -> Arc<Line> {
        self.lines.locked().entry(node).or_default().clone()
    }

    fn change(&self, node: NodeId, change: impl FnOnce(&mut Member)) {
        self.members.send_modify(|members| {
            change(Arc::make_mut(members).all.entry(node).or_insert_with(|| Member::example(node)));
        });
    }

    pub(super) fn node(&self, node: NodeId) -> Calls {
        self.nodes.locked()[&node].clone()
    }

    /// Some living node that is none of these.
    pub(super) fn other_than(&self, nodes: &[NodeId]) -> Calls {
        self.nodes.locked().iter().find(|(id, _)| !nodes.contains(id)).unwrap().1.clone()
    }

    pub(super) fn link(&self, node: NodeId) -> SwitchLink {
        self.fact(node).link
    }

    /// What a node says of the switch.
    pub(super) fn fact(&self, node: NodeId) -> SwitchFact {
        self.members.borrow().all[&node].switches[0].clone()
    }

    /// The node that is attached to the switch, as soon as there is one.
    pub(super) async fn attached(&self) -> NodeId {
        let mut members = self.members.subscribe();
        loop {
            if let Some(node) =
                crate::calls::route::attached_node(&members.borrow_and_update(), "pbx")
            {
                return node;
            }
            members.changed().await.unwrap();
        }
    }

    /// A call comes in, and is parked.
    pub(super) async fn call(&self, flow: &str) -> String {
        let mut call = InboundCall::new("1000", "2000");
        call.variables.push(("fipple_flow".to_owned(), flow.to_owned()));
        self.switch.inbound_call(call).await.unwrap().to_string()
    }

    /// A call comes in whose callflow has [`twenty`] steps, and takes so long to decide each.
    pub(super) async fn call_of_account(&self, thinking_ms: u64) -> String {
        self.call_of_device(thinking_ms.to_string()).await
    }

    /// A call comes in whose callflow has [`twenty`] steps, and decides six at a time.
    pub(super) async fn planned_call(&self) -> String {
        self.call_of_device(PLANNING_DEVICE.to_owned()).await
    }

    async fn call_of_device(&self, device: String) -> String {
        let mut call = InboundCall::new("1000", "2000");
        call.variables.push(("fipple_flow".to_owned(), "account".to_owned()));
        call.variables.push(("fipple_device".to_owned(), device));
        self.switch.inbound_call(call).await.unwrap().to_string()
    }

    /// The channel as any node finds it, once `is` returns true for it.
    pub(super) async fn channel_when(
        &self,
        uuid: &str,
        is: impl Fn(&ChannelInfo) -> bool,
    ) -> ChannelInfo {
        let apart: Vec<_> = self.apart.locked().iter().flatten().copied().collect();
        for _ in 0..400 {
            if let Ok(info) = self.other_than(&apart).find(uuid).await
                && is(&info)
            {
                return info;
            }
            sleep(Duration::from_millis(50)).await;
        }
        panic!("{uuid}: {:?}", self.other_than(&[]).find(uuid).await);
    }

    /// What really happened to a call.
    pub(super) async fn record(&self, uuid: &str) -> CallRecord {
        let ledger = self.switch.ledger().await.unwrap();
        ledger.call(uuid).unwrap().clone()
    }

    /// The steps that a call's fence wrongly let through.
    pub(super) async fn violations(&self, uuid: &str) -> Vec<String> {
        let ledger = self.switch.ledger().await.unwrap();
        ledger.fence(uuid).map(|fence| fence.violations()).unwrap_or_default()
    }

    /// How many steps the channel of a call has refused because they were of an epoch that is over.
    pub(super) async fn refused_as_stale(&self, uuid: &str) -> usize {
        let ledger = self.switch.ledger().await.unwrap();
        let verdicts = ledger.fence(uuid).map(|fence| fence.verdicts.clone()).unwrap_or_default();
        verdicts.iter().filter(|verdict| verdict.result == "stale").count()
    }

    /// What really happened to a call, once it is over.
    pub(super) async fn record_at_end(&self, uuid: &str) -> CallRecord {
        for _ in 0..600 {
            let record = self.record(uuid).await;
            if record.ended.is_some() {
                return record;
            }
            sleep(Duration::from_millis(50)).await;
        }
        panic!("the call does not end: {:?}", self.record(uuid).await);
    }

    fn perhaps_panic(&self, action: &str) {
        let panics = self.panics.locked().take_if(|panics| *panics == action).is_some();
        assert!(!panics, "as the test wants it: {action}");
    }

    fn host(self: &Arc<Self>, number: u8) -> Host {
        let random = Mutex::new(u64::from(number));
        let machine = Arc::new(Machine { world: self.clone(), node: id(number), random });
        Host {
            network: machine.clone(),
            clock: machine.clone(),
            random: machine.clone(),
            disk: machine.clone(),
            store_thread: machine,
            #[cfg(feature = "planted")]
            planted: None,
        }
    }
}

/// A callflow of two steps: it answers, and hangs up with a cause that tells whether it knows that.
/// If the device is a number, it has [`twenty`] steps, and takes so many milliseconds for each.
struct TestCallflows;

const PLANNING_DEVICE: &str = "planning";

#[async_trait]
impl Callflows for TestCallflows {
    async fn decide(&self, call: &AccountCall<'_>) -> Result<Option<DecidedStep>, Refusal> {
        let thinking = call.origin.device.parse().ok().map(Duration::from_millis);
        if let Some(thinking) = thinking {
            sleep(thinking).await;
        }
        let (application, argument) = match (&call.place, call.channel.state.as_str()) {
            (Some(place), _) if thinking.is_some() => twenty(place.step),
            (None, _) => ("answer", ""),
            (Some(_), "active") => ("hangup", "USER_BUSY"),
            (Some(_), _) => ("hangup", "CALL_REJECTED"),
        };
        let extras = StepExtras { cursor: "two.0.0u1.x".to_owned(), variables: Vec::new() };
        let (application, argument) = (application.to_owned(), argument.to_owned());
        Ok(Some(DecidedStep { application, argument, extras }))
    }

    async fn plan(&self, call: &AccountCall<'_>) -> Result<Vec<DecidedStep>, Refusal> {
        if call.origin.device != PLANNING_DEVICE {
            return Ok(self.decide(call).await?.into_iter().collect());
        }
        let step = |done| DecidedStep {
            application: twenty(done).0.to_owned(),
            argument: twenty(done).1.to_owned(),
            extras: StepExtras { cursor: format!("twenty.{done}.0u1.x"), variables: Vec::new() },
        };
        Ok((call.place.as_ref().map_or(0, |place| place.step)..20).take(6).map(step).collect())
    }
}

/// The applications of a call's flow, in the order in which they ran, without what carries them.
pub(super) fn applications(record: &CallRecord) -> Vec<&str> {
    let commanded = record.executions.iter().filter(|run| run.connection.is_some());
    let names = commanded.map(|Execution { application, .. }| application.as_str());
    names.filter(|name| !["set", "lua", "execute_extension", "event"].contains(name)).collect()
}

struct TestPeers {
    world: Arc<World>,
    node: NodeId,
}

impl TestPeers {
    fn reaches(&self, to: NodeId) -> bool {
        let apart = *self.world.apart.locked();
        !self.world.is_cut_off(self.node)
            && !self.world.is_cut_off(to)
            && apart.is_none_or(|pair| !pair.contains(&self.node) || !pair.contains(&to))
    }
}

#[async_trait]
impl Peers for TestPeers {
    fn local(&self) -> NodeId {
        self.node
    }

    fn is_full(&self, node: NodeId) -> bool {
        let members = self.world.members.borrow();
        members.all.get(&node).is_some_and(|member| member.role == fipple_cluster::Role::Full)
    }

    fn members(&self) -> watch::Receiver<Arc<Members>> {
        self.world.members.subscribe()
    }

    async fn request(&self, to: NodeId, request: Request, deadline: Duration) -> Response {
        match request {
            Request::Appoint { .. } => self.world.perhaps_panic("appoint"),
            Request::CommandCall { .. } => self.world.commands.locked().push((self.node, to, true)),
            Request::CommandChannel { .. } => {
                self.world.commands.locked().push((self.node, to, false))
            }
            _ => {}
        }
        if let Request::RunStep { step, .. } = &request
            && to == self.node
            && self.world.cut_off_at_step.locked().take_if(|at| at == step).is_some()
        {
            self.world.cut_off(self.node);
        }
        let silence = || Response::Refused(Refusal::TimedOut { detail: format!("{to} is silent") });
        let answer = async {
            sleep(Duration::from_millis(1)).await;
            let is_cut = || !self.reaches(to);
            while to != self.node && is_cut() {
                sleep(Duration::from_millis(1)).await;
            }
            let calls = self.world.nodes.locked().get(&to).cloned();
            let response = match calls {
                Some(calls) => Handler::request(&calls, self.node, request).await,
                None => std::future::pending().await,
            };
            // One that died meanwhile says nothing any more.
            if self.world.dead.locked().contains(&to) {
                std::future::pending::<()>().await;
            }
            response
        };
        if self.world.dead.locked().contains(&self.node) {
            return silence();
        }
        timeout(deadline, answer).await.unwrap_or_else(|_| silence())
    }

    fn send_event(&self, to: NodeId, event: CallEvent) -> Result<(), Refusal> {
        self.world.perhaps_panic("send_event");
        let heard = self.reaches(to);
        let calls =
            self.world.nodes.locked().get(&to).cloned().filter(|_| heard || to == self.node);
        let calls =
            calls.ok_or_else(|| Refusal::Unreachable { node: to, detail: "dead".to_owned() })?;
        Handler::event(&calls, self.node, event);
        Ok(())
    }

    fn publish_switches(&self, switches: Vec<SwitchFact>) {
        if switches[0].link == SwitchLink::Standby {
            self.world.perhaps_panic("stand_by");
        }
        self.world.said.locked().insert(self.node, switches.clone());
        if !self.world.dead.locked().contains(&self.node) && !self.world.is_cut_off(self.node) {
            self.world.change(self.node, |member| member.switches = switches);
        }
    }

    fn publish_leaving(&self, leaving: bool) {
        let state = if leaving { MemberState::Leaving } else { MemberState::Alive };
        self.world.change(self.node, |member| member.state = state);
    }
}

/// A machine without a disk, in front of one switch.
struct Machine {
    world: Arc<World>,
    node: NodeId,
    random: Mutex<u64>,
}

fn missing<T>() -> io::Result<T> {
    Err(io::Error::from(io::ErrorKind::Unsupported))
}

#[async_trait]
impl Network for Machine {
    fn bind_udp(&self, _: SocketAddr) -> io::Result<Arc<dyn quinn::AsyncUdpSocket>> {
        missing()
    }

    async fn listen_tcp(&self, _: SocketAddr) -> io::Result<Box<dyn Listener>> {
        missing()
    }

    async fn connect_tcp(&self, _: SocketAddr) -> io::Result<BoxStream> {
        let (ours, theirs) = tokio::io::duplex(64 * 1024);
        while self.world.is_cut_off(self.node) {
            sleep(Duration::from_millis(1)).await;
        }
        let refused = |error| io::Error::new(io::ErrorKind::ConnectionRefused, error);
        self.world.switch.connect(theirs).await.map_err(refused)?;
        Ok(Box::new(Wire { line: self.world.line(self.node), stream: ours }))
    }

    async fn resolve(&self, host_and_port: &str) -> io::Result<Vec<SocketAddr>> {
        Ok(vec![host_and_port.parse().unwrap()])
    }
}

impl Clock for Machine {
    fn unix_ms(&self) -> u64 {
        0
    }
}

impl Random for Machine {
    fn fill(&self, bytes: &mut [u8]) -> io::Result<()> {
        let mut state = self.random.locked();
        for byte in bytes {
            // Knuth's MMIX generator.
            *state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            *byte = (*state >> 56) as u8;
        }
        Ok(())
    }
}

impl Disk for Machine {
    fn read(&self, _: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    fn replace(&self, _: &str, _: &[u8]) -> io::Result<()> {
        missing()
    }

    fn rename(&self, _: &str, _: &str) -> io::Result<()> {
        missing()
    }

    fn open_storage(&self, _: &str) -> io::Result<BoxStorage> {
        missing()
    }
}

impl StoreThread for Machine {
    fn run(&self, job: StoreJob) -> Result<(), StoreJob> {
        job();
        Ok(())
    }
}

/// The way from one node to the switch, which may be cut.
#[derive(Default)]
struct Line {
    waiting: Mutex<Option<Vec<Waker>>>,
}

impl Line {
    fn cut(&self, is_cut: bool) {
        let waiting = std::mem::replace(&mut *self.waiting.locked(), is_cut.then(Vec::new));
        waiting.into_iter().flatten().for_each(Waker::wake);
    }

    fn is_cut(&self, context: &Context<'_>) -> bool {
        self.waiting.locked().as_mut().is_some_and(|waiting| {
            waiting.push(context.waker().clone());
            true
        })
    }
}

/// A connection over a line. While the line is cut, data is held back in both directions, but not
/// lost.
struct Wire {
    line: Arc<Line>,
    stream: DuplexStream,
}

impl AsyncRead for Wire {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.line.is_cut(context) {
            return Poll::Pending;
        }
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Wire {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.line.is_cut(context) {
            return Poll::Pending;
        }
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
