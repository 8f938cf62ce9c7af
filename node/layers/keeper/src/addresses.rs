//! Chooses the local addresses on which the switch listens.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use fipple_base::{Error, own_addresses};
use fipple_cluster::net::{InterfaceAddress, address_towards};
use fipple_pbx::phone_profiles;
use fipple_services::managed::problem::Problem;
use fipple_services::managed::report::{Listener, Profile};
use fipple_services::managed::settings::{Choice, Settings};
use ipnet::IpNet;

use super::anchor::Anchor;

/// Documentation addresses, which only a default route covers. Nothing is sent to them.
const ELSEWHERE: [&str; 2] = ["192.0.2.1:9", "[2001:db8:ffff::1]:9"];

/// How many of the machine's addresses a problem names. A container host can have dozens.
const NAMED_MAX: usize = 4;

/// The address of each profile for extra addresses.
type Extra = [Option<IpAddr>; phone_profiles::EXTRA.len()];

/// The machine's network at one moment.
pub struct Interfaces {
    addresses: Vec<InterfaceAddress>,
    /// The source addresses of the default routes.
    routed: Vec<IpAddr>,
    /// The address of its pair, which counts as present whichever machine has it.
    shared: Option<Ipv4Addr>,
    /// A router's LAN. The switch then chooses no other device, and sits behind the router's NAT.
    lan: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Addresses {
    pub(crate) ipv4: IpAddr,
    pub(crate) ipv6: Option<IpAddr>,
    pub(crate) trunks: IpAddr,
    /// Only while somebody needs it: see [`Addresses::with_ipv6_trunks`].
    pub(crate) trunks_ipv6: Option<IpAddr>,
    pub(crate) extra: Extra,
}

impl Addresses {
    /// Opens the trunk port on IPv6 too. No NAT hides it there, so it stays closed until a trunk or
    /// a tie line needs it.
    pub(super) fn with_ipv6_trunks(self) -> Self {
        Self { trunks_ipv6: self.ipv6, ..self }
    }
}

impl Interfaces {
    pub fn now() -> Result<Self, Error> {
        let routed = ELSEWHERE.into_iter().flat_map(address_towards).collect();
        Ok(Self { addresses: own_addresses::interfaces()?, routed, shared: None, lan: None })
    }

    /// The same for a switch that may be part of a pair. A takeover changes nothing in it.
    pub fn of_switch(shared: Option<Ipv4Addr>, lan: Option<&str>) -> Result<Self, Error> {
        let mut all = Self { shared, ..Self::now()? };
        all.addresses.retain(|own| shared.is_none_or(|shared| own.ip != shared));
        if let Some(lan) = lan {
            all.keep_to(lan);
        }
        Ok(all)
    }

    /// Lets a router's LAN stand in for the default route, which leads to the internet.
    fn keep_to(&mut self, lan: &str) {
        self.lan = Some(lan.to_owned());
        let inside = self.addresses.iter().filter(|own| own.device == lan);
        self.routed = inside.map(|own| own.ip).collect();
        // Trunks cannot use a unique local address.
        self.routed.sort_by_key(|ip| matches!(ip, IpAddr::V6(ip) if ip.is_unique_local()));
    }

    /// The addresses that the switch may choose by itself.
    fn inside(&self) -> impl DoubleEndedIterator<Item = &InterfaceAddress> {
        self.addresses.iter().filter(|own| self.lan.as_ref().is_none_or(|lan| own.device == *lan))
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
        let own = self.inside().map(|own| own.ip).filter(IpAddr::is_ipv4);
        own.filter_map(|ip| if SHARED.contains(&ip) { Some(SHARED) } else { self.subnet(ip) })
            .collect()
    }

    fn subnet(&self, ip: IpAddr) -> Option<IpNet> {
        let own = self.addresses.iter().find(|own| own.ip == ip)?;
        IpNet::new(ip, own.prefix_length).ok().map(|subnet| subnet.trunc())
    }

    fn route(&self, is_ipv4: bool) -> Option<IpAddr> {
        self.routed.iter().copied().find(|ip| ip.is_ipv4() == is_ipv4)
    }

