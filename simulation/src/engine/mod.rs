//! The engine: machines with their own clocks that still agree on the order of events.
//!
//! Time advances in steps of the shortest latency. Within a step each machine runs independently,
//! since nothing that another sends in that step can reach it before the next. The order in which
//! they run is drawn from the seed for each step.

mod api;
mod client;
mod keeper_host;
mod node_host;
mod runtime;
mod seen;
mod switch_host;
#[cfg(test)]
mod tests;
mod web_server;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use fipple::Node;
use fipple::cluster::{JoinToken, Role};
use fipple::config::Config as NodeConfig;
use fipple::net::Network;
use fipple::planted::Planted;
use fipple_determinism::{Clocks, Stream, decide, release};
use fipple_emulator::journal::Entry;
use fipple_emulator::{Config as SwitchConfig, Reply, Switch, Time};
use quinn::AsyncUdpSocket;

use self::client::ClientHost;
use self::keeper_host::KeeperHost;
use self::node_host::NodeHost;
use self::switch_host::SwitchHost;
use crate::clock;
use crate::disk::MemoryDisk;
use crate::error::Error;
use crate::experience;
use crate::history;
use crate::network::{Fabric, HostId, HostNetwork, LinkQuality, Rewrite, UdpTraffic};
use crate::trace::Trace;

pub(crate) use api::{Api, Pending};
pub use client::{Purpose, RestAnswer, RestRequest};
pub use node_host::NodeState;
pub(crate) use node_host::{API_PORT, QUIC_PORT, write_own_document};
pub use seen::{Observer, Seen};
pub(crate) use switch_host::EVENT_SOCKET_PORT;
pub(crate) use web_server::{HANGING_PORT, Heard};

/// Nodes of one simulation, at 10.0.0.1 and up. A cluster supports up to about 128.
pub const NODES_MAX: usize = 128;

/// Switches of one simulation, at 10.0.1.1 and up.
pub const SWITCHES_MAX: usize = 64;

/// The address of the machine with programs: REST clients, and a customer's web server.
pub(crate) const CLIENT_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 2, 1);

/// A machine of the world.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// The machine of a node, by its number.
    Node(usize),
    /// The machine of a switch, by its number.
    Switch(usize),
    /// The machine of the REST clients.
    Client,
}

impl Place {
    /// The machine with this address.
    pub(crate) fn at(address: IpAddr) -> Option<Self> {
        let IpAddr::V4(address) = address else { return None };
        match address.octets() {
            [10, 0, 0, number @ 1..=255] => Some(Self::Node(usize::from(number) - 1)),
            [10, 0, 1, number @ 1..=255] | [203, 0, 113, number @ 1..=255] => {
                Some(Self::Switch(usize::from(number) - 1))
            }
            _ => (address == CLIENT_ADDRESS).then_some(Self::Client),
        }
    }
}

/// The number of each node by its ID, including the nodes of machines that were replaced.
pub(crate) type NodeIds = BTreeMap<String, usize>;

/// Machines, and the network between them.
pub struct World {
    seed: u64,
    fabric: Fabric,
    now: Time,
    nodes: Vec<NodeHost>,
    node_addresses: Vec<IpAddr>,
    node_ids: NodeIds,
    switches: Vec<SwitchSite>,
    /// By the number of their switch.
    keepers: BTreeMap<usize, KeeperHost>,
    client: ClientHost,
    client_id: HostId,
    /// Decides in which order machines run within a step.
    order: Stream,
    /// Decides what a power failure leaves on a disk.
    power: Stream,
}

/// A switch's machine, and what is needed to start the switch again.
struct SwitchSite {
    name: String,
    id: HostId,
    address: IpAddr,
    /// Where other switches see its SIP come from.
    sip_address: IpAddr,
    config: SwitchConfig,
    lives: u64,
    host: Option<SwitchHost>,
    /// The switch after a crash, kept for the data that it had written to disk.
    crashed: Option<SwitchHost>,
    /// The switch after a kill or a loss of power, until observers have seen its calls end.
    killed: Option<SwitchHost>,
    /// The files that outlive a kill or a power failure, until the next start.
    spools: Vec<(String, Vec<u8>)>,
}

