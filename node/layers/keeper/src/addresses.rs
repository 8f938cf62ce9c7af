//! Chooses the local addresses on which the switch listens.

use std::net::{IpAddr, Ipv4Addr};

use fipple_cluster::net::{InterfaceAddress, address_towards, interface_addresses};
use fipple_services::managed::problem::Problem;
use fipple_services::managed::report::Listener;
use fipple_services::managed::settings::{Choice, Settings};
use ipnet::IpNet;

/// Documentation addresses, which only a default route covers. Nothing is sent to them.
const ELSEWHERE: [&str; 2] = ["192.0.2.1:9", "[2001:db8:ffff::1]:9"];

/// The machine's network at one moment.
pub struct Interfaces {
    addresses: Vec<InterfaceAddress>,
    /// The source addresses of the default routes.
    routed: Vec<IpAddr>,
    /// The address of its pair, which counts as present whichever machine has it.
    shared: Option<Ipv4Addr>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Addresses {
    pub(crate) ipv4: IpAddr,
    pub(crate) ipv6: Option<IpAddr>,
}

impl Interfaces {
    pub fn now() -> Self {
        let routed = ELSEWHERE.into_iter().flat_map(address_towards).collect();
        Self { addresses: interface_addresses().unwrap_or_default(), routed, shared: None }
    }

    /// The same for a switch that may be part of a pair. A takeover changes nothing in it.
    pub fn of_switch(shared: Option<Ipv4Addr>) -> Self {
        let mut all = Self { shared, ..Self::now() };
        all.addresses.retain(|own| shared.is_none_or(|shared| own.ip != shared));
        all
    }

    /// The machine's own address in the subnet of a pair's, and that subnet.
    pub fn beside(&self, shared: Ipv4Addr) -> Option<(Ipv4Addr, IpNet)> {
        self.addresses.iter().find_map(|own| {
            let subnet = self.subnet(own.ip).filter(|it| it.contains(&IpAddr::from(shared)))?;
            match own.ip {
                IpAddr::V4(ip) if ip != shared && !ip.is_loopback() => Some((ip, subnet)),
                _ => None,
            }
        })
    }

    pub fn has(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || self.subnet(ip).is_some() || self.shared.is_some_and(|it| ip == it)
    }

    /// The IPv4 networks that the machine is attached to.
    pub(super) fn subnets(&self) -> Vec<IpNet> {
        /// RFC 6598. Mesh VPNs give each peer a /32 from it.
        const SHARED: IpNet = IpNet::new_assert(IpAddr::V4(Ipv4Addr::new(100, 64, 0, 0)), 10);
        let own = self.addresses.iter().map(|own| own.ip).filter(IpAddr::is_ipv4);
        own.filter_map(|ip| if SHARED.contains(&ip) { Some(SHARED) } else { self.subnet(ip) })
            .collect()
    }

    fn subnet(&self, ip: IpAddr) -> Option<IpNet> {
        let own = self.addresses.iter().find(|own| own.ip == ip)?;
        IpNet::new(ip, own.prefix_length).ok().map(|subnet| subnet.trunc())
    }

    /// `current` is where the switch listens now.
    pub fn choose(
        &self,
        settings: &Settings,
        current: &[Listener],
        problems: &mut Vec<Problem>,
    ) -> Addresses {
        // An IPv6 address would stay behind on its machine.
        if let Some(shared) = self.shared {
            return Addresses { ipv4: shared.into(), ipv6: None };
        }
        let in_use =
            |is_ipv4| current.iter().map(|it| it.address).find(|ip| ip.is_ipv4() == is_ipv4);
        let mut present = |ip: IpAddr| {
            problems.extend((!self.has(ip)).then(|| Problem::address_missing(ip)));
            self.has(ip).then_some(ip)
        };
        // Without the address, a running switch stays where it is: the cable may come back. One
        // that is starting takes loopback, and never a network that the operator has ruled out.
        let ipv4 = match settings.address {
            Choice::Fixed(ip) => present(ip.into()).or(in_use(true)),
            _ => self.best(true, in_use(true)).or(in_use(true)),
        };
        let ipv4 = ipv4.unwrap_or(Ipv4Addr::LOCALHOST.into());
        let ipv6 = match settings.ipv6_address {
            Choice::Fixed(ip) => present(ip.into()).or(in_use(false)),
            Choice::Auto if settings.address == Choice::Auto || !ipv4.is_loopback() => {
                self.best(false, in_use(false))
            }
            _ => None,
        };
        if settings.address == Choice::Auto
            && ipv6.is_none()
            && self.best(true, Some(ipv4)).is_none()
        {
            // A switch that had an address had phones.
            problems.push(Problem { is_critical: !ipv4.is_loopback(), ..Problem::no_network() });
        }
        if !ipv4.is_loopback() && self.addresses.iter().any(|own| own.ip == ipv4 && !own.is_stable)
        {
            problems.push(Problem::link_down(ipv4));
        }
        Addresses { ipv4, ipv6 }
    }