    /// Whether an address is in the subnet from which the default route leaves.
    pub(super) fn is_routed(&self, ip: IpAddr) -> bool {
        let routed = self.route(ip.is_ipv4()).and_then(|source| self.subnet(source));
        routed.is_some_and(|subnet| subnet.contains(&ip))
    }

    fn is_stable(&self, ip: IpAddr) -> bool {
        self.addresses.iter().any(|own| own.ip == ip && own.is_stable)
    }

    /// `current` is where the switch listens now.
    pub fn choose(
        &self,
        settings: &Settings,
        anchor: Anchor,
        current: &[Listener],
        problems: &mut Vec<Problem>,
    ) -> Addresses {
        // Any other address would stay behind on its machine.
        if let Some(shared) = self.shared.map(IpAddr::from) {
            problems.extend(settings.check_for_pair().err().map(Problem::not_applied));
            return Addresses {
                ipv4: shared,
                ipv6: None,
                trunks: shared,
                trunks_ipv6: None,
                extra: Extra::default(),
            };
        }
        let in_use = |profile| address_of(current, profile);
        // Without its address, a running profile stays where it is: the cable may come back. A
        // switch that is starting takes loopback, and never a network that the operator ruled out.
        let present = |ip: IpAddr| self.has(ip).then_some(ip);
        let ipv4 = match settings.address {
            Choice::Fixed(ip) => present(ip.into()),
            _ => {
                anchor.ipv4.and_then(present).or(self.best(settings, true, in_use(Profile::Phones)))
            }
        };
        let ipv4 = ipv4.or(in_use(Profile::Phones)).unwrap_or(Ipv4Addr::LOCALHOST.into());
        let ipv6 = match settings.ipv6_address {
            Choice::Fixed(ip) => present(ip.into()).or(in_use(Profile::PhonesIpv6)),
            Choice::Auto if settings.address == Choice::Auto || !ipv4.is_loopback() => {
                let known = anchor.ipv6.filter(|ip| self.is_stable(*ip));
                known.or(self.best(settings, false, in_use(Profile::PhonesIpv6)))
            }
            _ => None,
        };
        let trunks = match (&settings.trunk_address, &settings.address) {
            (Choice::Fixed(ip), _) => present((*ip).into()).or(in_use(Profile::Trunks)),
            // A VPN drops packets from any address but its own. Carriers can follow a move.
            (_, Choice::Auto) if !self.is_routed(ipv4) => self.route(true),
            _ => None,
        };
        let extra = self.extra(settings, ipv4, current);
        let trunks_ipv6 = ipv6.filter(|_| settings.is_placeholder(ipv4));
        let chosen = Addresses { ipv4, ipv6, trunks: trunks.unwrap_or(ipv4), trunks_ipv6, extra };
        problems.extend(self.problems(settings, anchor, chosen));
        chosen
    }

    /// An address keeps its profile, and so its registrations, when others come and go.
    fn extra(&self, settings: &Settings, main: IpAddr, current: &[Listener]) -> Extra {
        let wanted = settings.extra_addresses.iter().copied().map(IpAddr::from);
        let wanted: Vec<_> = wanted.filter(|ip| *ip != main).collect();
        let kept: Extra = std::array::from_fn(|index| {
            address_of(current, Profile::ExtraPhones(index)).filter(|ip| wanted.contains(ip))
        });
        let mut new = wanted.into_iter().filter(|ip| self.has(*ip) && !kept.contains(&Some(*ip)));
        kept.map(|ip| ip.or_else(|| new.next()))
    }

    /// What trunks advertise, unless that is the public address of the default route.
    pub(super) fn trunks_public(&self, settings: &Settings, chosen: Addresses) -> Option<IpAddr> {
        let has_own_line = chosen.trunks != chosen.ipv4 && !self.is_routed(chosen.trunks);
        match settings.trunk_public_address {
            Choice::Fixed(ip) => Some(ip.into()),
            Choice::None => Some(chosen.trunks),
            Choice::Auto => has_own_line.then_some(chosen.trunks),
        }
    }

