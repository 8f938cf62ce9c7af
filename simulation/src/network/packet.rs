//! What travels between machines.

use std::cmp::Ordering;
use std::net::SocketAddr;

use bytes::Bytes;
use fipple_emulator::Time;

use super::tcp::{ConnectionEnd, ConnectionNumber, Segment, Side};

/// A packet in transit. Packets are ordered by arrival time, then by the order of sending.
#[derive(Debug)]
pub(super) struct Packet {
    pub(super) at: Time,
    pub(super) sequence: u64,
    pub(super) payload: Payload,
}

/// What is in a packet.
#[derive(Debug)]
pub(super) enum Payload {
    Datagram {
        from: SocketAddr,
        to: SocketAddr,
        bytes: Bytes,
    },
    /// A TCP segment addressed to the end `side` of a connection.
    Segment {
        connection: ConnectionNumber,
        side: Side,
        segment: Segment,
    },
}

/// The effect of a delivery, for machines that have no async runtime and thus no wakers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Arrived {
    /// A datagram was queued at its socket, or dropped.
    Datagram,
    /// A peer has connected to a listening port.
    Connected(ConnectionEnd),
    /// This end has changed: it has bytes to read or room to write, or it was opened or closed.
    Changed(ConnectionEnd),
    /// Nothing that a machine would notice.
    Nothing,
}

impl PartialEq for Packet {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Packet {}

impl PartialOrd for Packet {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Packet {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.at, self.sequence).cmp(&(other.at, other.sequence))
    }
}