    /// Prefers the default route's subnet, and there a stable address, and then the one in use.
    /// The route's own source may be an IPv6 privacy address, which lasts a day.
    fn best(&self, is_ipv4: bool, in_use: Option<IpAddr>) -> Option<IpAddr> {
        let route = self.routed.iter().copied().find(|ip| ip.is_ipv4() == is_ipv4);
        let routed = route.and_then(|ip| self.subnet(ip));
        let rank = |own: &&InterfaceAddress| {
            let is_routed = routed.is_some_and(|subnet| subnet.contains(&own.ip));
            let ip = Some(own.ip);
            (is_routed, is_routed && own.is_stable, ip == in_use, ip == route)
        };
        let usable = self.addresses.iter().filter(|own| {
            let is_known = Some(own.ip) == in_use || is_ipv4 && Some(own.ip) == route;
            own.ip.is_ipv4() == is_ipv4 && !own.ip.is_loopback() && (own.is_stable || is_known)
        });
        usable.rev().max_by_key(rank).map(|own| own.ip)
    }
}

#[cfg(test)]
mod tests {
    use fipple_services::managed::report::Profile;

    use super::*;

    /// `*` marks the source of the default route, and `~` an unstable address.
    fn choose(machine: &str, settings: &Settings, in_use: &str) -> (String, usize) {
        let ip = |word: &str| word.trim_matches(['*', '~']).parse::<IpAddr>().unwrap();
        let words = machine.split_whitespace();
        let address = |word: &str| InterfaceAddress {
            ip: ip(word),
            prefix_length: if word.contains(':') { 64 } else { 24 },
            is_stable: !word.contains('~'),
        };
        let routed = words.clone().filter(|word| word.contains('*')).map(ip).collect();
        let interfaces =
            Interfaces { addresses: words.map(address).collect(), routed, shared: None };
        let current = in_use.split_whitespace().map(|word| Listener {
            profile: Profile::Phones,
            address: ip(word),
            sip_port: 5060,
            tls_port: None,
            wss_port: None,
        });
        let mut problems = Vec::new();
        let chosen = interfaces.choose(settings, &current.collect::<Vec<_>>(), &mut problems);
        (chosen.ipv6.unwrap_or(chosen.ipv4).to_string(), problems.len())
    }

    #[test]
    fn the_address_follows_the_default_route_and_survives_its_loss() {
        for (machine, in_use, expected, problems) in [
            ("127.0.0.1 172.17.0.1 *10.0.0.5", "", "10.0.0.5", 0),
            ("172.17.0.1 *10.0.0.5", "172.17.0.1", "10.0.0.5", 0),
            ("172.17.0.1 ~10.0.0.5", "10.0.0.5", "10.0.0.5", 1),
            ("~172.17.0.1 10.0.0.5", "", "10.0.0.5", 0),
            ("*10.0.0.6", "10.0.0.5", "10.0.0.6", 0),
            ("127.0.0.1", "10.0.0.5", "10.0.0.5", 1),
            ("127.0.0.1", "", "127.0.0.1", 1),
            ("127.0.0.1 10.0.0.5", "127.0.0.1", "10.0.0.5", 0),
            ("*10.0.0.5 fd00::5 *~2001:db8::99 2001:db8::5", "", "2001:db8::5", 0),
        ] {
            let chosen = choose(machine, &Settings::default(), in_use);
            assert_eq!(chosen, (expected.into(), problems), "{machine}");
        }
    }

    #[test]
    fn a_mistyped_address_is_reported_and_moves_nothing() {
        let settings =
            Settings { address: Choice::Fixed([10, 0, 0, 9].into()), ..Settings::default() };
        assert_eq!(choose("*10.0.0.5", &settings, "10.0.0.5"), ("10.0.0.5".into(), 1));
        assert_eq!(choose("*10.0.0.5", &settings, ""), ("127.0.0.1".into(), 1));
    }
}
