//! Notices about switches that are running, but cannot call each other, or not securely.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::message;
use fipple_pbx::accounts::reviews::Named;
use fipple_pbx::catalog::{Listed, Switches};
use fipple_pbx::sip_health::Report;
use fipple_pbx::tie_lines::{Fault, PORT_OFFSET};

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
            group.or_insert_with(|| (central, Named::default())).1.add(|| remote.name.clone());
        }
    }
    groups.iter().filter_map(|((_, fault), (it, others))| notice(it, others, *fault)).collect()
}

fn rank(switch: &Listed) -> (bool, u64, &str) {
    (switch.edge.is_some(), switch.since_ms, &switch.name)
}

fn notice(switch: &Listed, others: &Named, fault: Fault) -> Option<Notice> {
    let Listed { name, sip, .. } = switch;
    let address = if switch.home().is_some() { sip.for_encrypted_ties() } else { sip.trunks }?;
    let (ip, port) = (address.ip(), address.port());
    let tls_port = port.saturating_add(PORT_OFFSET);
    let notice = match fault {
        Fault::Unencrypted => {
            return Some(Notice::new(
                format!("tie_plain/{name}"),
                message!(
                    "Calls between switch {0} and {1} are not encrypted",
                    name,
                    others.message()
                ),
                "Anyone on the network between them can listen.",
                message!(
                    "In the router or firewall of {0}, forward TCP port {1} to {2}.",
                    name,
                    tls_port,
                    ip
                ),
            ));
        }
        Fault::NoRoute => Notice::new(
            format!("tie_down/{name}"),
            message!("Calls between switch {0} and {1} fail", name, others.message()),
            "Phones on the other switch do not ring, and their callers get voicemail. Each side \
             has its own conferences, queues and parked calls.",
            message!(
                "In the router or firewall of {0}, forward UDP port {1}, TCP port {2} and the RTP \
                 ports (by default 16384-32768) to {3}, or connect the sites by a VPN. On a \
                 FreeSWITCH that you manage, also run `fipple switch install`.",
                name,
                port,
                tls_port,
                ip
            ),
        ),
        Fault::NoAudio => Notice::new(
            format!("tie_silent/{name}"),
            message!("Calls between switch {0} and {1} have no audio", name, others.message()),
            "Phones on the other switch ring, but people cannot hear each other.",
            message!(
                "In the router or firewall of {0}, forward the RTP ports (by default UDP \
                 16384-32768) to {1}. Over a VPN, add its range to the local networks of both \
                 switches.",
                name,
                ip
            ),
        ),
    };
    Some(notice.critical())
}