impl World {
    /// A world without nodes or switches, fully determined by `seed`. The world takes over this
    /// thread's clocks and randomness; see [`simulate`](crate::simulate) for why the thread should
    /// be a fresh one.
    ///
    /// # Errors
    /// [`Error::Runtime`].
    pub fn new(seed: u64, quality: LinkQuality, trace: Trace) -> Result<Self, Error> {
        fipple::cluster::next::allow();
        fipple_crdt::shorten_histories();
        clock::set_world(Time(0));
        clock::set_local(None, "");
        decide(
            Clocks { unix: clock::unix, monotonic: clock::monotonic },
            Stream::new(seed, "world.libc"),
        );
        let fabric = Fabric::new(seed, trace);
        fabric.set_quality(quality);
        let client_id = fabric.add_host("client", IpAddr::V4(CLIENT_ADDRESS));
        let client = ClientHost::start(&fabric, client_id, seed, Time(0))?;
        Ok(Self {
            seed,
            fabric,
            now: Time(0),
            nodes: Vec::new(),
            node_addresses: Vec::new(),
            node_ids: NodeIds::new(),
            switches: Vec::new(),
            keepers: BTreeMap::new(),
            client,
            client_id,
            order: Stream::new(seed, "order"),
            power: Stream::new(seed, "power"),
        })
    }

    /// Adds a switch and starts it. Switches are named `fs1`, `fs2` and so on, in the order in
    /// which they are added. Returns its number.
    ///
    /// # Errors
    /// [`Error::Scenario`] if there are too many.
    pub fn add_switch(&mut self, config: SwitchConfig) -> Result<usize, Error> {
        let number = self.switches.len();
        if number >= SWITCHES_MAX {
            return Err(Error::Scenario { problem: format!("at most {SWITCHES_MAX} switches") });
        }
        let name = format!("fs{}", number + 1);
        let address = Self::address_of_switch(number, false);
        let id = self.fabric.add_host(&name, address);
        let config = SwitchConfig { switch_name: name.clone(), ..config };
        self.switches.push(SwitchSite {
            name,
            id,
            address,
            sip_address: address,
            config,
            lives: 0,
            host: None,
            crashed: None,
            killed: None,
            spools: Vec::new(),
        });
        self.start_switch(number);
        Ok(number)
    }

    /// Moves a switch's SIP to a public address.
    pub(crate) fn make_public(&mut self, switch: usize) {
        self.switches[switch].sip_address = Self::address_of_switch(switch, true);
    }

    pub(crate) fn address_of_switch(switch: usize, is_public: bool) -> IpAddr {
        let host = switch as u8 + 1;
        if is_public { [203, 0, 113, host] } else { [10, 0, 1, host] }.into()
    }

    pub(crate) fn sip_address(&self, switch: usize) -> IpAddr {
        self.switches[switch].sip_address
    }

    /// Adds a node's machine, switched off. Nodes are named `node1`, `node2` and so on, and join
    /// through the first. Its name, addresses and seeds are set here. Returns its number.
    ///
    /// # Errors
    /// [`Error::Prepare`]; [`Error::Scenario`] if there are too many.
    pub fn add_node(&mut self, config: NodeConfig) -> Result<usize, Error> {
        self.add_node_as(Role::Full, config)
    }

    /// Adds the machine of an edge, as [`World::add_node`] does, behind its own NAT router that
    /// admits only replies.
    ///
    /// # Errors
    /// [`Error::Prepare`]; [`Error::Scenario`] if there are too many.
    pub fn add_edge(&mut self, config: NodeConfig) -> Result<usize, Error> {
        let number = self.add_node_as(Role::Edge, config)?;
        let address = IpAddr::V4(Ipv4Addr::new(10, 0, 3, number as u8 + 1));
        self.fabric.add_router(self.nodes[number].id, address);
        Ok(number)
    }

