//! Datagrams, and a request with its response over them.

use std::future::poll_fn;
use std::io::{self, IoSliceMut};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use fipple_cluster::net::Host;
use quinn::AsyncUdpSocket;
use quinn::udp::{RecvMeta, Transmit};
use tokio::time::timeout;

/// STUN's initial RTO, and SIP's T1.
const RETRANSMIT_INTERVAL: Duration = Duration::from_millis(500);

/// Holds an INVITE with SRTP keys.
const DATAGRAM_MAX_BYTES: usize = 8_192;

pub struct Socket(Arc<dyn AsyncUdpSocket>);

impl Socket {
    pub fn bind(host: &Host, address: SocketAddr) -> io::Result<Self> {
        host.network.bind_udp(address).map(Self)
    }

    /// With a receive buffer as large as the system allows.
    pub fn bind_for_bursts(host: &Host, address: SocketAddr) -> io::Result<Self> {
        host.network.bind_udp_for_sound(address).map(Self)
    }

    pub fn address(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    pub async fn send(&self, destination: SocketAddr, contents: &[u8]) -> io::Result<()> {
        let mut poller = self.0.clone().create_io_poller();
        poll_fn(|context| poller.as_mut().poll_writable(context)).await?;
        let datagram =
            Transmit { destination, ecn: None, contents, segment_size: None, src_ip: None };
        self.0.try_send(&datagram)
    }

    /// The next datagram, and its sender.
    pub async fn receive(&self) -> io::Result<(SocketAddr, Vec<u8>)> {
        let mut bytes = vec![0; DATAGRAM_MAX_BYTES];
        let (sender, length) = self.receive_into(&mut bytes).await?;
        bytes.truncate(length);
        Ok((sender, bytes))
    }

    /// The next datagram's sender and length.
    pub async fn receive_into(&self, bytes: &mut [u8]) -> io::Result<(SocketAddr, usize)> {
        let (mut buffers, mut metas) = ([IoSliceMut::new(bytes)], [RecvMeta::default()]);
        poll_fn(|context| self.0.poll_recv(context, &mut buffers, &mut metas)).await?;
        // The kernel can join datagrams of one size.
        Ok((metas[0].addr, metas[0].len.min(metas[0].stride)))
    }
}

/// The wildcard address from which to reach these. It is IPv6 only if none of them is IPv4.
pub fn any_source(addresses: &[SocketAddr]) -> IpAddr {
    match addresses.iter().any(SocketAddr::is_ipv4) {
        true => Ipv4Addr::UNSPECIFIED.into(),
        false => Ipv6Addr::UNSPECIFIED.into(),
    }
}

/// Sends a request to each address in turn, until `parse` accepts a response. IPv6 addresses are
/// used only if there are no others. The caller sets the timeout.
pub async fn ask<T>(
    host: &Host,
    addresses: Vec<SocketAddr>,
    contents: &[u8],
    parse: impl Fn(&[u8]) -> Option<T>,
) -> io::Result<T> {
    ask_from(host, None, addresses, contents, parse).await
}

/// The same from one of this machine's addresses, if that is given.
pub async fn ask_from<T>(
    host: &Host,
    source: Option<IpAddr>,
    addresses: Vec<SocketAddr>,
    contents: &[u8],
    parse: impl Fn(&[u8]) -> Option<T>,
) -> io::Result<T> {
    let source = source.unwrap_or_else(|| any_source(&addresses));
    let socket = Socket::bind(host, (source, 0).into())?;
    let usable = addresses.into_iter().filter(|address| address.is_ipv4() == source.is_ipv4());
    for destination in usable.cycle() {
        socket.send(destination, contents).await?;
        let response = async {
            loop {
                if let Some(parsed) = parse(&socket.receive().await?.1) {
                    return io::Result::Ok(parsed);
                }
            }
        };
        if let Ok(response) = timeout(RETRANSMIT_INTERVAL, response).await {
            return response;
        }
    }
    Err(io::Error::other("the name has no usable address"))
}
