//! A machine on which a real node runs.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fipple::Node;
use fipple::cluster::{Identity, JoinToken, Newcomer, Role, found, let_in};
use fipple::config::Config;
use fipple::documents::{CLUSTER_DATABASE, document_of};
use fipple::net::{Disk, Host};
use fipple::planted::Planted;
use fipple_crdt::{Edit, Write};
use fipple_determinism::Stream;
use fipple_emulator::Time;
use futures_util::FutureExt;
use serde_json::{Map, Value};

use super::runtime::{ClockError, RuntimeHost};
use crate::disk::MemoryDisk;
use crate::error::Error;
use crate::machine::Machine;
use crate::network::{Fabric, HostId};

/// The QUIC port of every simulated node.
pub(crate) const QUIC_PORT: u16 = 7400;
/// The REST port of every simulated node.
pub(crate) const API_PORT: u16 = 8000;

/// The version after the present one, as a node reads it from its data directory.
const LATER_VERSION: &[u8] = b"2";

/// The most writes and syncs needed to store one document, so that the power can fail before,
/// between or after any of them.
const OPERATIONS_OF_A_WRITE: u64 = 40;

/// What the process on the machine is doing.
enum Process {
    Starting,
    Up(Box<Node>),
    Stopping,
    /// It exited by itself: it could not start, or it stopped on request.
    Ended(Option<String>),
}

/// The state of a node's machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NodeState {
    /// Switched off, or killed.
    Off,
    /// The node is starting.
    Starting,
    /// The node is running.
    Up,
    /// The node was asked to stop, and hands over its work.
    Stopping,
    /// The node's process is suspended.
    Paused,
    /// The node exited by itself, with its error message if it failed.
    Ended(Option<String>),
}

/// A node's machine.
pub(super) struct NodeHost {
    pub(super) name: String,
    pub(super) id: HostId,
    pub(super) address: IpAddr,
    /// The node's own id, which is also what it calls itself at the switches.
    pub(super) node_id: String,
    pub(super) is_edge: bool,
    /// The switch whose keeper belongs to this node.
    pub(super) managed_switch: Option<String>,
    seed: u64,
    fabric: Fabric,
    machine: Machine,
    config: Config,
    clock: ClockError,
    running: Option<RuntimeHost>,
    process: Arc<Mutex<Process>>,
    paused: bool,
    /// The time until which the node is blocked on its disk.
    waits_until: Option<Time>,
    planted: Option<Planted>,
    planted_in_documents: Option<fipple_crdt::Planted>,
    /// How often it has been switched on.
    lives: u64,
    /// Whether this is a new machine that has not joined yet.
    is_blank: bool,
    /// The token with which it joins.
    token: Option<JoinToken>,
}

impl NodeHost {
    /// A machine with an identity on its disk: the cluster's founder, or a member that `first` has
    /// admitted in the given role.
    pub(super) fn prepare(
        fabric: &Fabric,
        id: HostId,
        address: IpAddr,
        seed: u64,
        name: &str,
        first: Option<(&Self, Role)>,
        config: Config,
    ) -> Result<Self, Error> {
        let machine = Machine::new(Stream::new(seed, &format!("{name}.random")));
        let host = machine.host(fabric, id);
        let identity = match first {
            None => found(&host, "simulation", name),
            Some((first, role)) => let_in(&first.machine.host(fabric, first.id), &host, role, name),
        };
        // An edge knows neither its public address nor whether peers can dial it.
        let listen = match first {
            Some((_, Role::Edge)) => IpAddr::V4(Ipv4Addr::UNSPECIFIED),
            _ => address,
        };
        let identity = identity.map_err(|source| Error::Prepare {
            node: name.to_owned(),
            source: Box::new(source.into()),
        })?;
        let config = Config {
            name: Some(name.to_owned()),
            listen: SocketAddr::new(listen, QUIC_PORT),
            api: SocketAddr::new(address, API_PORT),
            ..config
        };
        Ok(Self {
            name: name.to_owned(),
            id,
            address,
            node_id: identity.id().to_string(),
            is_edge: matches!(first, Some((_, Role::Edge))),
            managed_switch: None,
            seed,
            fabric: fabric.clone(),
            machine,
            config,
            clock: ClockError::default(),
            running: None,
            process: Arc::new(Mutex::new(Process::Ended(None))),
            paused: false,
            waits_until: None,
            planted: None,
            planted_in_documents: None,
            lives: 0,
            is_blank: false,
            token: None,
        })
    }

