//! Simulated TCP: ordered delivery, a window, retransmission of lost segments, and resets for
//! unknown connections.

mod segments;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::task::Waker;

use bytes::{Buf, Bytes};
use fipple_emulator::Time;

use super::{HostId, Rewrite, State};
use crate::{clock, history};

/// Bytes in flight in one direction of a simulated TCP connection: roughly Linux's default send
/// buffer and receive window together. Beyond this, the writer blocks.
pub(crate) const TCP_WINDOW_BYTES: usize = 256 * 1024;

/// Bytes that a reader consumes before it sends a window update: a quarter of the window, so that
/// updates are cheap and the writer never waits for long.
pub(crate) const TCP_WINDOW_UPDATE_BYTES: usize = TCP_WINDOW_BYTES / 4;

/// A connection's number, the same at both ends.
pub(super) type ConnectionNumber = u64;

/// One of the two ends of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Side {
    /// The end that connected.
    Client,
    /// The end that accepted.
    Server,
}

impl Side {
    fn other(self) -> Self {
        match self {
            Self::Client => Self::Server,
            Self::Server => Self::Client,
        }
    }
}

/// One end of one connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ConnectionEnd {
    pub(super) connection: ConnectionNumber,
    pub(super) side: Side,
}

impl ConnectionEnd {
    pub(super) fn peer(self) -> Self {
        Self { connection: self.connection, side: self.side.other() }
    }
}

/// A message from one end to the other.
#[derive(Debug, Clone)]
pub(super) enum Segment {
    Connect,
    Accept,
    Data(Written),
    /// A window update: this many bytes have been read, so as many more may be sent.
    Window(usize),
    End,
    Reset,
}

/// Bytes as a program wrote them.
#[derive(Debug, Clone)]
pub(super) struct Written {
    bytes: Bytes,
    /// The time of the write.
    at: Time,
}

/// All connections of a network.
#[derive(Default)]
pub(super) struct Tcp {
    connections: BTreeMap<ConnectionNumber, [End; 2]>,
    last: ConnectionNumber,
    /// Scheduled retransmissions: the time, and the end whose oldest unsent segment is retried.
    retries: BTreeSet<(Time, ConnectionEnd)>,
}

/// A listening port.
#[derive(Default)]
pub(super) struct Listening {
    pub(super) backlog: VecDeque<ConnectionEnd>,
    pub(super) acceptor: Option<Waker>,
}

/// One machine's state of a connection.
pub(super) struct End {
    host: HostId,
    pub(super) address: SocketAddr,
    /// Whether the machine knows of the connection; a server does not until `Connect` arrives.
    is_known: bool,
    established: bool,
    /// Whether the program has closed it, or the machine was switched off.
    gone: bool,
    /// The error, if it did not close cleanly.
    failure: Option<io::ErrorKind>,
    inbound: VecDeque<Written>,
    /// Whether the peer has finished writing: end of file follows `inbound`.
    peer_ended: bool,
    ended: bool,
    /// Bytes read and not yet reported.
    read_bytes: usize,
    /// Bytes sent that the peer has not reported as read.
    unread_bytes: usize,
    /// A lost segment that awaits retransmission, and the segments queued behind it.
    unsent: VecDeque<Segment>,
    attempts: u32,
    /// When the first of them was first sent.
    lost_since: Time,
    last_arrival: Time,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

impl End {
    fn new(host: HostId, address: SocketAddr, is_known: bool) -> Self {
        Self {
            host,
            address,
            is_known,
            established: false,
            gone: false,
            failure: None,
            inbound: VecDeque::new(),
            peer_ended: false,
            ended: false,
            read_bytes: 0,
            unread_bytes: 0,
            unsent: VecDeque::new(),
            attempts: 0,
            lost_since: Time(0),
            last_arrival: Time(0),
            reader: None,
            writer: None,
        }
    }

    fn fail(&mut self, failure: io::ErrorKind) {
        self.failure.get_or_insert(failure);
        self.unsent.clear();
        self.wake();
    }

