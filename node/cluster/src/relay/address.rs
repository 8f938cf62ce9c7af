//! Virtual addresses that identify nodes regardless of their location.

use std::net::{IpAddr, SocketAddr};

use fipple_protocol::NodeId;

/// The first byte of such an address. All of f000::/5 is reserved and was never given out (RFC
/// 4291, section 2.4), so no machine has one.
const PREFIX: u8 = 0xf0;

/// The upper byte of the port, which therefore is never 0.
const PORT: u8 = 0x1d;

/// A node's virtual address. The id fills the IP address and the lower byte of the port.
pub(crate) fn address_of(node: NodeId) -> SocketAddr {
    let mut bytes = *node.as_bytes();
    let port = u16::from_be_bytes([PORT, bytes[0]]);
    bytes[0] = PREFIX;
    SocketAddr::from((bytes, port))
}

/// The node behind a virtual address; none for a real address.
pub(crate) fn node_at(address: SocketAddr) -> Option<NodeId> {
    let IpAddr::V6(ip) = address.ip() else { return None };
    let mut bytes = ip.octets();
    let [port, first] = address.port().to_be_bytes();
    if (bytes[0], port) != (PREFIX, PORT) {
        return None;
    }
    bytes[0] = first;
    Some(NodeId::from_bytes(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_names_one_node_and_no_machine() {
        for first in [0, 1, 0xf0, 0xff] {
            let mut id = [7; 16];
            id[0] = first;
            let node = NodeId::from_bytes(id);
            let address = address_of(node);
            assert_eq!(node_at(address), Some(node));
            // It travels as text.
            assert_eq!(address.to_string().parse(), Ok(address));
        }
        for machine in ["192.0.2.1:7400", "[fd00::1]:7400", "[2001:db8::1]:7424", "[f000::1]:7400"]
        {
            assert_eq!(node_at(machine.parse().unwrap()), None, "{machine}");
        }
    }
}
