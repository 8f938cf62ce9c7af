//! A request and its response over UDP.

use std::future::poll_fn;
use std::io::{self, IoSliceMut};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use quinn::udp::{RecvMeta, Transmit};
use tokio::time::timeout;

use crate::net::Host;

/// STUN's initial RTO, and SIP's T1.
const RETRANSMIT_INTERVAL: Duration = Duration::from_millis(500);

/// Sends a request to each IPv4 address in turn, until `parse` accepts a response. The caller sets
/// the timeout.
pub(crate) async fn ask<T>(
    host: &Host,
    addresses: Vec<SocketAddr>,
    contents: &[u8],
    parse: impl Fn(&[u8]) -> Option<T>,
) -> io::Result<T> {
    let socket = host.network.bind_udp((Ipv4Addr::UNSPECIFIED, 0).into())?;
    let mut poller = socket.clone().create_io_poller();
    for destination in addresses.into_iter().filter(SocketAddr::is_ipv4).cycle() {
        poll_fn(|context| poller.as_mut().poll_writable(context)).await?;
        let request =
            Transmit { destination, ecn: None, contents, segment_size: None, src_ip: None };
        socket.try_send(&request)?;
        let response = async {
            let (mut buffer, mut metas) = ([0; 1_500], [RecvMeta::default()]);
            loop {
                let mut buffers = [IoSliceMut::new(&mut buffer)];
                poll_fn(|context| socket.poll_recv(context, &mut buffers, &mut metas)).await?;
                if let Some(parsed) = parse(&buffer[..metas[0].len]) {
                    return io::Result::Ok(parsed);
                }
            }
        };
        if let Ok(response) = timeout(RETRANSMIT_INTERVAL, response).await {
            return response;
        }
    }
    Err(io::Error::other("the name has no IPv4 address"))
}
