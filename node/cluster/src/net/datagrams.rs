//! Plain UDP on the sockets of a [`Network`](super::Network), without waiting.

use std::io::IoSliceMut;
use std::net::SocketAddr;
use std::task::{Context, Poll, Waker};

use quinn::AsyncUdpSocket;
use quinn::udp::{RecvMeta, Transmit};

/// How many datagrams are read at a time: five seconds of audio.
const ARRIVED_MAX: usize = 256;

/// More than SIP and RTP have toward a switch, even if the kernel joins some.
const BUFFER_BYTES: usize = 8_192;

/// Sends a datagram, or loses it.
pub fn send(socket: &dyn AsyncUdpSocket, contents: &[u8], destination: SocketAddr) {
    let transmit = Transmit { destination, ecn: None, contents, segment_size: None, src_ip: None };
    let _ = socket.try_send(&transmit);
}

/// The datagrams that are waiting.
pub fn arrived(socket: &dyn AsyncUdpSocket) -> Vec<Vec<u8>> {
    let mut all = Vec::new();
    let mut buffer = [0; BUFFER_BYTES];
    let mut metas = [RecvMeta::default()];
    let mut context = Context::from_waker(Waker::noop());
    while all.len() < ARRIVED_MAX
        && let Poll::Ready(Ok(_)) =
            socket.poll_recv(&mut context, &mut [IoSliceMut::new(&mut buffer)], &mut metas)
    {
        let RecvMeta { len, stride, .. } = metas[0];
        all.extend(buffer[..len].chunks(stride.max(1)).map(<[u8]>::to_vec));
    }
    all
}
