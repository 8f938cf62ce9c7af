//! The network between simulated machines.
//!
//! Every packet gets a random latency from its link, and waits in the receiver's inbox until the
//! engine delivers it. That is how machines with their own clocks agree on the order of events.

pub(crate) mod datagram;
pub(crate) mod links;
mod packet;
mod router;
mod stream;
mod system;
pub(crate) mod tcp;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::fmt;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use fipple_emulator::Time;
use xxhash_rust::xxh3::xxh3_64;

use self::datagram::Mailbox;
use self::links::Links;
use self::packet::{Packet, Payload};
use self::router::Routers;
use self::tcp::{Listening, Tcp};
use crate::clock;
use crate::trace::Trace;

pub use links::LinkQuality;
pub(crate) use packet::Arrived;
pub(crate) use system::{HostNetwork, ProxyNetwork};
pub(crate) use tcp::{ConnectionEnd, Readable};

/// The first port assigned to a socket that asks for none: the start of RFC 6335's dynamic range.
pub(crate) const FIRST_DYNAMIC_PORT: u16 = 49_152;

/// A machine on the network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct HostId(pub usize);

/// The network and its trace. Clones share the same network.
#[derive(Clone)]
pub struct Fabric {
    state: Arc<Mutex<State>>,
}

/// The state of the whole network.
pub(crate) struct State {
    hosts: Vec<HostPorts>,
    addresses: BTreeMap<IpAddr, HostId>,
    names: BTreeMap<String, IpAddr>,
    links: Links,
    routers: Routers,
    tcp: Tcp,
    /// For whom a proxy has connected, by the server's end.
    pub(crate) proxied: BTreeMap<ConnectionEnd, IpAddr>,
    sequence: u64,
    trace: Trace,
    /// Functions that rewrite TCP data on its way from one machine to another.
    rewriting: BTreeMap<(HostId, HostId), Rewrite>,
}

/// Rewrites bytes in transit; returns `None` to leave them unchanged.
pub(crate) type Rewrite = fn(&[u8]) -> Option<Vec<u8>>;

/// One machine's address, inbox and sockets.
struct HostPorts {
    address: IpAddr,
    inbox: BinaryHeap<Reverse<Packet>>,
    udp: BTreeMap<SocketAddr, Mailbox>,
    listening: BTreeMap<SocketAddr, Listening>,
    next_port: u16,
    /// The number of programs that have run on the machine, to tell the sockets of a killed program
    /// from those of its successor.
    life: u64,
    traffic: UdpTraffic,
}

/// A machine's UDP traffic. Byte counts include the IPv4 and UDP headers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct UdpTraffic {
    /// Bytes sent, including lost ones.
    pub sent_bytes: u64,
    /// Bytes received.
    pub received_bytes: u64,
    /// Packets sent.
    pub sent_packets: u64,
}

/// The IPv4 (20) and UDP (8) headers of each datagram, in bytes.
const HEADER_BYTES: u64 = 28;

impl Fabric {
    /// A network without machines. `seed` determines its randomness, and `trace` records everything
    /// that happens.
    pub fn new(seed: u64, trace: Trace) -> Self {
        let state = State {
            hosts: Vec::new(),
            addresses: BTreeMap::new(),
            names: BTreeMap::new(),
            links: Links::new(seed),
            routers: Routers::default(),
            tcp: Tcp::default(),
            proxied: BTreeMap::new(),
            sequence: 0,
            trace,
            rewriting: BTreeMap::new(),
        };
        Self { state: Arc::new(Mutex::new(state)) }
    }

    /// Connects a machine of this name and address.
    pub fn add_host(&self, name: &str, address: IpAddr) -> HostId {
        let mut state = self.lock();
        let id = HostId(state.hosts.len());
        state.hosts.push(HostPorts {
            address,
            inbox: BinaryHeap::new(),
            udp: BTreeMap::new(),
            listening: BTreeMap::new(),
            next_port: FIRST_DYNAMIC_PORT,
            life: 0,
            traffic: UdpTraffic::default(),
        });
        state.addresses.insert(address, id);
        state.names.insert(name.to_owned(), address);
        id
    }

