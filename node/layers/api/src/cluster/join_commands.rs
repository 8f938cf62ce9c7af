//! The command lines that add a machine, for `fipple token create` and the console.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use fipple_base::own_addresses;
use fipple_cluster::net::address_towards;
use fipple_cluster::{DEFAULT_ZONE, Role, Terms};
use fipple_rest::operator::JoinCommands;
use fipple_services::runtime::state::ApiState;

/// Documentation addresses, which only a default route covers. Nothing is sent to them.
const ELSEWHERE: [&str; 2] = ["192.0.2.1:9", "[2001:db8:ffff::1]:9"];

/// The most public seeds in a line. An edge uses two full members at a time.
const PUBLIC_SEEDS_MAX: usize = 3;

/// `zone` is the issuer's. A full member belongs there unless its token says otherwise.
pub fn for_seeds(seeds: &str, token: &str, terms: &Terms, zone: &str) -> JoinCommands {
    let mut flags = format!("--seed {seeds} --token {token}");
    if seeds.contains('[') {
        // Shells take the brackets of IPv6 for a pattern.
        flags = flags.replacen(seeds, &format!("'{seeds}'"), 1);
    }
    if terms.role == Role::Full && terms.zone.is_none() && zone != DEFAULT_ZONE {
        flags += &format!(" --zone {zone}");
    }
    let (up, node) = (format!("fipple up {flags}"), format!("fipple node {flags}"));
    JoinCommands { up, node, forward_to: None }
}

/// Where a node that listens at this address is reached from its own network.
pub fn local_seed(listen: SocketAddr) -> SocketAddr {
    let routed = || ELSEWHERE.into_iter().find_map(|far| address_towards(far).ok());
    let any = || own_addresses::ips().ok()?.into_iter().find(|ip| !ip.is_loopback());
    let ip = Some(listen.ip()).filter(|ip| !ip.is_unspecified()).or_else(routed).or_else(any);
    SocketAddr::new(ip.unwrap_or(Ipv4Addr::LOCALHOST.into()), listen.port())
}

/// A seed as a command has it. On a machine without an address, the reader has to fill it in.
pub fn shown_seed(seed: SocketAddr, listen: SocketAddr) -> String {
    match seed.ip().is_loopback() && listen.ip().is_unspecified() {
        true => format!("ADDRESS:{}", seed.port()),
        false => seed.to_string(),
    }
}

/// The direct way, and the one through the NAT if there is one.
pub(crate) fn all(state: &ApiState, token: &str, terms: &Terms) -> Vec<JoinCommands> {
    let (members, switches) = (state.cluster.members().borrow().clone(), state.catalog.now());
    let (id, listen) = (state.cluster.local(), state.cluster.address());
    let address_of = |id| members.all.get(&id)?.address.as_ref()?.parse::<SocketAddr>().ok();
    let own = switches.iter().find(|switch| switch.machines().any(|it| it == id));
    let mut sip = own.map(|switch| switch.sip.clone()).unwrap_or_default();
    // A pair's address moves between its machines, and a node has to keep its own.
    if let Some(pair) = own.and_then(|switch| switch.pair.as_ref()) {
        (sip.phones, sip.public) = (None, sip.public.filter(|it| *it != pair.active.address));
    }
    let at = |ip: IpAddr| SocketAddr::new(ip, listen.port());
    // A node learns its address from a peer: a lone one has none, and an edge sees the NAT's.
    let known = address_of(id).filter(|known| Some(known.ip()) != sip.public);
    let of_switch = sip.phones.filter(|_| listen.ip().is_unspecified()).map(|it| at(it.ip()));
    let direct = known.into_iter().chain(of_switch).find(|it| !it.ip().is_loopback());
    let direct = direct.unwrap_or_else(|| local_seed(listen));
    let zone = members.all.get(&id).map_or(DEFAULT_ZONE, |own| &own.zone);
    let mut ways = vec![for_seeds(&shown_seed(direct, listen), token, terms, zone)];
    let alone = own.and_then(|switch| switch.pair.as_ref()).filter(|pair| pair.standby.is_none());
    if let Some(pair) = alone.filter(|_| terms.role == Role::Full) {
        ways[0].up = format!("sudo {} --pair {}", ways[0].up, pair.active.address);
    }
    if let Some(public) = sip.public.filter(|public| *public != direct.ip())
        && !direct.ip().is_loopback()
    {
        let mut seeds = vec![at(public)];
        let others = switches
            .iter()
            .filter(|switch| switch.edge.is_none())
            .filter_map(|it| Some(SocketAddr::new(it.sip.public?, address_of(it.home()?)?.port())));
        for other in others {
            if seeds.len() < PUBLIC_SEEDS_MAX && !seeds.contains(&other) {
                seeds.push(other);
            }
        }
        let seeds = seeds.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",");
        ways.push(JoinCommands {
            forward_to: Some(direct),
            ..for_seeds(&seeds, token, terms, zone)
        });
    }
    ways
}
