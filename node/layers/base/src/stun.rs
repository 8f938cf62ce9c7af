//! Asks a STUN server for this machine's public IPv4 address (RFC 8489).

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use fipple_cluster::net::Host;
use stun_types::attribute::{AttributeType, MappedSocketAddr, XorMappedAddress};
use stun_types::message::{
    BINDING, Message, MessageClass, MessageType, MessageWriteVec, TransactionId,
};
use stun_types::prelude::*;
use tokio::time::timeout;

use crate::udp;

/// The server in FreeSWITCH's stock configuration.
pub const DEFAULT_SERVER: &str = "stun.freeswitch.org";

/// Asks a switch for its operator's choice of a server.
pub const SERVER_QUESTION: &str = "global_getvar fipple_stun_server";

const DEFAULT_PORT: u16 = 3478;

/// The limit for the DNS lookup and all retransmissions. Commands wait for it when the uplink is
/// down.
const TIMEOUT: Duration = Duration::from_secs(4);

/// All that a server of RFC 3489 sends.
const MAPPED_ADDRESS: AttributeType = AttributeType::new(0x0001);

/// The server to use after this answer; none if the operator has turned STUN off.
pub fn chosen_server(answer: &str) -> Option<&str> {
    let chosen = Some(answer.trim()).filter(|name| !name.is_empty() && !name.starts_with("-ERR"));
    Some(chosen.unwrap_or(DEFAULT_SERVER)).filter(|name| *name != "none")
}

/// The address that `server` sees our packets come from. `server` is `HOST` or `HOST:PORT`.
///
/// # Errors
/// If the name does not resolve, or the server does not answer.
pub async fn public_address(host: &Host, server: &str) -> io::Result<Ipv4Addr> {
    let silent = |_| io::Error::new(io::ErrorKind::TimedOut, "no response");
    timeout(TIMEOUT, bind(host, server)).await.map_err(silent)?
}

async fn bind(host: &Host, server: &str) -> io::Result<Ipv4Addr> {
    let server =
        if server.contains(':') { server.to_owned() } else { format!("{server}:{DEFAULT_PORT}") };
    let mut addresses = host.network.resolve(&server).await?;
    addresses.retain(SocketAddr::is_ipv4);
    if addresses.is_empty() {
        return Err(io::Error::other("the name has no IPv4 address"));
    }
    let mut random = [0; 16];
    host.random.fill(&mut random)?;
    let id = TransactionId::from(u128::from_be_bytes(random));
    let kind = MessageType::from_class_method(MessageClass::Request, BINDING);
    let contents = &Message::builder(kind, id, MessageWriteVec::new()).finish();
    let parse = |packet: &[u8]| match mapped(packet, id)? {
        IpAddr::V4(address) => Some(address),
        IpAddr::V6(_) => None,
    };
    udp::ask(host, addresses, contents, parse).await
}

fn mapped(packet: &[u8], id: TransactionId) -> Option<IpAddr> {
    let message = Message::from_bytes(packet).ok()?;
    if message.transaction_id() != id || !message.has_class(MessageClass::Success) {
        return None;
    }
    let address = match message.attribute::<XorMappedAddress>() {
        Ok(attribute) => attribute.addr(id),
        Err(_) => MappedSocketAddr::from_raw(&message.raw_attribute(MAPPED_ADDRESS)?).ok()?.addr(),
    };
    Some(address.ip())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_kinds_of_response_are_read_and_other_transactions_are_ignored() {
        let response = |attribute: [u8; 12]| {
            [&[1, 1, 0, 12, 0x21, 0x12, 0xa4, 0x42][..], &[0; 11], &[7], &attribute].concat()
        };
        let plain = response([0, 0x01, 0, 8, 0, 1, 0x80, 0x55, 192, 0, 2, 1]);
        let xored = response([0, 0x20, 0, 8, 0, 1, 0xa1, 0x47, 0xe1, 0x12, 0xa6, 0x43]);
        for packet in [plain, xored] {
            assert_eq!(mapped(&packet, 7.into()), Some([192, 0, 2, 1].into()));
            assert_eq!(mapped(&packet, 8.into()), None);
            assert_eq!(mapped(&packet[..25], 7.into()), None);
        }
    }
}