    /// A machine's UDP traffic so far.
    pub fn udp_traffic(&self, host: HostId) -> UdpTraffic {
        self.lock().hosts[host.0].traffic
    }

    /// Sets the quality of all links that have no setting of their own.
    pub fn set_quality(&self, quality: LinkQuality) {
        self.lock().links.set_default(quality);
    }

    /// Sets how one direction between two machines treats packets; `None` for the default.
    pub fn set_link(&self, from: HostId, to: HostId, quality: Option<LinkQuality>) {
        self.lock().links.set(from, to, quality);
    }

    /// How one direction between two machines treats packets.
    pub fn quality(&self, from: HostId, to: HostId) -> LinkQuality {
        self.lock().links.quality(from, to)
    }

    /// Cuts one direction between two machines, or heals one cut.
    pub fn set_cut(&self, from: HostId, to: HostId, cut: bool) {
        self.lock().links.set_cut(from, to, cut);
    }

    /// Whether the link between two hosts is cut in either direction.
    pub(crate) fn is_cut(&self, one: HostId, other: HostId) -> bool {
        let state = self.lock();
        state.links.is_cut(one, other) || state.links.is_cut(other, one)
    }

    /// Puts a machine behind a NAT router with this address: only nodes that it has sent something
    /// to can reach it.
    pub(crate) fn add_router(&self, host: HostId, address: IpAddr) {
        self.lock().routers.add(host, address);
    }

    /// Restarts a machine's router, which loses its NAT mappings.
    pub(crate) fn restart_router(&self, host: HostId) {
        self.lock().routers.restart(host);
    }

    /// The shortest time that any packet takes.
    pub(crate) fn latency_min(&self) -> Duration {
        self.lock().links.latency_min()
    }

    /// Switches a machine off: its sockets vanish without notice to peers, and packets to it are
    /// lost.
    pub(crate) fn switch_off(&self, host: HostId) {
        let mut state = self.lock();
        state.links.set_off(host, true);
        state.tcp.forget_host(host);
        state.hosts[host.0].inbox.clear();
        drop(state);
        self.close_all(host);
    }

    /// Closes all sockets of a machine's program, as the operating system does after a kill.
    pub(crate) fn close_all(&self, host: HostId) {
        let mut state = self.lock();
        let ports = &mut state.hosts[host.0];
        ports.life += 1;
        ports.udp.clear();
        ports.listening.clear();
        state.close_all(host);
    }

    /// Switches a machine on again, without any of its earlier connections.
    pub(crate) fn switch_on(&self, host: HostId) {
        self.lock().links.set_off(host, false);
    }

    /// Rewrites what TCP carries from one machine to another.
    pub(crate) fn rewrite(&self, from: HostId, to: HostId, rewrite: Rewrite) {
        self.lock().rewriting.insert((from, to), rewrite);
    }

    /// Adds a line to the trace.
    pub(crate) fn record(&self, what: fmt::Arguments<'_>) {
        self.lock().trace.record(clock::now(), what);
    }

    /// How many lines the trace has.
    pub(crate) fn trace_lines(&self) -> u64 {
        self.lock().trace.lines()
    }

    /// Ends the trace and returns it; later events are not part of it.
    pub(crate) fn take_trace(&self) -> Trace {
        std::mem::take(&mut self.lock().trace)
    }

    /// When the next packet arrives at a machine.
    pub(crate) fn next_arrival(&self, host: HostId) -> Option<Time> {
        self.lock().hosts[host.0].inbox.peek().map(|packet| packet.0.at)
    }

    /// Delivers the next packet that has reached a machine by `now`, and returns its effect. `None`
    /// if there is no such packet.
    pub(crate) fn deliver(&self, host: HostId, now: Time) -> Option<Arrived> {
        self.lock().deliver(host, now)
    }

