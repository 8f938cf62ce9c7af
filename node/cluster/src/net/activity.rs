//! What Linux shows of another process and its sockets.

#![expect(clippy::disallowed_methods, reason = "this is the seam")]

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::{fs, io};

/// The CPU time that a process has used.
///
/// # Errors
/// If it is gone, or there is no `/proc`.
pub fn cpu_ticks(pid: i32) -> io::Result<u64> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    // utime and stime. The name before them can contain anything.
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace().skip(11).take(2);
    Ok(fields.filter_map(|ticks| ticks.parse::<u64>().ok()).sum())
}

/// The port of each UDP socket on this machine, and the bytes that wait in it.
///
/// # Errors
/// If there is no `/proc`.
pub fn udp_backlogs() -> io::Result<Vec<(u16, u64)>> {
    let ipv6 = fs::read_to_string("/proc/net/udp6").unwrap_or_default();
    Ok((fs::read_to_string("/proc/net/udp")? + &ipv6).lines().filter_map(backlog).collect())
}

fn backlog(line: &str) -> Option<(u16, u64)> {
    let mut fields = line.split_whitespace();
    let (_, port) = fields.nth(1)?.split_once(':')?;
    let (_, unread) = fields.nth(2)?.split_once(':')?;
    Some((u16::from_str_radix(port, 16).ok()?, u64::from_str_radix(unread, 16).ok()?))
}

/// The peers of this machine's established TCP connections over IPv4.
///
/// # Errors
/// If there is no `/proc`.
pub fn tcp_peers() -> io::Result<BTreeSet<SocketAddr>> {
    Ok(tcp_connections()?.into_iter().map(|(_, peer)| peer).collect())
}

/// The same, each after its local end. It includes those that no process has accepted yet.
///
/// # Errors
/// If there is no `/proc`.
pub fn tcp_connections() -> io::Result<Vec<(SocketAddr, SocketAddr)>> {
    Ok(fs::read_to_string("/proc/net/tcp")?.lines().filter_map(established).collect())
}

fn established(line: &str) -> Option<(SocketAddr, SocketAddr)> {
    let address = |field: &str| {
        let (ip, port) = field.split_once(':')?;
        let ip = u32::from_str_radix(ip, 16).ok()?.to_ne_bytes();
        Some((ip, u16::from_str_radix(port, 16).ok()?).into())
    };
    let mut fields = line.split_whitespace();
    let ends = (address(fields.nth(1)?)?, address(fields.next()?)?);
    (fields.next()? == "01").then_some(ends)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_established_connection_has_a_peer() {
        let ip = u32::from_ne_bytes([10, 0, 0, 7]);
        let ends = |state| established(&format!(" 3: 00000000:13C4 {ip:08X}:9C40 {state} 0"));
        let expected = "0.0.0.0:5060".parse().ok().zip("10.0.0.7:40000".parse().ok());
        assert_eq!([ends("01"), ends("06")], [expected, None]);
    }

    #[test]
    fn a_socket_has_its_port_and_its_unread_bytes() {
        let line = " 12: 050AA8C0:4000 00000000:0000 07 00000000:00000340 00:00000000 00000000";
        assert_eq!(backlog(line), Some((16_384, 832)));
        assert_eq!(backlog("sl local_address rem_address st tx_queue rx_queue"), None);
    }
}
