//! NAT routers, each in front of one machine.
//!
//! They admit only replies: a packet passes if the machine has recently sent something to exactly
//! its source address and port. Most home routers do this (RFC 4787 calls it address and
//! port-dependent filtering). Only nodes use UDP, and TCP bypasses the router: a site's switches
//! and REST clients are on the inside.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use fipple_emulator::Time;

use super::HostId;
use crate::network::FIRST_DYNAMIC_PORT;
use std::time::Duration;

/// How long a router keeps an idle mapping: 30 s, as the strictest home routers do (RFC 4787 asks
/// for 2 minutes).
pub(crate) const ROUTER_IDLE: Duration = Duration::from_secs(30);

/// All routers of a network.
#[derive(Debug, Default)]
pub(super) struct Routers {
    routers: BTreeMap<HostId, Router>,
}

/// A router and its NAT state.
#[derive(Debug)]
struct Router {
    /// Its external address.
    address: IpAddr,
    next_port: u16,
    /// The external port of each of the machine's sockets.
    ports: BTreeMap<SocketAddr, u16>,
    /// The time of the last packet, in either direction, for each external port and remote address.
    flows: BTreeMap<(u16, SocketAddr), Time>,
}

impl Routers {
    /// Puts a machine behind a router.
    pub(super) fn add(&mut self, host: HostId, address: IpAddr) {
        let (ports, flows) = (BTreeMap::new(), BTreeMap::new());
        self.routers.insert(host, Router { address, next_port: FIRST_DYNAMIC_PORT, ports, flows });
    }

    /// Clears a router's mappings: the machine's next packets get new external ports.
    pub(super) fn restart(&mut self, host: HostId) {
        if let Some(router) = self.routers.get_mut(&host) {
            router.ports.clear();
            router.flows.clear();
        }
    }

    /// Translates an outgoing packet; returns the source address that others see.
    pub(super) fn leave(
        &mut self,
        host: HostId,
        from: SocketAddr,
        to: SocketAddr,
        now: Time,
    ) -> SocketAddr {
        let Some(router) = self.routers.get_mut(&host) else { return from };
        router.forget_idle(now);
        let port = *router.ports.entry(from).or_insert_with(|| {
            let port = router.next_port;
            router.next_port = port.checked_add(1).unwrap_or(FIRST_DYNAMIC_PORT);
            port
        });
        router.flows.insert((port, to), now);
        SocketAddr::new(router.address, port)
    }

    /// Translates an incoming packet; returns the machine and socket that it is for. `None` if no
    /// router has this address, `Some(None)` if the router drops the packet.
    pub(super) fn enter(
        &mut self,
        from: SocketAddr,
        to: SocketAddr,
        now: Time,
    ) -> Option<Option<(HostId, SocketAddr)>> {
        let (host, router) =
            self.routers.iter_mut().find(|(_, router)| router.address == to.ip())?;
        router.forget_idle(now);
        let Some(last) = router.flows.get_mut(&(to.port(), from)) else { return Some(None) };
        *last = now;
        let socket = router.ports.iter().find(|(_, port)| **port == to.port());
        Some(socket.map(|(socket, _)| (*host, *socket)))
    }

    /// Whether a machine is behind a router, and so unreachable at its own address.
    pub(super) fn hide(&self, host: HostId) -> bool {
        self.routers.contains_key(&host)
    }
}

impl Router {
    /// Expires idle flows, and frees the ports that have no flows left.
    fn forget_idle(&mut self, now: Time) {
        self.flows.retain(|_, last| *last + ROUTER_IDLE > now);
        let flows = &self.flows;
        self.ports.retain(|_, port| flows.keys().any(|(open, _)| open == port));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOST: HostId = HostId(3);

    fn address(text: &str) -> SocketAddr {
        text.parse().unwrap()
    }

    #[test]
    fn a_router_lets_in_what_answers_and_forgets() {
        let (inside, friend) = (address("10.0.0.4:7400"), address("10.0.0.1:7400"));
        let mut routers = Routers::default();
        assert_eq!(routers.leave(HOST, inside, friend, Time(0)), inside, "there is none yet");
        routers.add(HOST, "10.0.3.4".parse().unwrap());
        assert!(routers.hide(HOST));
        let outside = routers.leave(HOST, inside, friend, Time(0));
        assert_eq!(outside.ip().to_string(), "10.0.3.4");
        assert_eq!(routers.enter(friend, outside, Time(1)), Some(Some((HOST, inside))));
        for stranger in ["10.0.0.2:7400", "10.0.0.1:7401"] {
            assert_eq!(
                routers.enter(address(stranger), outside, Time(1)),
                Some(None),
                "{stranger}"
            );
        }
        assert_eq!(
            routers.enter(friend, address("10.0.0.2:7400"), Time(1)),
            None,
            "no router has it"
        );
        let used = Time(0) + ROUTER_IDLE;
        assert_eq!(
            routers.enter(friend, outside, used),
            Some(Some((HOST, inside))),
            "it was used since"
        );
        let idle = used + ROUTER_IDLE;
        assert_eq!(routers.enter(friend, outside, idle), Some(None));
        let next = routers.leave(HOST, inside, friend, idle);
        assert_ne!(next, outside, "another port");
        routers.restart(HOST);
        assert_eq!(routers.enter(friend, next, idle), Some(None));
    }
}
