//! chitchat's transport. chitchat talks only to the membership task, which sends peers fipple's own
//! messages and passes only checked input on to chitchat.
//!
//! chitchat must never see a peer's raw messages. Going by its source, a `SetMaxVersion` below a
//! key's version fails an assertion and ends gossip; a peer can overwrite this node's own state;
//! about 900 invented members overflow the digest; and zstd blocks expand without a total limit.

use std::net::SocketAddr;
use std::sync::Mutex;

use anyhow::Context;
use async_trait::async_trait;
use chitchat::ChitchatMessage;
use chitchat::transport::{Socket, Transport};
use fipple_protocol::NodeId;
use tokio::sync::mpsc;

use super::format;
use crate::net::Locked;
use crate::relay::node_at;

/// Messages that wait in each direction: a few for each member. The next comparison makes up for
/// those that are dropped.
pub const GOSSIP_QUEUE: usize = 256;

/// A message from chitchat to a peer.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Outgoing {
    /// Compares what the two know.
    Comparison(NodeId),
    /// Facts that the peer lacks, each with the member that signed it.
    Facts(NodeId, Vec<(NodeId, Vec<u8>)>),
}

/// A message for chitchat, with the address of the member that it appears to come from.
pub(super) type Incoming = (SocketAddr, ChitchatMessage);

/// Holds the socket until chitchat opens it.
pub(super) struct GossipTransport(Mutex<Option<GossipSocket>>);

struct GossipSocket {
    outgoing: mpsc::Sender<Outgoing>,
    incoming: mpsc::Receiver<Incoming>,
}

/// Creates a transport, with the channels from and to chitchat.
pub(super) fn transport() -> (GossipTransport, mpsc::Receiver<Outgoing>, mpsc::Sender<Incoming>) {
    let (outgoing, says) = mpsc::channel(GOSSIP_QUEUE);
    let (tell, incoming) = mpsc::channel(GOSSIP_QUEUE);
    (GossipTransport(Mutex::new(Some(GossipSocket { outgoing, incoming }))), says, tell)
}

#[async_trait]
impl Transport for GossipTransport {
    async fn open(&self, _listen_addr: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        let mut socket = self.0.locked();
        Ok(Box::new(socket.take().context("chitchat has opened its socket before")?))
    }
}

#[async_trait]
impl Socket for GossipSocket {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> anyhow::Result<()> {
        let peer = node_at(to).context("chitchat wrote to an address that is no member's")?;
        let outgoing = match message {
            ChitchatMessage::Syn { .. } => Outgoing::Comparison(peer),
            ChitchatMessage::SynAck { delta, .. } | ChitchatMessage::Ack { delta } => {
                Outgoing::Facts(peer, format::facts(&delta)?)
            }
            ChitchatMessage::BadCluster => return Ok(()),
        };
        let _next_time = self.outgoing.try_send(outgoing);
        Ok(())
    }

    async fn recv(&mut self) -> anyhow::Result<Incoming> {
        self.incoming.recv().await.context("the node has stopped")
    }
}
