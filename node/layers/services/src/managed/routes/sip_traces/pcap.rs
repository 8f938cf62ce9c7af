//! Writes SIP messages as a pcap file.
//!
//! Each becomes one UDP datagram, whatever its transport was. As TCP, Wireshark would expect
//! ciphertext on the TLS port.

use std::net::IpAddr;

use fipple_rest::operator::SipMessage;

const MAGIC: u32 = 0xa1b2_c3d4;
const VERSION_2_4: u32 = 0x0002_0004;
const SNAPSHOT_BYTES: u32 = 1 << 18;
const LINKTYPE_RAW: u32 = 101;

const UDP: u8 = 17;
const TTL: u8 = 64;
const UDP_HEADER_BYTES: u16 = 8;
const IPV4_HEADER_BYTES: u16 = 20;

pub(super) fn file(messages: &[SipMessage]) -> Vec<u8> {
    let header = [MAGIC, VERSION_2_4, 0, 0, SNAPSHOT_BYTES, LINKTYPE_RAW];
    let mut file = header.map(u32::to_be_bytes).concat();
    for (at_us, packet) in messages.iter().filter_map(|it| Some((it.at_us, packet(it)?))) {
        let length = packet.len() as u32;
        let header = [(at_us / 1_000_000) as u32, (at_us % 1_000_000) as u32, length, length];
        file.extend(header.into_iter().flat_map(u32::to_be_bytes).chain(packet));
    }
    file
}

/// None for what no switch can have captured.
fn packet(SipMessage { is_sent, local, peer, text, .. }: &SipMessage) -> Option<Vec<u8>> {
    let (from, to) = if *is_sent { (local, peer) } else { (peer, local) };
    let length = u16::try_from(text.len()).ok()?.checked_add(UDP_HEADER_BYTES)?;
    let (ip, addresses) = match (from.ip(), to.ip()) {
        (IpAddr::V4(from), IpAddr::V4(to)) => {
            let [high, low] = length.checked_add(IPV4_HEADER_BYTES)?.to_be_bytes();
            let start = [0x45, 0, high, low, 0, 0, 0, 0, TTL, UDP];
            let addresses = [from.octets(), to.octets()].concat();
            ([&start[..], &checksum(&[&start, &addresses])].concat(), addresses)
        }
        (IpAddr::V6(from), IpAddr::V6(to)) => {
            let [high, low] = length.to_be_bytes();
            (vec![0x60, 0, 0, 0, high, low, UDP, TTL], [from.octets(), to.octets()].concat())
        }
        _ => return None,
    };
    let udp = [from.port(), to.port(), length].map(u16::to_be_bytes).concat();
    let sum = checksum(&[&addresses, &[0, UDP], &length.to_be_bytes(), &udp, text.as_bytes()]);
    Some([&ip[..], &addresses, &udp, &sum, text.as_bytes()].concat())
}

/// RFC 1071, but never zero, which means "none" in UDP. Only the last part may have an odd length.
fn checksum(parts: &[&[u8]]) -> [u8; 2] {
    let word = |pair: &[u8]| u64::from(pair[0]) << 8 | u64::from(*pair.get(1).unwrap_or(&0));
    let sum: u64 = parts.iter().flat_map(|part| part.chunks(2)).map(word).sum();
    (!((sum % 0xffff) as u16)).to_be_bytes()
}
