//! The order in which an account uses the switches: primary, backup, and the rest.
//!
//! Phones keep what they were configured with, so the order follows from documents alone: all nodes
//! agree on it, an outage does not change it, and a new machine joins at the end.

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde_json::{Map, Value};

use super::{Catalog, Listed, Switches};
use crate::documents::database_of;

/// Desk phones take a primary and one backup server.
const PHONE_SERVERS: usize = 2;

/// One account's view of the switches. A `zone` of none stands for its main zone.
pub(crate) struct Preference {
    /// The switches that may serve it. The first one is in its main zone.
    ranked: Vec<Listed>,
    chosen: Vec<String>,
    drained: BTreeSet<String>,
    /// The zones that need its database.
    zones: BTreeSet<String>,
}

impl Catalog {
    pub(crate) fn preference(&self, account: &str) -> Preference {
        let database = database_of(account);
        let keepers = self.documents.keepers(&database);
        Preference::new(
            &self.now(),
            account,
            self.documents.zones_needing(&database),
            |switch| self.may_serve(&switch.name, account),
            |switch| switch.home().zip(keepers.as_ref()).is_none_or(|(it, all)| all.contains(&it)),
        )
    }
}

impl Preference {
    fn new(
        switches: &Switches,
        account: &str,
        zones: BTreeSet<String>,
        may_serve: impl Fn(&Listed) -> bool,
        has_data: impl Fn(&Listed) -> bool,
    ) -> Self {
        let chosen = switches.choices.preferred_by(account).to_vec();
        let mut ranked: Vec<_> = switches.iter().filter(|it| may_serve(it)).cloned().collect();
        // The sort is stable, so names break ties.
        ranked.sort_by_cached_key(|it| {
            let place = chosen.iter().position(|name| *name == it.name).unwrap_or(usize::MAX);
            (place, !has_data(it), it.edge.is_some(), it.since_ms)
        });
        Self { ranked, chosen, drained: switches.choices.drained.clone(), zones }
    }

    /// The zone of the phones that name none. None if no switch may serve the account.
    pub(crate) fn main_zone(&self) -> Option<&str> {
        self.ranked.first().map(|switch| switch.zone.as_str())
    }

    /// The account's sites: the main zone, then each zone that needs its database and has a switch.
    pub(crate) fn zones(&self) -> Vec<&str> {
        let (main, all) = (self.main_zone(), self.zones.iter().map(String::as_str));
        let others = all.filter(|zone| Some(*zone) != main && self.has_switch_in(zone));
        main.into_iter().chain(others).collect()
    }

    pub(crate) fn has_switch_in(&self, zone: &str) -> bool {
        self.ranked.iter().any(|switch| switch.zone == zone)
    }

    /// Every switch that may serve the account, best first: the zone's own, other zones', drained
    /// ones. A zone without a switch gets the main zone's order.
    pub(crate) fn order(&self, zone: Option<&str>) -> Vec<&Listed> {
        let mut order: Vec<_> = self.ranked.iter().collect();
        order.sort_by_cached_key(|it| (self.drained.contains(&it.name), !self.is_near(it, zone)));
        order
    }

    /// The primary and, if there is one, the backup of the zone's phones. They cannot count on
    /// reaching another site's private address, and never depend on another branch.
    pub(crate) fn for_phones(&self, zone: Option<&str>) -> Vec<&Listed> {
        let is_usable =
            |it: &&Listed| self.is_near(it, zone) || it.edge.is_none() && takes_remote_phones(it);
        self.order(zone).into_iter().filter(is_usable).take(PHONE_SERVERS).collect()
    }

    /// Whether a switch is in the zone, or an operator has chosen it for the main zone's phones.
    fn is_near(&self, switch: &Listed, zone: Option<&str>) -> bool {
        let zone = zone.filter(|zone| self.has_switch_in(zone)).or(self.main_zone());
        Some(switch.zone.as_str()) == zone
            || zone == self.main_zone() && self.chosen.contains(&switch.name)
    }
}

/// The zone that a phone is in: its own `zone`, or else its user's. None for the main zone.
pub(crate) fn zone_of_phone<'a>(
    device: &'a Map<String, Value>,
    user: Option<&'a Map<String, Value>>,
) -> Option<&'a str> {
    let levels = [Some(device), user].into_iter().flatten();
    levels.filter_map(|fields| fields.get("zone")?.as_str()).find(|zone| !zone.is_empty())
}

/// Whether phones are given a host name or a public address for this switch.
fn takes_remote_phones(switch: &Listed) -> bool {
    let address = match switch.sip.phone_host.as_deref().map(str::parse) {
        Some(Ok(address)) => Some(address),
        Some(Err(_)) => return true,
        None => switch.sip.phones.map(|address| address.ip()),
    };
    address.is_some_and(|address| match address {
        // Overlay VPNs use the shared range of RFC 6598.
        IpAddr::V4(it) => {
            !it.is_private() && !it.is_loopback() && !matches!(it.octets(), [100, 64..=127, ..])
        }
        IpAddr::V6(it) => !it.is_unique_local() && !it.is_loopback(),
    })
}