    /// Retransmits the lost TCP segments that are due before `before`.
    pub(crate) fn retransmit(&self, before: Time) {
        self.lock().retransmit(before);
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn host_of(&self, address: IpAddr) -> Option<HostId> {
        self.addresses.get(&address).copied()
    }

    /// The address of `host:port`, where `host` is a machine's name or its address.
    pub(crate) fn resolve(&self, host_and_port: &str) -> io::Result<SocketAddr> {
        if let Ok(address) = host_and_port.parse() {
            return Ok(address);
        }
        let unknown =
            || io::Error::new(io::ErrorKind::NotFound, format!("{host_and_port} is unknown"));
        let (name, port) = host_and_port.rsplit_once(':').ok_or_else(unknown)?;
        let address = self.names.get(name).copied().ok_or_else(unknown)?;
        Ok(SocketAddr::new(address, port.parse().map_err(|_| unknown())?))
    }

    /// The address itself, or for port 0 the next free dynamic port of its machine.
    fn free_address(
        &mut self,
        host: HostId,
        wanted: SocketAddr,
        taken: impl Fn(&HostPorts, &SocketAddr) -> bool,
    ) -> io::Result<SocketAddr> {
        let ports = &mut self.hosts[host.0];
        let ip = if wanted.ip().is_unspecified() { ports.address } else { wanted.ip() };
        let in_use = || io::Error::new(io::ErrorKind::AddrInUse, format!("{wanted} is in use"));
        if wanted.port() != 0 {
            let address = SocketAddr::new(ip, wanted.port());
            return if taken(ports, &address) { Err(in_use()) } else { Ok(address) };
        }
        for _ in FIRST_DYNAMIC_PORT..=u16::MAX {
            let address = SocketAddr::new(ip, ports.next_port);
            ports.next_port = ports.next_port.checked_add(1).unwrap_or(FIRST_DYNAMIC_PORT);
            if !taken(ports, &address) {
                return Ok(address);
            }
        }
        Err(in_use())
    }

    /// Sends a datagram. If no socket is bound or a router blocks it, it is dropped silently, as on
    /// any network.
    fn send_datagram(&mut self, from: SocketAddr, to: SocketAddr, bytes: Bytes) {
        let now = clock::now();
        let Some(source) = self.host_of(from.ip()) else { return };
        let from = self.routers.leave(source, from, to, now);
        let hash = xxh3_64(&bytes);
        let len = bytes.len();
        self.trace.record(now, format_args!("udp {from} > {to} {len} {hash:016x}"));
        let traffic = &mut self.hosts[source.0].traffic;
        traffic.sent_packets += 1;
        traffic.sent_bytes += len as u64 + HEADER_BYTES;
        let in_the_open = self.host_of(to.ip()).filter(|host| !self.routers.hide(*host));
        let entered = self.routers.enter(from, to, now);
        let Some((target, to)) = entered.unwrap_or(in_the_open.map(|host| (host, to))) else {
            return;
        };
        let passage = self.links.pass(source, target);
        for latency in [passage.arrives, passage.again].into_iter().flatten() {
            self.post(target, now + latency, Payload::Datagram { from, to, bytes: bytes.clone() });
        }
    }

    /// Puts a packet on its way.
    fn post(&mut self, to: HostId, at: Time, payload: Payload) {
        self.sequence += 1;
        self.hosts[to.0].inbox.push(Reverse(Packet { at, sequence: self.sequence, payload }));
    }

    fn deliver(&mut self, host: HostId, now: Time) -> Option<Arrived> {
        let inbox = &mut self.hosts[host.0].inbox;
        inbox.peek().filter(|packet| packet.0.at <= now)?;
        let Reverse(packet) = inbox.pop()?;
        Some(match packet.payload {
            Payload::Datagram { from, to, bytes } => {
                let hash = xxh3_64(&bytes);
                self.trace.record(
                    packet.at,
                    format_args!("udp {from} >> {to} {} {hash:016x}", bytes.len()),
                );
                let ports = &mut self.hosts[host.0];
                ports.traffic.received_bytes += bytes.len() as u64 + HEADER_BYTES;
                if let Some(mailbox) = ports.udp.get_mut(&to) {
                    mailbox.deliver(from, bytes);
                }
                Arrived::Datagram
            }
            Payload::Segment { connection, side, segment } => {
                self.deliver_segment(packet.at, connection, side, segment)
            }
        })
    }
}
