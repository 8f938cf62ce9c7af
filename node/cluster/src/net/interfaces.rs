//! This machine's IP addresses.

use std::io;
use std::net::{IpAddr, Ipv6Addr};

use if_addrs::IfAddr;

/// Linux's flags for IPv6 addresses that no server should use: temporary, duplicate, deprecated and
/// tentative.
const UNSTABLE: u8 = 0x01 | 0x08 | 0x20 | 0x40;

/// An address of a network interface.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InterfaceAddress {
    /// The interface's name.
    pub device: String,
    /// The address.
    pub ip: IpAddr,
    /// The prefix length of its subnet.
    pub prefix_length: u8,
    /// Whether the link is up, and the address is not about to go away.
    pub is_stable: bool,
}

/// The addresses of all interfaces, except link-local ones.
///
/// # Errors
/// If the system does not list them.
#[expect(clippy::disallowed_methods, reason = "this is the seam")]
pub fn interface_addresses() -> io::Result<Vec<InterfaceAddress>> {
    // getifaddrs(3) does not report these flags.
    // Not /proc/net, which the node's systemd unit hides.
    let table = std::fs::read_to_string("/proc/self/net/if_inet6").unwrap_or_default();
    let unstable: Vec<_> = table.lines().filter_map(unstable_address).collect();
    let all = if_addrs::get_if_addrs()?.into_iter().filter(|one| !one.is_link_local());
    let all = all.map(|one| InterfaceAddress {
        ip: one.ip(),
        prefix_length: match &one.addr {
            IfAddr::V4(address) => address.prefixlen,
            IfAddr::V6(address) => address.prefixlen,
        },
        is_stable: one.is_oper_up() && !unstable.contains(&one.ip()),
        device: one.name,
    });
    Ok(all.collect())
}

fn unstable_address(line: &str) -> Option<IpAddr> {
    let mut fields = line.split_whitespace();
    let address = Ipv6Addr::from(u128::from_str_radix(fields.next()?, 16).ok()?);
    let flags = u8::from_str_radix(fields.nth(3)?, 16).ok()?;
    (flags & UNSTABLE != 0).then_some(address.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_privacy_address_is_unstable_and_a_permanent_one_is_not() {
        let line = |flags| format!("20010db8000000000000000000000005 02 40 00 {flags}     eth0");
        assert_eq!(unstable_address(&line("01")), "2001:db8::5".parse().ok());
        assert_eq!(unstable_address(&line("80")), None);
    }
}
