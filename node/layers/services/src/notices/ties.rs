//! Notices about switches that are running, but cannot call each other, or not securely.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_pbx::accounts::reviews::Named;
use fipple_pbx::catalog::{Listed, Switches};
use fipple_pbx::sip_health::Report;
use fipple_pbx::tie_lines::{Fault, PORT_OFFSET, tie_address};

use super::Notice;

/// One notice for each switch whose ports have to be opened: of a pair, the more central one.
pub(super) fn findings(all: &Switches, reports: &BTreeMap<String, Report>) -> Vec<Notice> {
    // A switch that is down has a notice of its own.
    let running = |name: &str| reports.get(name).filter(|it| it.serves_calls()).and(all.get(name));
    let mut pairs = Vec::new();
    for (name, report) in reports {
        for (other, fault) in &report.tie_faults {
            let Some(mut pair) = running(name).zip(running(other)).map(<[_; 2]>::from) else {
                continue;
            };
            pair.sort_by_key(|it| rank(it));
            pairs.push((pair, *fault));
        }
    }
    pairs.sort_by_key(|([central, _], fault)| (rank(central), *fault));
    // Once a switch reaches one, that one relays its other calls.
    let (mut named, mut groups) = (BTreeSet::new(), BTreeMap::new());
    for ([central, remote], fault) in pairs {
        if !named.contains(&central.name) && named.insert(&remote.name) {
            let group = groups.entry((&central.name, fault));
            let (_, others) = group.or_insert_with(|| ([central, remote], Named::default()));
            others.add(|| remote.name.clone());
        }
    }
    let notices =
        groups.iter().map(|((_, fault), (pair, others))| notice(all, *pair, others, *fault));
    notices.flatten().collect()
}

fn rank(switch: &Listed) -> (bool, u64, &str) {
    (switch.edge.is_some(), switch.since_ms, &switch.name)
}

/// The remedy is for the first of the `others`.
fn notice(all: &Switches, pair: [&Listed; 2], others: &Named, fault: Fault) -> Option<Notice> {
    let [central, remote] = pair;
    let name = &central.name;
    central.sip.trunks?;
    let remedy = match [tie_address(all, central, remote), tie_address(all, remote, central)] {
        [None, _] => without_ipv6(central, remote),
        [_, None] if remote.sip.trunks.is_some() => without_ipv6(remote, central),
        [Some(address), _] => ports_to_open(name, address, fault),
    };
    Some(match fault {
        Fault::Unencrypted => Notice::new(
            format!("tie_plain/{name}"),
            message!("Calls between switch {0} and {1} are not encrypted", name, others.message()),
            "Anyone on the network between them can listen.",
            remedy,
        ),
        Fault::NoRoute => Notice::new(
            format!("tie_down/{name}"),
            message!("Calls between switch {0} and {1} fail", name, others.message()),
            "Phones on the other switch do not ring, and their callers get voicemail. Each side \
             has its own conferences, queues and parked calls.",
            remedy,
        )
        .critical(),
        Fault::NoAudio => Notice::new(
            format!("tie_silent/{name}"),
            message!("Calls between switch {0} and {1} have no audio", name, others.message()),
            "Phones on the other switch ring, but people cannot hear each other.",
            remedy,
        )
        .critical(),
    })
}

fn without_ipv6(switch: &Listed, ipv6_only: &Listed) -> Message {
    message!(
        "Switch {0} has only IPv6, and {1} takes tie lines only over IPv4. Give one of them both, \
         or add a full member's switch that has both. IPv6 needs a managed switch of this release.",
        ipv6_only.name,
        switch.name
    )
}

fn ports_to_open(name: &str, address: SocketAddr, fault: Fault) -> Message {
    let ip = address.ip();
    let port = address.port();
    let tls_port = port.saturating_add(PORT_OFFSET);
    match fault {
        _ if ip.is_loopback() => message!(
            "Switch {0} has no network address that others can reach. Check its network, and the \
             address on which it listens.",
            name
        ),
        _ if ip.is_ipv6() => message!(
            "In the firewall of {0}, allow UDP port {1}, TCP port {2} and the RTP ports (by \
             default UDP 16384-32768) to {3}.",
            name,
            port,
            tls_port,
            ip
        ),
        Fault::Unencrypted => message!(
            "In the router or firewall of {0}, forward TCP port {1} to {2}.",
            name,
            tls_port,
            ip
        ),
        Fault::NoRoute => message!(
            "In the router or firewall of {0}, forward UDP port {1}, TCP port {2} and the RTP \
             ports (by default 16384-32768) to {3}, or connect the sites by a VPN. On a \
             FreeSWITCH that you manage, also run `fipple switch install`.",
            name,
            port,
            tls_port,
            ip
        ),
        Fault::NoAudio => message!(
            "In the router or firewall of {0}, forward the RTP ports (by default UDP \
             16384-32768) to {1}. Over a VPN, add its range to the local networks of both \
             switches.",
            name,
            ip
        ),
    }
}
