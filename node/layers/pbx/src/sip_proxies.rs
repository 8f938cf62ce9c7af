//! The list of switches for the module `dispatcher` of a SIP proxy, Kamailio or OpenSIPS.
//!
//! Each proxy fetches it from any node and keeps it in a file: see `deploy/proxy`. So a proxy can
//! start while all nodes are down, and needs no port on which it takes orders.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use fipple_cluster::{MemberState, Members, SwitchLink};
use fipple_protocol::NodeId;
use serde::Deserialize;

use crate::catalog::Switches;

/// The set of the switches that get phones, and the set of all. The proxy turns to the second when
/// none of the first responds: its list may be old, and any switch can carry an emergency call.
const USUAL_SET: u8 = 1;
const RESERVE_SET: u8 = 2;

/// The columns of OpenSIPS's table `dispatcher`, version 9, as its module `db_text` stores them.
const OPENSIPS_COLUMNS: &str = "id(int,auto) setid(int) destination(string) socket(string,null) \
                                state(int) probe_mode(int) weight(string) priority(int) \
                                attrs(string,null) description(string,null)";

/// Which proxy reads the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    Kamailio,
    Opensips,
}

/// Whether a living node is attached to a switch, or is about to be.
pub fn is_alive(members: &Members, switch: &str) -> bool {
    let living = members.all.values().filter(|member| member.state != MemberState::Down);
    let mut facts = living.flat_map(|member| &member.switches);
    facts.any(|fact| fact.name == switch && fact.link != SwitchLink::Unreachable)
}

/// Where a proxy that asks this node sends phones. Another edge's switch has only some accounts,
/// and must not draw the phones of the rest.
pub fn destinations(all: &Switches, local: NodeId) -> BTreeMap<String, SocketAddr> {
    let trusted = all.iter().filter(|it| it.edge.is_none_or(|edge| edge == local));
    trusted.filter_map(|it| Some((it.name.clone(), it.sip.phones?))).collect()
}

/// The file for a proxy. A switch that is out of service stays in its place, so that the phones of
/// the others do not move.
pub fn list(
    format: Format,
    addresses: &BTreeMap<String, SocketAddr>,
    is_in_service: impl Fn(&str) -> bool,
) -> String {
    let rows = [USUAL_SET, RESERVE_SET].into_iter().flat_map(|set| {
        let places = (0..addresses.len()).rev();
        addresses.iter().zip(places).map(move |((name, address), rank)| (set, name, address, rank))
    });
    let lines = rows.zip(1..).map(|((set, name, address, rank), id): (_, usize)| {
        let is_off = set == USUAL_SET && !is_in_service(name);
        match format {
            // The flag 4 disables a destination, and 8 has it probed.
            Format::Kamailio => {
                format!("{set} sip:{address} {} {rank} name={name}\n", if is_off { 4 } else { 8 })
            }
            Format::Opensips => {
                let (uri, state) = (format!("sip:{address}").replace(':', "\\:"), u8::from(is_off));
                format!("{id}:{set}:{uri}::{state}:0:1:{id}::{name}\n")
            }
        }
    });
    let head = match format {
        Format::Kamailio => "# set, switch, flags, priority, attributes",
        Format::Opensips => OPENSIPS_COLUMNS,
    };
    format!("{head}\n{}", lines.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(format: Format) -> Vec<String> {
        let addresses = [("a", "192.0.2.1:5060"), ("b", "[2001:db8::2]:5070")];
        let addresses = addresses.map(|(name, text)| (name.to_owned(), text.parse().unwrap()));
        let text = list(format, &addresses.into(), |switch| switch == "b");
        text.lines().skip(1).map(str::to_owned).collect()
    }

    #[test]
    fn a_switch_out_of_service_keeps_its_place_and_stays_in_reserve() {
        let expected = [
            "1 sip:192.0.2.1:5060 4 1 name=a",
            "1 sip:[2001:db8::2]:5070 8 0 name=b",
            "2 sip:192.0.2.1:5060 8 1 name=a",
            "2 sip:[2001:db8::2]:5070 8 0 name=b",
        ];
        assert_eq!(rows(Format::Kamailio), expected);
        let rows = rows(Format::Opensips);
        assert_eq!(rows[0], r"1:1:sip\:192.0.2.1\:5060::1:0:1:1::a");
        assert_eq!(rows[2], r"3:2:sip\:192.0.2.1\:5060::0:0:1:3::a");
    }
}