    fn add_node_as(&mut self, role: Role, config: NodeConfig) -> Result<usize, Error> {
        let number = self.nodes.len();
        if number >= NODES_MAX {
            return Err(Error::Scenario { problem: format!("at most {NODES_MAX} nodes") });
        }
        let name = format!("node{}", number + 1);
        let address = IpAddr::V4(Ipv4Addr::new(10, 0, 0, number as u8 + 1));
        let id = self.fabric.add_host(&name, address);
        let config = NodeConfig { seeds: vec![format!("node1:{QUIC_PORT}")], ..config };
        let first = self.nodes.first().map(|first| (first, role));
        let host = NodeHost::prepare(&self.fabric, id, address, self.seed, &name, first, config)?;
        self.node_ids.insert(host.node_id.clone(), number);
        self.nodes.push(host);
        self.node_addresses.push(address);
        Ok(number)
    }

    /// What time it is.
    pub fn now(&self) -> Time {
        self.now
    }

    /// The number of nodes' machines.
    pub fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// The number of switches' machines.
    pub fn switch_count(&self) -> usize {
        self.switches.len()
    }

    /// The state of a node's machine.
    pub fn node_state(&self, node: usize) -> NodeState {
        self.nodes.get(node).map_or(NodeState::Off, NodeHost::state)
    }

    /// The id by which a node is known in the cluster and at the switches.
    pub fn node_id(&self, node: usize) -> &str {
        self.nodes.get(node).map_or("", |host| &host.node_id)
    }

    pub(crate) fn node_ids(&self) -> &NodeIds {
        &self.node_ids
    }