    fn problems(&self, settings: &Settings, anchor: Anchor, chosen: Addresses) -> Vec<Problem> {
        let Addresses { ipv4, ipv6, trunks, extra, .. } = chosen;
        let missing = named(settings).filter(|(ip, _)| !self.has(*ip));
        let mut problems: Vec<_> = missing.map(|(ip, reset)| self.missing(ip, reset)).collect();
        if settings.address == Choice::Auto && (ipv4.is_loopback() || !self.has(ipv4)) {
            let lost = anchor.ipv4.filter(|_| anchor.phones > 0);
            let is_offline = ipv6.is_none() && extra == Extra::default();
            // A switch that had an address had phones.
            let is_critical = !ipv4.is_loopback();
            problems.extend(match lost {
                _ if is_offline => Some(Problem { is_critical, ..Problem::no_network() }),
                lost => lost.map(|ip| self.missing(ip, "--address ADDRESS")),
            });
        }
        let used: BTreeSet<_> = extra.into_iter().flatten().chain([ipv4, trunks]).collect();
        let is_down = |ip: &IpAddr| !ip.is_loopback() && self.has(*ip) && !self.is_stable(*ip);
        problems.extend(used.into_iter().filter(is_down).map(Problem::link_down));
        problems
    }

    fn missing(&self, ip: IpAddr, reset: &str) -> Problem {
        let mut others: Vec<_> = self.addresses.iter().map(|own| own.ip).collect();
        others.retain(|own| own.is_ipv4() == ip.is_ipv4() && !own.is_loopback());
        // The likely successor is in the same subnet.
        others.sort_by_key(|own| !self.subnet(*own).is_some_and(|it| it.contains(&ip)));
        others.truncate(NAMED_MAX);
        Problem::address_missing(ip, reset, &others)
    }