    fn wake(&mut self) {
        for waker in [self.reader.take(), self.writer.take()].into_iter().flatten() {
            waker.wake();
        }
    }
}

/// The result of a read.
pub(crate) enum Readable {
    /// Nothing yet.
    Nothing,
    /// These bytes.
    Bytes(Bytes),
    /// The peer has finished writing.
    End,
    /// The connection is broken.
    Failed(io::ErrorKind),
}

impl Tcp {
    pub(super) fn end(&mut self, end: ConnectionEnd) -> Option<&mut End> {
        self.connections.get_mut(&end.connection).map(|ends| &mut ends[end.side as usize])
    }

    /// Drops every end on a machine without notifying the peers.
    pub(super) fn forget_host(&mut self, host: HostId) {
        for end in
            self.connections.values_mut().flatten().filter(|end| end.host == host && end.is_known)
        {
            end.gone = true;
            end.unsent.clear();
            end.inbound.clear();
        }
        self.drop_finished();
    }

    fn drop_finished(&mut self) {
        let finished = |ends: &[End; 2]| ends.iter().all(|end| end.gone && end.unsent.is_empty());
        self.connections.retain(|_, ends| !finished(ends));
    }
}

impl State {
    /// Starts connecting; the outcome is reported at the returned end.
    pub(crate) fn connect(&mut self, host: HostId, to: SocketAddr) -> io::Result<ConnectionEnd> {
        let wanted = SocketAddr::new(self.hosts[host.0].address, 0);
        let from = self
            .free_address(host, wanted, |ports, address| ports.listening.contains_key(address))?;
        let target = self.host_of(to.ip()).ok_or(io::ErrorKind::HostUnreachable)?;
        self.tcp.last += 1;
        let connection = self.tcp.last;
        self.tcp
            .connections
            .insert(connection, [End::new(host, from, true), End::new(target, to, false)]);
        let end = ConnectionEnd { connection, side: Side::Client };
        self.transmit(end, Segment::Connect);
        Ok(end)
    }

    /// Accepts as many bytes for sending as the window has room for; 0 if the writer has to wait.
    pub(crate) fn write(
        &mut self,
        end: ConnectionEnd,
        bytes: &[u8],
    ) -> Result<usize, io::ErrorKind> {
        let rewrite = self.rewrite_of(end);
        let own = self.tcp.end(end).ok_or(io::ErrorKind::NotConnected)?;
        if let Some(failure) = own.failure {
            return Err(failure);
        }
        if own.ended {
            return Err(io::ErrorKind::BrokenPipe);
        }
        let taken = bytes.len().min(TCP_WINDOW_BYTES.saturating_sub(own.unread_bytes));
        own.unread_bytes += taken;
        if taken > 0 {
            let rewritten = rewrite.and_then(|rewrite| rewrite(&bytes[..taken]));
            let data =
                rewritten.map_or_else(|| Bytes::copy_from_slice(&bytes[..taken]), Bytes::from);
            let from = own.address;
            self.tcp.end(end.peer()).inspect(|peer| history::tcp_sent(from, peer.address, &data));
            self.transmit(end, Segment::Data(Written { bytes: data, at: clock::now() }));
        }
        Ok(taken)
    }

    fn rewrite_of(&self, end: ConnectionEnd) -> Option<Rewrite> {
        if self.rewriting.is_empty() {
            return None;
        }
        let ends = self.tcp.connections.get(&end.connection)?;
        let hosts = (ends[end.side as usize].host, ends[end.side.other() as usize].host);
        self.rewriting.get(&hosts).copied()
    }

    /// When the peer wrote the bytes that are next to be read; `None` if there are none.
    pub(crate) fn written_at(&mut self, end: ConnectionEnd) -> Option<Time> {
        self.tcp.end(end)?.inbound.front().map(|written| written.at)
    }

