//! Reads HEP version 3, as Sofia-SIP writes it.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use super::message::Message;

/// Sofia-SIP copies up to 16,000 bytes of a message.
pub(super) const DATAGRAM_MAX_BYTES: usize = 16 * 1024;

const CHUNK_HEADER_BYTES: usize = 6;

// Chunk types.
const PROTOCOL: usize = 2;
const SOURCE_IPV4: usize = 3;
const DESTINATION_IPV4: usize = 4;
const SOURCE_PORT: usize = 7;
const DESTINATION_PORT: usize = 8;
const SECONDS: usize = 9;
const MICROSECONDS: usize = 10;
const PAYLOAD: usize = 15;

const TCP: u8 = 6;
const UDP: u8 = 17;

pub(super) struct Packet<'a> {
    pub(super) at_us: u64,
    protocol: u8,
    /// IPv6 addresses are unspecified: Sofia-SIP puts other bytes in their chunks.
    source: SocketAddr,
    destination: SocketAddr,
    pub(super) payload: &'a [u8],
}

/// How a message has traveled, as the switch sees it.
#[derive(Clone, Copy)]
pub(super) struct Hop {
    pub(super) is_sent: bool,
    pub(super) local: SocketAddr,
    pub(super) peer: SocketAddr,
    pub(super) transport: &'static str,
}

impl<'a> Packet<'a> {
    pub(super) fn parse(datagram: &'a [u8]) -> Option<Self> {
        let mut rest = datagram.strip_prefix(b"HEP3")?.get(2..)?;
        let mut chunks: [&[u8]; PAYLOAD + 1] = Default::default();
        while let Some(header) = rest.first_chunk::<CHUNK_HEADER_BYTES>() {
            let field = |at: usize| usize::from(u16::from_be_bytes([header[at], header[at + 1]]));
            let (vendor, kind, length) = (field(0), field(2), field(4));
            let value = rest.get(CHUNK_HEADER_BYTES..length)?;
            if let (0, Some(chunk)) = (vendor, chunks.get_mut(kind)) {
                *chunk = value;
            }
            rest = &rest[length..];
        }
        let chunk = |kind: usize| chunks[kind];
        let time = |kind: usize| Some(u64::from(u32::from_be_bytes(*chunk(kind).first_chunk()?)));
        let socket = |ip: usize, port: usize| {
            let ip = chunk(ip).first_chunk::<4>().map(|ip| IpAddr::from(*ip));
            let port = u16::from_be_bytes(*chunk(port).first_chunk()?);
            Some(SocketAddr::new(ip.unwrap_or(Ipv6Addr::UNSPECIFIED.into()), port))
        };
        Some(Self {
            at_us: time(SECONDS)? * 1_000_000 + time(MICROSECONDS)?,
            protocol: *chunk(PROTOCOL).first()?,
            source: socket(SOURCE_IPV4, SOURCE_PORT)?,
            destination: socket(DESTINATION_IPV4, DESTINATION_PORT)?,
            payload: chunk(PAYLOAD),
        })
    }

    /// Its source and destination, unless it came over UDP.
    pub(super) fn connection(&self) -> Option<[SocketAddr; 2]> {
        (self.protocol != UDP).then_some([self.source, self.destination])
    }

    /// HEP has no direction, so it follows from the switch's `own` sockets.
    pub(super) fn hop(&self, message: &Message<'_>, own: &[SocketAddr]) -> Hop {
        let find = |end: SocketAddr| {
            let is_ipv6 = |it: &SocketAddr| it.is_ipv6() && end.is_ipv6();
            own.iter().copied().find(|it| *it == end || is_ipv6(it) && it.port() == end.port())
        };
        let (is_sent, local) = match (find(self.source), find(self.destination)) {
            (Some(local), None) => (true, local),
            (Some(local), Some(_)) if message.header("user-agent") == "fipple" => (true, local),
            (_, local) => (false, local.unwrap_or(self.destination)),
        };
        let mut peer = if is_sent { self.destination } else { self.source };
        if peer.is_ipv6() {
            let mut named = message.head.split(['[', ']']).flat_map(str::parse::<Ipv6Addr>);
            peer.set_ip(named.find(|ip| *ip != local.ip()).map_or(peer.ip(), Into::into));
        }
        let transport = match self.protocol {
            UDP => "UDP",
            TCP if message.header("via").starts_with("SIP/2.0/WS") => "WSS",
            TCP => "TCP",
            _ => "TLS",
        };
        Hop { is_sent, local, peer, transport }
    }
}
