//! Sends test packets, and answers them where FreeSWITCH does not.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use fipple_base::udp::{self, Socket};
use fipple_cluster::net::Host;
use fipple_model::Transport;
use fipple_pbx::carriers::options;
use futures_util::future::join_all;
use tokio::time::timeout;

use super::finding::{Port, Traffic};

/// Four datagrams, or two SYNs.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Version 2 and PCMU, and the size of 20 ms of it.
const RTP_HEADER: [u8; 12] = [0x80, 0, 0, 1, 0, 0, 0, 160, 0, 0, 0, 1];
const RTP_BYTES: usize = 172;

/// The ports from which no reply comes. Each packet contains `id`.
pub(super) async fn unanswered(host: &Host, ip: IpAddr, ports: Vec<Port>, id: &str) -> Vec<Port> {
    let replies = join_all(ports.iter().map(|port| replies(host, ip, *port, id))).await;
    ports.into_iter().zip(replies).filter(|(_, replies)| !replies).map(|(port, _)| port).collect()
}

pub(super) async fn replies(host: &Host, ip: IpAddr, port: Port, id: &str) -> bool {
    let to = SocketAddr::new(ip, port.number);
    let packet = match port.traffic {
        Traffic::SipOverTcp | Traffic::SipOverTls => {
            return matches!(timeout(TIMEOUT, host.network.connect_tcp(to)).await, Ok(Ok(_)));
        }
        Traffic::Sip => options::request(&to, Transport::Udp, id).into_bytes(),
        Traffic::Rtp(..) => {
            let mut packet = [&RTP_HEADER[..], id.as_bytes()].concat();
            packet.resize(RTP_BYTES, 0xFF);
            packet
        }
    };
    let asked = udp::ask(host, vec![to], &packet, |reply| contains(reply, id).then_some(()));
    matches!(timeout(TIMEOUT, asked).await, Ok(Ok(())))
}

fn contains(packet: &[u8], text: &str) -> bool {
    String::from_utf8_lossy(packet).contains(text)
}

/// Holds a UDP port for the length of one check.
pub(super) struct Responder {
    pub(super) port: Port,
    socket: Socket,
    is_reached: AtomicBool,
}

impl Responder {
    pub(super) fn bind(host: &Host, ip: IpAddr, port: Port) -> Option<Self> {
        let socket = Socket::bind(host, (ip, port.number).into()).ok()?;
        Some(Self { port, socket, is_reached: AtomicBool::new(false) })
    }

    pub(super) fn is_reached(&self) -> bool {
        self.is_reached.load(Relaxed)
    }

    /// Answers the packets that have the token, until the socket fails.
    pub(super) async fn run(&self, token: u64) -> io::Result<()> {
        loop {
            let (from, mut packet) = self.socket.receive().await?;
            if !contains(&packet, &token.to_string()) {
                continue;
            }
            self.is_reached.store(true, Relaxed);
            if self.port.traffic == Traffic::Sip {
                // A firewall that inspects SIP wants a response.
                let headers = packet.into_iter().skip_while(|byte| *byte != b'\r');
                packet = b"SIP/2.0 200 OK".iter().copied().chain(headers).collect();
            }
            self.socket.send(from, &packet).await?;
        }
    }
}