    /// The admin key for its REST API.
    pub(super) fn admin_key(&self) -> Option<String> {
        fipple::api::read_admin_key(&self.machine.host(&self.fabric, self.id)).ok()?
    }

    pub(super) fn state(&self) -> NodeState {
        if self.running.is_none() {
            return NodeState::Off;
        }
        match &*lock(&self.process) {
            _ if self.paused => NodeState::Paused,
            Process::Starting => NodeState::Starting,
            Process::Up(_) => NodeState::Up,
            Process::Stopping => NodeState::Stopping,
            Process::Ended(error) => NodeState::Ended(error.clone()),
        }
    }

    /// Sets the node's QUIC port, from its next start.
    pub(super) fn set_port(&mut self, port: u16) {
        self.config.listen.set_port(port);
    }

    /// Switches the machine on; its node starts on the disk as it is.
    pub(super) fn start(&mut self, now: Time) -> Result<(), Error> {
        if self.running.is_some() || self.is_blank && self.token.is_none() {
            return Ok(());
        }
        self.lives += 1;
        self.paused = false;
        self.fabric.switch_on(self.id);
        let libc = Stream::new(self.seed, &format!("{}.libc.{}", self.name, self.lives));
        let mut running =
            RuntimeHost::start(&self.fabric, self.id, &self.name, now, self.clock, libc)?;
        let host = Host { planted: self.planted, ..self.machine.host(&self.fabric, self.id) };
        let (config, managed_switch) = (self.config.clone(), self.managed_switch.clone());
        self.process = Arc::new(Mutex::new(Process::Starting));
        let process = self.process.clone();
        let planted = self.planted_in_documents;
        let newcomer = self.token.clone().map(|token| Newcomer {
            token,
            seeds: config.seeds.clone(),
            name: self.name.clone(),
            role: None,
            zone: None,
        });
        running.enter(|runtime| {
            runtime.spawn(async move {
                if let Some(newcomer) = newcomer
                    && let Err(error) = newcomer.join(&host).await
                {
                    *lock(&process) = Process::Ended(Some(error.to_string()));
                    return;
                }
                let started = Node::start_beside_keeper(host, config, managed_switch).await;
                if let (Ok(node), Some(planted)) = (&started, planted) {
                    node.documents().plant(planted);
                }
                *lock(&process) = match started {
                    Ok(node) => Process::Up(Box::new(node)),
                    Err(error) => Process::Ended(Some(error.to_string())),
                };
            })
        });
        self.running = Some(running);
        Ok(())
    }

    /// Asks the node to stop, as SIGTERM does. It hands over its work first.
    pub(super) fn stop(&mut self) {
        let Some(running) = &mut self.running else { return };
        let mut process = lock(&self.process);
        if !matches!(*process, Process::Up(_)) {
            return;
        }
        let Process::Up(node) = std::mem::replace(&mut *process, Process::Stopping) else { return };
        drop(process);
        let process = self.process.clone();
        running.enter(|runtime| {
            runtime.spawn(async move {
                node.shutdown().await;
                *lock(&process) = Process::Ended(None);
            })
        });
    }

    /// Kills the process, as SIGKILL does: the system closes its sockets.
    pub(super) fn kill(&mut self) {
        let Some(mut running) = self.running.take() else { return };
        // Side effects of destructors must not reach the disk. They cannot reach the network,
        // because no task runs any more.
        self.machine.disk.end_life();
        let process = std::mem::replace(&mut *lock(&self.process), Process::Ended(None));
        running.enter(|_| {
            // Break the reference cycle between the node and its replication.
            if let Process::Up(node) = &process {
                node.documents().shutdown();
            }
            drop(process);
        });
        drop(running);
        // Without a shutdown the node may leak sockets, which the operating system would close.
        self.fabric.close_all(self.id);
    }

    /// Cuts the power during a write: peers are not notified, and data that was not synced may be
    /// lost. Returns how many earlier writes were still in the disk's cache.
    pub(super) fn power_off(&mut self, chance: &mut Stream) -> usize {
        self.fabric.switch_off(self.id);
        let unsynced = self.machine.disk.unsynced_writes();
        let last_operation = chance.in_range(0..=OPERATIONS_OF_A_WRITE) as usize;
        self.machine.disk.fail_after(last_operation);
        let number = chance.next_u64() >> 32;
        // The node is about to die, so the result does not matter.
        let _ = self.ask(async |node| write_own_document(node, "interrupted", number).await);
        self.machine.disk.end_life();
        self.machine.disk.lose_power(chance);
        self.kill();
        unsynced
    }