    /// Prefers the default route's subnet, and there a stable address, and then the one in use.
    /// The route's own source may be an IPv6 privacy address, which lasts a day.
    fn best(&self, settings: &Settings, is_ipv4: bool, in_use: Option<IpAddr>) -> Option<IpAddr> {
        let route = self.route(is_ipv4);
        let rank = |own: &&InterfaceAddress| {
            let (is_routed, ip) = (self.is_routed(own.ip), Some(own.ip));
            (is_routed, is_routed && own.is_stable, ip == in_use, ip == route)
        };
        let usable = self.inside().filter(|own| {
            let is_known = Some(own.ip) == in_use || is_ipv4 && Some(own.ip) == route;
            let is_free = own.is_stable && named(settings).all(|(ip, _)| ip != own.ip);
            own.ip.is_ipv4() == is_ipv4 && !own.ip.is_loopback() && (is_free || is_known)
        });
        usable.rev().max_by_key(rank).map(|own| own.ip)
    }
}

fn address_of(listeners: &[Listener], profile: Profile) -> Option<IpAddr> {
    listeners.iter().find(|it| it.profile == profile).map(|it| it.address)
}

/// The local addresses in the settings, each with the flag that replaces it.
fn named(settings: &Settings) -> impl Iterator<Item = (IpAddr, &'static str)> {
    fn fixed<T: Copy + Into<IpAddr>>(choice: &Choice<T>) -> Option<IpAddr> {
        if let Choice::Fixed(ip) = choice { Some((*ip).into()) } else { None }
    }
    let single = [
        (fixed(&settings.address), "--address auto"),
        (fixed(&settings.ipv6_address), "--ipv6-address auto"),
        (fixed(&settings.trunk_address), "--trunk-address auto"),
    ];
    let extra = settings.extra_addresses.iter().map(|ip| ((*ip).into(), "--extra-addresses LIST"));
    single.into_iter().filter_map(|(ip, flag)| Some((ip?, flag))).chain(extra)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(word: &str) -> IpAddr {
        word.trim_matches(['*', '~']).parse().unwrap()
    }

    /// `*` marks the source of the default route, and `~` an unstable address.
    fn interfaces(machine: &str) -> Interfaces {
        let words = machine.split_whitespace();
        let address = |word: &str| InterfaceAddress {
            device: if word.contains('*') { "wan" } else { "lan" }.into(),
            ip: ip(word),
            prefix_length: if word.contains(':') { 64 } else { 24 },
            is_stable: !word.contains('~'),
        };
        let routed = words.clone().filter(|word| word.contains('*')).map(ip).collect();
        Interfaces { addresses: words.map(address).collect(), routed, shared: None, lan: None }
    }

    fn choose(machine: &str, settings: &Settings, in_use: &str) -> (String, usize) {
        let current = in_use.split_whitespace().map(|word| Listener {
            profile: Profile::Phones,
            address: ip(word),
            sip_port: 5060,
            tls_port: None,
            wss_port: None,
        });
        let (current, mut problems) = (current.collect::<Vec<_>>(), Vec::new());
        let chosen =
            interfaces(machine).choose(settings, Anchor::default(), &current, &mut problems);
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
    fn phones_keep_their_addresses_and_trunks_follow_the_default_route() {
        let anchor = Anchor { ipv4: Some(ip("10.0.0.5")), ipv6: Some(ip("fd00::5")), phones: 0 };
        let machine = interfaces("10.0.0.5 fd00::5 *10.8.0.2 *fd08::2");
        let chosen = machine.choose(&Settings::default(), anchor, &[], &mut Vec::new());
        assert_eq!((Some(chosen.ipv4), chosen.ipv6), (anchor.ipv4, anchor.ipv6));
        assert_eq!(chosen.trunks, ip("10.8.0.2"));
    }

    #[test]
    fn an_extra_address_keeps_its_profile_and_does_not_become_the_main_one() {
        let extra_addresses = vec![[10, 20, 0, 5].into(), [10, 30, 0, 5].into()];
        let mut settings = Settings { extra_addresses, ..Settings::default() };
        let choose = |machine, settings: &Settings, current: &[Listener]| {
            interfaces(machine).choose(settings, Anchor::default(), current, &mut Vec::new())
        };
        let before = choose("*10.0.0.5 10.20.0.5 10.30.0.5", &settings, &[]);
        let current = crate::plan::listeners(&settings, before, false);
        settings.extra_addresses.remove(0);
        let after = choose("10.30.0.5", &settings, &current);
        assert_eq!(after, Addresses { extra: [None, before.extra[1], None, None], ..before });
    }

    #[test]
    fn without_ipv4_trunks_and_call_buttons_use_ipv6() {
        let on_ipv6 = |machine| {
            let settings = Settings::default();
            let mut problems = Vec::new();
            let chosen =
                interfaces(machine).choose(&settings, Anchor::default(), &[], &mut problems);
            assert_eq!(problems, []);
            let all = crate::plan::listeners(&settings, chosen, true).into_iter();
            all.filter(|one| one.address.is_ipv6()).map(|one| one.profile).collect::<Vec<_>>()
        };
        assert_eq!(on_ipv6("*10.0.0.5 *2001:db8::5"), [Profile::PhonesIpv6]);
        let all = [Profile::PhonesIpv6, Profile::Visitors, Profile::TrunksIpv6];
        assert_eq!(on_ipv6("127.0.0.1 *2001:db8::5"), all);
    }

    #[test]
    fn a_router_keeps_phones_and_trunks_off_its_wan() {
        let choose = |machine| {
            let mut router = interfaces(machine);
            router.keep_to("lan");
            let chosen = router.choose(&Settings::default(), Anchor::default(), &[], &mut vec![]);
            (chosen.ipv4, chosen.trunks, chosen.ipv6, router.subnets().len())
        };
        let lan = ip("192.168.1.1");
        let loopback = ip("127.0.0.1");
        assert_eq!(choose("*203.0.113.7 *2001:db8::7 192.168.1.1"), (lan, lan, None, 1));
        let with_ipv6 = choose("*203.0.113.7 192.168.1.1 fd00::1 2001:db8:1::1");
        assert_eq!(with_ipv6.2, Some(ip("2001:db8:1::1")));
        assert_eq!(choose("*203.0.113.7"), (loopback, loopback, None, 0));
    }

    #[test]
    fn a_mistyped_address_is_reported_and_moves_nothing() {
        let settings =
            Settings { address: Choice::Fixed([10, 0, 0, 9].into()), ..Settings::default() };
        assert_eq!(choose("*10.0.0.5", &settings, "10.0.0.5"), ("10.0.0.5".into(), 1));
        assert_eq!(choose("*10.0.0.5", &settings, ""), ("127.0.0.1".into(), 1));
    }
}
