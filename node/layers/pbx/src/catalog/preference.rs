//! The order in which an account uses the switches: primary, backup, and the rest.
//!
//! Phones keep what they were configured with, so the order follows from documents alone: all nodes
//! agree on it, an outage does not change it, and a new machine joins at the end.

use std::collections::BTreeSet;
use std::net::IpAddr;

use fipple_base::Error;
use fipple_model::{Device, User};
use fipple_store::documents::{Documents, database_of};

use super::{Catalog, Listed, Sip, Switches};

/// One account's view of the switches. A `zone` of none stands for its main zone.
pub struct Preference {
    /// The switches that may serve it. The first one is in its main zone.
    ranked: Vec<Listed>,
    chosen: Vec<String>,
    drained: BTreeSet<String>,
    /// The zones that need its database.
    zones: BTreeSet<String>,
}

impl Catalog {
    pub fn preference(&self, account: &str) -> Preference {
        let database = database_of(account);
        Preference::new(
            &self.now(),
            account,
            self.documents.zones_needing(&database),
            |switch| self.may_serve(&switch.name, account),
            |switch| switch.home().is_none_or(|home| self.documents.is_kept_by(home, &database)),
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

    /// The zones that its phones can be in, the main zone first.
    pub fn zones_with_switches(&self) -> Vec<&str> {
        let mut seen = BTreeSet::new();
        self.ranked.iter().map(|it| it.zone.as_str()).filter(|zone| seen.insert(*zone)).collect()
    }

    /// Whether a zone's phones use the main zone's switches, as they do if it has none.
    pub fn is_main(&self, zone: Option<&str>) -> bool {
        zone == self.main_zone() || zone.is_none_or(|zone| !self.has_switch_in(zone))
    }

    /// Replaces a switch's addresses with those that it has just reported.
    pub fn correct(&mut self, switch: &str, sip: Sip) {
        if let Some(switch) = self.ranked.iter_mut().find(|it| it.name == switch) {
            switch.sip = sip;
        }
    }

    pub fn has_switch_in(&self, zone: &str) -> bool {
        self.ranked.iter().any(|switch| switch.zone == zone)
    }

    /// Every switch that may serve the account, best first: the zone's own, other zones', drained
    /// ones.
    pub fn order(&self, zone: Option<&str>) -> Vec<&Listed> {
        let mut order: Vec<_> = self.ranked.iter().collect();
        order.sort_by_cached_key(|it| (self.drained.contains(&it.name), !self.is_near(it, zone)));
        order
    }

    /// The primary and, if there is one, the backup of the zone's phones. They cannot count on
    /// reaching another site's private address, and never depend on another branch.
    pub fn for_phones(&self, zone: Option<&str>) -> Vec<&Listed> {
        let is_usable = |it: &&Listed| {
            self.is_near(it, zone) || it.edge.is_none() && takes_remote_phones(&it.sip)
        };
        let mut usable = self.order(zone).into_iter().filter(is_usable);
        let primary = usable.next();
        primary.into_iter().chain(usable.find(|it| it.sip.phones.is_some())).collect()
    }

    /// The switches that a call on this one tries in turn for a conference, a queue or a parking
    /// lot. The first is the account's home switch. If none is left, the call stays.
    pub(crate) fn homes(&self, switch: &str) -> Vec<&str> {
        let zone = self.ranked.iter().find(|it| it.name == switch).map(|it| it.zone.as_str());
        let all = [self.for_phones(None), self.for_phones(zone)].concat();
        let (mut seen, names) = (BTreeSet::new(), all.into_iter().map(|it| it.name.as_str()));
        names.take_while(|name| *name != switch).filter(|name| seen.insert(*name)).collect()
    }

    /// Whether a switch is in the zone, or an operator has chosen it for the main zone's phones.
    fn is_near(&self, switch: &Listed, zone: Option<&str>) -> bool {
        match self.is_main(zone) {
            true => Some(&*switch.zone) == self.main_zone() || self.chosen.contains(&switch.name),
            false => Some(&*switch.zone) == zone,
        }
    }
}

/// Reads a phone's owner to find its zone: see [`Device::zone`].
pub async fn zone_of(
    documents: &Documents,
    database: &str,
    device: Device<'_>,
) -> Result<Option<String>, Error> {
    let owner = match device.owner_id() {
        Some(id) => match documents.get(database, id).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
            found => found?.map(|entry| entry.fields()),
        },
        None => None,
    };
    Ok(device.zone(owner.as_ref().map(|owner| User::new("", owner))).map(str::to_owned))
}

/// Whether phones are given a host name or a public address for a switch.
pub fn takes_remote_phones(sip: &Sip) -> bool {
    let address = match sip.phone_host.as_deref().map(str::parse) {
        Some(Ok(address)) => Some(address),
        Some(Err(_)) => return true,
        None => sip.phones.map(|address| address.ip()),
    };
    address.is_some_and(|address| match address {
        // Overlay VPNs use the shared range of RFC 6598.
        IpAddr::V4(it) => {
            !it.is_private() && !it.is_loopback() && !matches!(it.octets(), [100, 64..=127, ..])
        }
        IpAddr::V6(it) => !it.is_unique_local() && !it.is_loopback(),
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use super::super::Origin;
    use super::*;

    /// A switch at 10.0.0.`number`, which joined after as many seconds.
    pub(crate) fn switch(name: &str, zone: &str, number: u8) -> Listed {
        let sip = Sip { phones: Some(([10, 0, 0, number], 5060).into()), ..Sip::default() };
        let (name, zone, since_ms) = (name.into(), zone.into(), u64::from(number) * 1_000);
        Listed { name, zone, origin: Origin::Added, edge: None, since_ms, sip, pair: None }
    }

    pub(crate) fn preference(all: &[Listed], chosen: &[&str], drained: &[&str]) -> Preference {
        let mut all = Switches::of(all.to_vec());
        all.choices.drained = drained.iter().map(|&it| it.into()).collect();
        all.choices.preferred.insert("acme".into(), chosen.iter().map(|&it| it.into()).collect());
        let (may_serve, has_data) =
            (|it: &Listed| it.name != "foreign", |it: &Listed| it.name != "empty");
        Preference::new(&all, "acme", ["west".to_owned()].into(), may_serve, has_data)
    }

    fn names(switches: Vec<&Listed>) -> String {
        switches.iter().map(|it| it.name.as_str()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_new_switch_goes_behind_the_others_of_its_zone() {
        let all = [("foreign", "hq"), ("empty", "east"), ("z", "hq"), ("w", "west"), ("a", "hq")];
        let all: Vec<_> = all.iter().zip(1..).map(|(it, at)| switch(it.0, it.1, at)).collect();
        let preference = preference(&all, &[], &[]);
        assert_eq!(names(preference.order(None)), "z a w empty");
        assert_eq!(names(preference.order(Some("gone"))), "z a w empty");
        assert_eq!(names(preference.order(Some("west"))), "w z a empty");
        assert_eq!(preference.zones(), ["hq", "west"]);
    }

    #[test]
    fn every_switch_has_the_same_home_and_then_a_local_one() {
        let all = [("a", "hq"), ("b", "hq"), ("c", "hq"), ("w", "west"), ("x", "west")];
        let all: Vec<_> = all.iter().zip(1..).map(|(it, at)| switch(it.0, it.1, at)).collect();
        let homes = |drained| {
            let preference = preference(&all, &[], drained);
            all.iter().map(|it| preference.homes(&it.name).concat()).collect::<Vec<_>>()
        };
        assert_eq!(homes(&[]), ["", "a", "ab", "ab", "abw"]);
        assert_eq!(homes(&["a"]), ["bc", "", "b", "bc", "bcw"]);
    }

    #[test]
    fn an_operator_can_choose_and_drain() {
        let all = [switch("a", "hq", 1), switch("b", "hq", 2), switch("w", "west", 3)];
        assert_eq!(names(preference(&all, &["b"], &[]).for_phones(None)), "b a");
        assert_eq!(names(preference(&all, &["a", "w"], &[]).for_phones(None)), "a w");
        assert_eq!(names(preference(&all, &["removed"], &["a"]).for_phones(None)), "b a");
    }

    #[test]
    fn another_zone_is_a_backup_only_if_it_takes_remote_phones() {
        let mut all = [switch("a", "hq", 1), switch("w", "west", 2)];
        for (host, expected) in [("10.0.0.1", "w"), ("203.0.113.1", "w a"), ("pbx.test", "w a")] {
            all[0].sip.phone_host = Some(host.into());
            assert_eq!(names(preference(&all, &[], &[]).for_phones(Some("west"))), expected);
        }
    }
}