    /// Destroys the machine, and puts one with an empty disk in its place.
    pub(super) fn scrap(&mut self) {
        self.fabric.switch_off(self.id);
        self.kill();
        (self.machine.disk, self.is_blank) = (MemoryDisk::default(), true);
    }

    /// Lets a new machine join at its next start.
    pub(super) fn invite(&mut self, token: JoinToken, seeds: Vec<String>) {
        (self.token, self.config.seeds) = (Some(token), seeds);
    }

    /// The ID of a new machine that has just joined.
    pub(super) fn take_new_id(&mut self) -> Option<String> {
        self.token.as_ref()?;
        let identity = Identity::load(&self.machine.host(&self.fabric, self.id)).ok()??;
        (self.node_id, self.is_blank, self.token) = (identity.id().to_string(), false, None);
        Some(self.node_id.clone())
    }

    pub(super) fn disk(&self) -> &MemoryDisk {
        &self.machine.disk
    }

    /// Plants this bug in the node, from its next start.
    pub(super) fn plant(&mut self, planted: Planted) {
        self.planted = Some(planted);
    }

    /// Plants this bug in the node's documents, from its next start.
    pub(super) fn plant_in_documents(&mut self, planted: fipple_crdt::Planted) {
        self.planted_in_documents = Some(planted);
    }

    /// Makes the node speak a future protocol version from its next start.
    pub(super) fn upgrade(&self) -> io::Result<()> {
        self.machine.disk.replace("speaks", LATER_VERSION)
    }

    /// Sets how long each write to its disk takes.
    pub(super) fn set_disk_delay_ms(&self, delay_ms: u32) {
        self.machine.disk.set_delay_ms(delay_ms as usize);
    }

    /// Sets whether its disk is full.
    pub(super) fn set_disk_full(&self, full: bool) {
        self.machine.disk.set_full(full);
    }

    /// Flips some bits on the disk.
    pub(super) fn flip_bits(&self, chance: &mut Stream) {
        self.machine.disk.flip_bits(chance);
    }

    /// Makes the disk acknowledge syncs without performing them.
    pub(super) fn ignore_syncs(&self) {
        self.machine.disk.ignore_syncs();
    }

    pub(super) fn pause(&mut self) {
        self.paused = self.running.is_some();
    }

    pub(super) fn resume(&mut self, now: Time) {
        if let Some(running) = self.running.as_mut().filter(|_| self.paused) {
            running.catch_up(now);
        }
        self.paused = false;
    }

    /// Sets how far its time of day is ahead, in milliseconds.
    pub(super) fn set_offset_ms(&mut self, offset_ms: i64) {
        self.clock.offset_ms = offset_ms;
        if let Some(running) = &mut self.running {
            running.set_offset_ms(offset_ms);
        }
    }

    /// Sets how fast its clocks gain time from its next start, in parts per million.
    pub(super) fn set_drift_ppm(&mut self, drift_ppm: i32) {
        self.clock.drift_ppm = drift_ppm;
    }

    pub(super) fn run(&mut self, until: Time) {
        let Some(running) = &mut self.running else {
            self.waits_until = None;
            return;
        };
        if self.paused || self.waits_until.is_some_and(|waits_until| waits_until > until) {
            return running.stand_still(until);
        }
        if let Some(waited_until) = self.waits_until.take() {
            running.catch_up(waited_until);
        }
        running.run(until);
        let awaited = self.machine.disk.take_awaited();
        if !awaited.is_zero() {
            self.waits_until = Some(until + awaited);
        }
    }

    /// Runs a query on the node; `None` if it is not running or cannot answer at once.
    pub(super) fn ask<T>(&mut self, ask: impl AsyncFnOnce(&Node) -> T) -> Option<T> {
        let running = self.running.as_mut().filter(|_| !self.paused)?;
        let process = lock(&self.process);
        let Process::Up(node) = &*process else { return None };
        running.enter(|runtime| runtime.block_on(async { ask(node).now_or_never() }))
    }
}

impl Drop for NodeHost {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Writes a number into the node's own document, which even an edge may write, and creates the
/// document if it does not exist.
pub(crate) async fn write_own_document(
    node: &Node,
    field: &str,
    number: u64,
) -> Result<(), fipple::Error> {
    let fields = Map::from_iter([(field.to_owned(), Value::from(number))]);
    let write =
        |edit| node.documents().write(Write::new(CLUSTER_DATABASE, document_of(node.id()), edit));
    match write(Edit::Patch(fields.clone())).await {
        Err(fipple::Error::Documents(fipple_crdt::Error::NotFound { .. })) => {
            write(Edit::Create(fields)).await.map(drop)
        }
        written => written.map(drop),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