    /// The numbers of the nodes that are no edges.
    pub(crate) fn full_members(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node| !self.nodes[*node].is_edge).collect()
    }

    pub(crate) fn disk(&self, node: usize) -> &MemoryDisk {
        self.nodes[node].disk()
    }

    /// A switch; `None` while it is down.
    pub fn switch(&self, switch: usize) -> Option<&Switch> {
        Some(self.switches.get(switch)?.host.as_ref()?.switch())
    }

    /// When a switch was started, which is the zero of its own clock; `None` while it is down.
    pub fn switch_started(&self, switch: usize) -> Option<Time> {
        Some(self.switches.get(switch)?.host.as_ref()?.started())
    }

    /// The UDP traffic of a node's machine so far, which is all of its traffic with other nodes.
    pub fn udp_traffic(&self, node: usize) -> UdpTraffic {
        self.nodes.get(node).map(|host| self.fabric.udp_traffic(host.id)).unwrap_or_default()
    }

    /// The network.
    pub fn fabric(&self) -> &Fabric {
        &self.fabric
    }

    /// Gives a node another port, and so another address, from its next start. The seeds keep the
    /// first node's original port.
    pub fn set_node_port(&mut self, node: usize, port: u16) {
        self.with_node(node, |host, _, _| host.set_port(port));
    }

    /// Switches a node's machine on.
    ///
    /// # Errors
    /// [`Error::Runtime`].
    pub fn start_node(&mut self, node: usize) -> Result<(), Error> {
        let now = self.now;
        self.nodes.get_mut(node).map_or(Ok(()), |host| host.start(now))
    }

    /// Asks a node to stop, as SIGTERM does.
    pub fn stop_node(&mut self, node: usize) {
        self.with_node(node, |host, _, _| host.stop());
    }

    /// Kills a node, as SIGKILL does; its machine stays up and closes its sockets.
    pub fn kill_node(&mut self, node: usize) {
        self.with_node(node, |host, _, _| host.kill());
    }

    /// Cuts the power of a node's machine: peers are not notified, and data that was not synced to
    /// disk may be lost.
    pub fn power_off_node(&mut self, node: usize) {
        self.with_node(node, |host, _, power| {
            let (place, unsynced) = (Place::Node(node), host.power_off(power));
            if unsynced > 0 {
                let text = format!("the disk of {place} still had {unsynced} writes in its cache");
                history::note(history::Event::new(history::Kind::Disk, place, "", text));
            }
        });
    }

    /// Destroys a node's machine with its disk. Peers are not notified.
    pub(crate) fn scrap_node(&mut self, node: usize) {
        self.with_node(node, |host, _, _| host.scrap());
    }

    /// Starts a new machine in place of a scrapped one. It joins through the other full members.
    pub(crate) fn join_node(&mut self, node: usize, token: JoinToken) -> Result<(), Error> {
        let others = self.full_members().into_iter().filter(|other| *other != node);
        let seeds = others.map(|other| format!("{}:{QUIC_PORT}", Place::Node(other))).collect();
        self.with_node(node, |host, _, _| host.invite(token, seeds));
        self.start_node(node)
    }

    /// Sets how long each write to a node's disk takes.
    pub(crate) fn set_disk_delay_ms(&mut self, node: usize, delay_ms: u32) {
        self.with_node(node, |host, _, _| host.set_disk_delay_ms(delay_ms));
    }

    /// Sets whether a node's disk is full.
    pub(crate) fn set_disk_full(&mut self, node: usize, full: bool) {
        self.with_node(node, |host, _, _| host.set_disk_full(full));
    }

    /// Flips some bits on a node's disk.
    pub(crate) fn flip_bits(&mut self, node: usize) {
        self.with_node(node, |host, _, chance| host.flip_bits(chance));
    }

    /// Stops a node's process, as SIGSTOP does.
    pub fn pause_node(&mut self, node: usize) {
        self.with_node(node, |host, _, _| host.pause());
    }

    /// Resumes a paused node.
    pub fn resume_node(&mut self, node: usize) {
        self.with_node(node, |host, now, _| host.resume(now));
    }

    /// Sets a node's time of day this far ahead of the world's.
    pub fn set_clock_offset_ms(&mut self, node: usize, offset_ms: i64) {
        self.with_node(node, |host, _, _| host.set_offset_ms(offset_ms));
    }

    /// Sets how fast a node's clocks gain time from its next start, in parts per million.
    pub fn set_clock_drift_ppm(&mut self, node: usize, drift_ppm: i32) {
        self.with_node(node, |host, _, _| host.set_drift_ppm(drift_ppm));
    }

    /// Makes a node speak a future protocol version from its next start.
    pub fn upgrade_node(&mut self, node: usize) {
        // A disk in memory cannot fail while it has power.
        self.with_node(node, |host, _, _| drop(host.upgrade()));
    }

    fn with_node(&mut self, node: usize, act: impl FnOnce(&mut NodeHost, Time, &mut Stream)) {
        if let Some(host) = self.nodes.get_mut(node) {
            act(host, self.now, &mut self.power);
        }
    }

    /// Starts a switch that is down, with a new Core-UUID and no calls.
    pub fn start_switch(&mut self, switch: usize) {
        let Some(site) = self.switches.get_mut(switch).filter(|site| site.host.is_none()) else {
            return;
        };
        if let Some(mut crashed) = site.crashed.take() {
            site.spools = crashed.take_spools();
        }
        let seed = site.next_seed(self.seed);
        self.fabric.switch_on(site.id);
        let config = SwitchConfig {
            wall_clock_at_start_micros: clock::beginning().as_micros() as u64 + self.now.0,
            ..site.config.clone()
        };
        let mut host =
            SwitchHost::start(&self.fabric, site.id, site.address, config, seed, self.now);
        host.put_spools(std::mem::take(&mut site.spools));
        site.host = Some(host);
    }

    /// Kills a switch: the system closes its connections, its calls are gone.
    pub fn kill_switch(&mut self, switch: usize) {
        let Some(site) = self.switches.get_mut(switch) else { return };
        if let Some(mut host) = site.host.take() {
            host.close();
            site.spools = host.take_spools();
            site.killed = Some(host.without_calls(self.now));
        }
    }

    /// Kills a switch, but keeps its disk for the restart.
    pub fn crash_switch(&mut self, switch: usize) {
        let Some(site) = self.switches.get_mut(switch) else { return };
        let Some(mut host) = site.host.take() else { return };
        clock::set_world(self.now);
        let seed = site.next_seed(self.seed);
        host.act(self.now, |switch, now| switch.restart(now, seed, false));
        host.close();
        site.crashed = Some(host);
    }

    /// Replaces or removes a file in the storage folder of a switch that has crashed.
    pub(crate) fn set_file_of_crashed_switch(
        &mut self,
        switch: usize,
        name: &str,
        text: Option<String>,
    ) {
        if let Some(host) = self.switches.get_mut(switch).and_then(|site| site.crashed.as_mut()) {
            host.act(self.now, |switch, _| switch.set_stored_file(name, text));
        }
    }

    /// Restarts a crashed switch with a new Core-UUID and, if `recover` is set, the calls that it
    /// can recover. A switch that is down for another reason starts from scratch.
    pub fn restart_switch(&mut self, switch: usize, recover: bool) {
        let site = self.switches.get_mut(switch).filter(|site| site.host.is_none());
        let Some((site, mut host)) =
            site.and_then(|site| site.crashed.take().map(|host| (site, host)))
        else {
            return self.start_switch(switch);
        };
        clock::set_world(self.now);
        let seed = site.next_seed(self.seed);
        self.fabric.switch_on(site.id);
        host.listen();
        host.act(self.now, |switch, now| switch.restart(now, seed, recover));
        site.host = Some(host);
    }

    /// Cuts the power of a switch's machine: peers are not notified.
    pub fn power_off_switch(&mut self, switch: usize) {
        let Some(site) = self.switches.get_mut(switch) else { return };
        if let Some(mut host) = site.host.take() {
            site.spools = host.take_spools();
            self.fabric.switch_off(site.id);
            self.keepers.entry(switch).and_modify(|keeper| keeper.has_power = false);
            site.killed = Some(host.without_calls(self.now));
        }
    }

    /// Acts on a switch, for example to start an inbound call. `None` while it is down.
    pub fn act<R>(&mut self, switch: usize, act: impl FnOnce(&mut Switch, Time) -> R) -> Option<R> {
        let host = self.switches.get_mut(switch)?.host.as_mut()?;
        clock::set_world(self.now);
        Some(host.act(self.now, act))
    }

    /// The next reply from a switch to a phone, oldest first.
    pub fn next_reply(&mut self, switch: usize) -> Option<Reply> {
        self.switches.get_mut(switch)?.host.as_mut()?.next_reply()
    }

    /// Cuts the link from one machine to another, in this direction only, or heals one cut.
    pub fn set_cut(&mut self, from: Place, to: Place, cut: bool) {
        for (from, to) in self.links(from, to) {
            self.fabric.set_cut(from, to, cut);
        }
    }

    /// Whether two switches run and reach each other.
    pub(crate) fn are_switches_linked(&self, one: usize, other: usize) -> bool {
        self.switch(one).and(self.switch(other)).is_some()
            && !self.fabric.is_cut(self.switches[one].id, self.switches[other].id)
    }

    /// Restarts an edge's router: its NAT mappings are lost, and the edge gets new external ports.
    pub fn restart_router(&mut self, node: usize) {
        if let Some(id) = self.host_id(Place::Node(node)) {
            self.fabric.restart_router(id);
        }
    }

    /// Sets the link quality in one direction between two machines; `None` for the default.
    pub fn set_link(&mut self, from: Place, to: Place, quality: Option<LinkQuality>) {
        for (from, to) in self.links(from, to) {
            self.fabric.set_link(from, to, quality);
        }
    }

    /// Rewrites what TCP carries from one machine to another.
    pub(crate) fn rewrite(&self, from: Place, to: Place, rewrite: Rewrite) {
        if let (Some(from), Some(to)) = (self.host_id(from), self.host_id(to)) {
            self.fabric.rewrite(from, to, rewrite);
        }
    }

    /// Plants this bug in all nodes, from their next start.
    pub(crate) fn plant(&mut self, planted: Planted) {
        self.nodes.iter_mut().for_each(|node| node.plant(planted));
    }

    /// The same for one node.
    pub(crate) fn plant_in_node(&mut self, node: usize, planted: Planted) {
        self.with_node(node, |host, _, _| host.plant(planted));
    }

    /// Plants this bug in the documents of all nodes, from their next start.
    pub(crate) fn plant_in_documents(&mut self, planted: fipple_crdt::Planted) {
        self.nodes.iter_mut().for_each(|node| node.plant_in_documents(planted));
    }

    /// Makes the disks of all nodes acknowledge syncs without performing them.
    pub(crate) fn ignore_syncs(&self) {
        self.nodes.iter().for_each(NodeHost::ignore_syncs);
    }

    /// The links from one machine to another, with those of their keepers.
    fn links(&self, from: Place, to: Place) -> Vec<(HostId, HostId)> {
        let hosts = |place| {
            let keeper = if let Place::Switch(of) = place { self.keepers.get(&of) } else { None };
            self.host_id(place).into_iter().chain(keeper.map(|keeper| keeper.id))
        };
        hosts(from).flat_map(|from| hosts(to).map(move |to| (from, to))).collect()
    }

    fn host_id(&self, place: Place) -> Option<HostId> {
        match place {
            Place::Node(node) => self.nodes.get(node).map(|host| host.id),
            Place::Switch(switch) => self.switches.get(switch).map(|site| site.id),
            Place::Client => Some(self.client_id),
        }
    }

    /// Runs a query on a node; `None` if the node is not running or cannot answer at once.
    pub fn ask<T>(&mut self, node: usize, ask: impl AsyncFnOnce(&Node) -> T) -> Option<T> {
        self.nodes.get_mut(node)?.ask(ask)
    }

    /// Sends a request to a node's REST, from the clients' machine.
    pub fn send_rest(&mut self, node: usize, request: RestRequest) {
        let Some(host) = self.nodes.get(node) else { return };
        let (address, key) =
            (SocketAddr::new(host.address, API_PORT), host.admin_key().unwrap_or_default());
        self.client.send(node, address, key, request);
    }

    /// Has a program on the clients' machine keep this many connections to a node's REST API busy.
    pub(crate) fn flood(&mut self, node: usize, connections: u64) {
        if let Some(host) = self.nodes.get(node) {
            self.client.flood(SocketAddr::new(host.address, API_PORT), connections);
        }
    }

    /// Starts a program on the clients' machine.
    pub(crate) fn run_on_clients<Work>(&mut self, start: impl FnOnce(Arc<dyn Network>) -> Work)
    where
        Work: Future<Output = ()> + Send + 'static,
    {
        self.client.spawn(start);
    }

    /// A UDP socket on a switch's machine, at a free port.
    pub(crate) fn bind_udp_at_switch(&self, switch: usize) -> Option<Arc<dyn AsyncUdpSocket>> {
        let site = self.switches.get(switch)?;
        let network = HostNetwork { fabric: self.fabric.clone(), host: site.id };
        network.bind_udp(SocketAddr::new(site.address, 0)).ok()
    }

    /// The next result of a request, oldest first.
    pub fn next_answer(&mut self) -> Option<RestAnswer> {
        self.client.next_answer()
    }

    /// The events that a customer's web server has accepted, oldest first.
    pub(crate) fn heard_by_web_server(&self) -> Vec<Heard> {
        self.client.heard().into_iter().filter(|event| event.is_accepted).collect()
    }

    /// The events that it has answered with an error.
    pub(crate) fn refused_by_web_server(&self) -> Vec<Heard> {
        self.client.heard().into_iter().filter(|event| !event.is_accepted).collect()
    }

    /// Adds a line to the trace.
    pub fn record(&self, what: std::fmt::Arguments<'_>) {
        clock::set_world(self.now);
        self.fabric.record(what);
    }

    /// How many lines the trace has.
    pub fn trace_lines(&self) -> u64 {
        self.fabric.trace_lines()
    }

    /// Ends the trace and returns it.
    pub fn take_trace(&self) -> Trace {
        self.fabric.take_trace()
    }

    /// Lets everything run for the shortest latency.
    pub fn step(&mut self, observer: &mut dyn Observer) {
        let until = self.now + self.fabric.latency_min();
        clock::set_world(self.now);
        self.fabric.retransmit(until);
        let mut order: Vec<Place> = (0..self.nodes.len()).map(Place::Node).collect();
        order.extend((0..self.switches.len()).map(Place::Switch));
        order.push(Place::Client);
        self.order.shuffle(&mut order);
        for place in order {
            clock::set_world(self.now);
            match place {
                Place::Node(node) => self.run_node(node, until),
                Place::Switch(switch) => {
                    self.run_keeper(switch, until);
                    self.run_switch(switch, until, observer);
                }
                Place::Client => self.client.run(until),
            }
        }
        self.now = until;
        clock::set_world(until);
        experience::stepped(self);
    }

    fn run_node(&mut self, node: usize, until: Time) {
        self.nodes[node].run(until);
        if let Some(id) = self.nodes[node].take_new_id() {
            self.node_ids.insert(id, node);
            history::name_nodes(&self.node_ids);
        }
    }

    fn run_switch(&mut self, switch: usize, until: Time, observer: &mut dyn Observer) {
        let (fabric, addresses, node_ids) = (&self.fabric, &self.node_addresses, &self.node_ids);
        let mut observe = |at: Time, host: &mut SwitchHost| {
            while let Some(entry) = host.take_journal() {
                fabric.record(format_args!("fs{} {entry:?}", switch + 1));
                let written_at = match &entry {
                    Entry::Command { connection, .. } => host.take_written(*connection),
                    _ => None,
                };
                let state = host.switch();
                let seen = Seen { at, switch, written_at, state, host, addresses, node_ids };
                experience::happened(&seen, &entry);
                observer.happened(&seen, &entry);
            }
        };
        let site = &mut self.switches[switch];
        // Calls end when their switch dies, whether or not it starts again.
        for dead in site.killed.take().iter_mut().chain(&mut site.crashed) {
            observe(self.now, dead);
        }
        if let Some(host) = &mut site.host {
            host.run(until, &mut observe);
        }
    }

    /// Lets everything run until `moment`.
    pub fn run_until(&mut self, moment: Time, observer: &mut dyn Observer) {
        while self.now < moment {
            self.step(observer);
        }
    }

    /// Lets everything run until `attempt` yields something, for `limit` at most.
    pub fn eventually<T>(
        &mut self,
        limit: Duration,
        mut attempt: impl FnMut(&mut Self) -> Option<T>,
    ) -> Option<T> {
        let end = self.now + limit;
        loop {
            if let Some(value) = attempt(self) {
                return Some(value);
            }
            if self.now >= end {
                return None;
            }
            self.step(&mut ());
        }
    }
}

impl SwitchSite {
    /// The seed for the switch's next start.
    fn next_seed(&mut self, seed: u64) -> u64 {
        self.lives += 1;
        Stream::new(seed, &format!("{}.{}", self.name, self.lives)).next_u64()
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.nodes.clear();
        self.keepers.clear();
        release();
    }
}
