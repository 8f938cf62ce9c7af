//! Datagrams between two nodes that cannot reach each other directly.

use minicbor::{Decode, Encode};

use crate::NodeId;

/// A packet between two nodes, or a half of one, on its way through a third that both reach. A
/// datagram's first byte is [`Relayed::TAG`]; CBOR follows.
///
/// The payload is end-to-end QUIC, so the relay can neither read nor change it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Relayed<'a> {
    /// Who sends it.
    #[n(0)]
    pub from: NodeId,
    /// For whom it is.
    #[n(1)]
    pub to: NodeId,
    /// The packet's number, which its halves share.
    #[n(2)]
    pub number: u32,
    /// What of the packet this is.
    #[n(3)]
    pub part: Part,
    /// The bytes themselves.
    #[b(4)]
    #[cbor(with = "minicbor::bytes")]
    pub bytes: &'a [u8],
}

/// The part of a packet that a datagram carries. A full QUIC packet does not fit into a QUIC
/// datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Part {
    /// All of it.
    #[n(0)]
    Whole,
    /// The first half.
    #[n(1)]
    Front,
    /// The second half.
    #[n(2)]
    Back,
}

impl Relayed<'_> {
    /// Tells relayed packets from gossip and probes.
    pub const TAG: u8 = 3;
}
