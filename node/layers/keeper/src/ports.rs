//! Checks ports before FreeSWITCH tries them: it gives up a whole SIP profile over one busy port,
//! and says why only in its log.

use std::io::ErrorKind;
use std::net::SocketAddr;

use fipple_cluster::net::Host;
use fipple_services::managed::problem::Problem;
use fipple_services::managed::report::{Listener, Profile};

pub async fn is_tcp_busy(host: &Host, socket: SocketAddr) -> bool {
    host.network.listen_tcp(socket).await.is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
}

pub fn is_udp_busy(host: &Host, socket: SocketAddr) -> bool {
    host.network.bind_udp(socket).is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
}

/// As much of `wanted` as can be had, beside the switch's `own` listeners. A profile whose new port
/// is busy keeps its old one, and one whose TLS port is busy runs without TLS.
pub async fn available(
    host: &Host,
    wanted: Vec<Listener>,
    own: &[Listener],
    problems: &mut Vec<Problem>,
) -> Vec<Listener> {
    let mut available = Vec::new();
    for mut listener in wanted {
        let Listener { profile, address, sip_port, .. } = listener;
        let current = own.iter().find(|own| own.profile == profile && own.address == address);
        let mut is_busy = async |port: u16, flag: &str, is_fatal: bool| {
            let socket = SocketAddr::new(address, port);
            let is_own =
                |own: &Listener| own.address == address && own.ports().any(|it| it == port);
            let is_busy = !own.iter().any(is_own)
                && (is_tcp_busy(host, socket).await
                    || port == sip_port && is_udp_busy(host, socket));
            problems.extend(is_busy.then(|| Problem::port_busy(socket, flag, is_fatal)));
            is_busy
        };
        let (flag, is_vital) = match profile {
            Profile::Phones | Profile::ExtraPhones(_) => ("--sip-port PORT", true),
            Profile::Trunks | Profile::TrunksIpv6 => ("--trunk-port PORT", true),
            Profile::PhonesIpv6 => ("--ipv6-address none", false),
            Profile::Visitors => ("--tls off", false),
        };
        if is_busy(sip_port, flag, is_vital && current.is_none()).await {
            available.extend(current);
            continue;
        }
        let flag =
            if profile.is_for_trunks() { "--trunk-tls-port PORT" } else { "--tls-port PORT" };
        if let Some(port) = listener.tls_port
            && is_busy(port, flag, false).await
        {
            listener.tls_port = current.and_then(|current| current.tls_port);
        }
        if let Some(port) = listener.wss_port
            && is_busy(port, "--tls off", false).await
        {
            listener.wss_port = None;
        }
        if profile != Profile::Visitors || listener.wss_port.is_some() {
            available.push(listener);
        }
    }
    available
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_busy_port_costs_as_little_as_possible() {
        let host = Host::without_data().unwrap();
        let other = host.network.listen_tcp(([127, 0, 0, 1], 0).into()).await.unwrap();
        let busy = other.local_address().unwrap();
        let (profile, address) = (Profile::Phones, busy.ip());
        let plain = Listener { profile, address, sip_port: 0, tls_port: None, wss_port: None };
        let moved = Listener { sip_port: busy.port(), ..plain };
        let secure = Listener { tls_port: Some(busy.port()), ..plain };
        for (wanted, own, expected, is_critical) in [
            (moved, None, None, Some(true)),
            (moved, Some(plain), Some(plain), Some(false)),
            (secure, None, Some(plain), Some(false)),
            (moved, Some(moved), Some(moved), None),
        ] {
            let mut problems = Vec::new();
            let got = available(&host, vec![wanted], own.as_slice(), &mut problems).await;
            assert_eq!(got, expected.as_slice());
            assert_eq!(problems.first().map(|problem| problem.is_critical), is_critical);
        }
    }
}
