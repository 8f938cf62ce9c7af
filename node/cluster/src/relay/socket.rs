//! The socket of a node's own address: what QUIC sends there goes through a relay.

use std::io::{self, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};

use fipple_protocol::NodeId;
use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};
use tokio::sync::mpsc;

use super::address::{address_of, node_at};
use crate::net::Locked;

/// Packets that wait to be relayed, and packets that wait at either end: 0.3 MB, which a busy node
/// deals with in milliseconds.
pub const RELAY_QUEUE_PACKETS: usize = 256;

/// A packet, and the node that it is for or comes from.
pub(super) type Packet = (NodeId, Vec<u8>);

/// A socket that uses the nodes' virtual addresses.
#[derive(Debug)]
pub(crate) struct TunnelSocket {
    local: NodeId,
    outward: mpsc::Sender<Packet>,
    inward: Mutex<mpsc::Receiver<Packet>>,
}

/// Where its packets go and come from.
pub(crate) struct Ends {
    pub(super) inward: mpsc::Sender<Packet>,
    pub(super) outward: mpsc::Receiver<Packet>,
}

/// The socket of a node, and what is behind it.
pub(crate) fn tunnel(local: NodeId) -> (Arc<TunnelSocket>, Ends) {
    let (outward, outward_end) = mpsc::channel(RELAY_QUEUE_PACKETS);
    let (inward_end, inward) = mpsc::channel(RELAY_QUEUE_PACKETS);
    let socket = TunnelSocket { local, outward, inward: Mutex::new(inward) };
    (Arc::new(socket), Ends { inward: inward_end, outward: outward_end })
}

impl AsyncUdpSocket for TunnelSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(AlwaysWritable)
    }

    /// Never blocks. If the queue is full the packet is dropped, as on any network.
    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        if let Some(node) = node_at(transmit.destination) {
            let _lost = self.outward.try_send((node, transmit.contents.to_vec()));
        }
        Ok(())
    }

    fn poll_recv(
        &self,
        context: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let (Some(buffer), Some(meta)) = (buffers.first_mut(), metas.first_mut()) else {
            return Poll::Ready(Ok(0));
        };
        let mut inward = self.inward.locked();
        // Nothing comes any more once the node stops; an error would be taken for one of the
        // network.
        let Some((from, packet)) = ready!(inward.poll_recv(context)) else { return Poll::Pending };
        // What is longer is no packet of ours, and QUIC finds it broken.
        let len = packet.len().min(buffer.len());
        buffer[..len].copy_from_slice(&packet[..len]);
        *meta = RecvMeta { addr: address_of(from), len, stride: len, ecn: None, dst_ip: None };
        Poll::Ready(Ok(1))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(address_of(self.local))
    }

    /// As the node's other socket: quinn then leaves path MTU discovery off.
    fn may_fragment(&self) -> bool {
        true
    }
}

#[derive(Debug)]
struct AlwaysWritable;

impl UdpPoller for AlwaysWritable {
    fn poll_writable(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