    /// Reads up to `limit` bytes.
    pub(crate) fn read(&mut self, end: ConnectionEnd, limit: usize) -> Readable {
        let Some(own) = self.tcp.end(end) else {
            return Readable::Failed(io::ErrorKind::NotConnected);
        };
        let Some(first) = own.inbound.front_mut() else {
            return match own.failure {
                Some(failure) => Readable::Failed(failure),
                None if own.peer_ended => Readable::End,
                None => Readable::Nothing,
            };
        };
        let bytes = first.bytes.split_to(first.bytes.len().min(limit));
        if !first.bytes.has_remaining() {
            own.inbound.pop_front();
        }
        own.read_bytes += bytes.len();
        if own.read_bytes >= TCP_WINDOW_UPDATE_BYTES {
            let read_bytes = std::mem::take(&mut own.read_bytes);
            self.transmit(end, Segment::Window(read_bytes));
        }
        Readable::Bytes(bytes)
    }

    /// Says that nothing more will be written.
    pub(crate) fn end_writing(&mut self, end: ConnectionEnd) {
        if let Some(own) = self.tcp.end(end).filter(|own| !own.ended && !own.gone) {
            own.ended = true;
            self.transmit(end, Segment::End);
        }
    }

    /// The program closes its end, or has been killed: data that it wrote is still sent. If it
    /// leaves data unread, the peer gets a reset.
    pub(crate) fn close(&mut self, end: ConnectionEnd) {
        self.end_writing(end);
        let unread = |own: &&mut End| !own.gone && !own.inbound.is_empty();
        if self.tcp.end(end).filter(unread).is_some() {
            self.transmit(end, Segment::Reset);
        }
        if let Some(own) = self.tcp.end(end) {
            own.gone = true;
            own.inbound.clear();
            self.tcp.drop_finished();
        }
    }

    /// Listens on an address. No waker is needed: the engine sees incoming connections.
    pub(crate) fn listen(&mut self, host: HostId, address: SocketAddr) {
        self.hosts[host.0].listening.insert(address, Listening::default());
    }

    /// Takes the connection that has waited longest.
    pub(crate) fn accept(&mut self, host: HostId, address: SocketAddr) -> Option<ConnectionEnd> {
        self.hosts[host.0].listening.get_mut(&address)?.backlog.pop_front()
    }

    /// Refuses new connections, and closes those in the backlog.
    pub(crate) fn stop_listening(&mut self, host: HostId, address: SocketAddr) {
        if let Some(listening) = self.hosts[host.0].listening.remove(&address) {
            listening.backlog.into_iter().for_each(|end| self.close(end));
        }
    }

    /// Whether the other machine has answered.
    pub(crate) fn is_established(&mut self, end: ConnectionEnd) -> Result<bool, io::ErrorKind> {
        let own = self.tcp.end(end).ok_or(io::ErrorKind::NotConnected)?;
        own.failure.map_or(Ok(own.established), Err)
    }

    /// The address of the other end.
    pub(crate) fn peer_address(&mut self, end: ConnectionEnd) -> Option<SocketAddr> {
        self.tcp.end(end.peer()).map(|peer| peer.address)
    }

    /// Closes every connection of a machine.
    pub(super) fn close_all(&mut self, host: HostId) {
        let mut open = Vec::new();
        for (connection, ends) in &self.tcp.connections {
            for side in [Side::Client, Side::Server] {
                let end = &ends[side as usize];
                if end.host == host && end.is_known && !end.gone {
                    open.push(ConnectionEnd { connection: *connection, side });
                }
            }
        }
        open.into_iter().for_each(|end| self.close(end));
    }

    /// Registers the wakers for when there is data to read or room to write.
    pub(super) fn wait(
        &mut self,
        end: ConnectionEnd,
        reader: Option<&Waker>,
        writer: Option<&Waker>,
    ) {
        let Some(own) = self.tcp.end(end) else { return };
        if let Some(waker) = reader {
            own.reader = Some(waker.clone());
        }
        if let Some(waker) = writer {
            own.writer = Some(waker.clone());
        }
    }
}
