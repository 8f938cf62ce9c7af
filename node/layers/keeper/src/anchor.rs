//! Remembers where phones expect the switch, also across reboots. They cannot follow it.

use std::net::IpAddr;
use std::time::Duration;

use fipple_services::managed::folder::{File, Folder};
use fipple_services::managed::problem::Problem;
use fipple_services::managed::report::Profile;
use fipple_services::managed::settings::{Choice, Settings};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::addresses::Interfaces;
use super::freeswitch::Control;
use super::plan::Plan;

/// How often the registered phones are counted, which takes a script and a query.
const COUNT_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Anchor {
    pub(super) ipv4: Option<IpAddr>,
    pub(super) ipv6: Option<IpAddr>,
    /// The most phones that have been registered at `ipv4`.
    pub(super) phones: u32,
}

impl File for Anchor {
    const NAME: &str = "anchor.json";
}

impl Anchor {
    /// Takes note of the phones at the switch's address. One on the default route counts even
    /// without any, because phones know a backup without registering there.
    fn note(&mut self, address: IpAddr, phones: u32, is_routed: bool) {
        if self.ipv4 == Some(address) {
            self.phones = self.phones.max(phones);
        } else if !address.is_loopback() && (phones > 0 || is_routed) && self.is_left_by(phones) {
            (self.ipv4, self.phones) = (Some(address), phones);
        }
    }

    /// One softphone at a new address must not hide that all desk phones are down.
    fn is_left_by(self, phones: u32) -> bool {
        phones > self.phones / 2 || self.phones == 0
    }

    /// What is wrong if the switch listens at `address` without being told to.
    pub(super) fn problem(self, settings: &Settings, address: IpAddr) -> Option<Problem> {
        let old = self.ipv4.filter(|old| *old != address && self.phones > 0)?;
        (settings.address == Choice::Auto && !address.is_loopback())
            .then(|| Problem::moved(old, address))
    }
}

/// Keeps the anchor up to date.
pub(super) struct Tracker<'a> {
    folder: &'a Folder,
    pub(super) anchor: Anchor,
    next_count: Instant,
}

impl<'a> Tracker<'a> {
    pub(super) fn new(folder: &'a Folder) -> Self {
        let anchor = folder.read().ok().flatten().unwrap_or_default();
        Self { folder, anchor, next_count: Instant::now() }
    }

    pub(super) async fn update(&mut self, control: &Control, plan: &Plan, interfaces: &Interfaces) {
        let (address, mut new) = (plan.core.address, self.anchor);
        let is_chosen = matches!(plan.settings.address, Choice::Fixed(ip) if ip == address);
        if is_chosen && new.ipv4 != Some(address) {
            new = Anchor::default();
        }
        let mut phones = 0;
        // An address that has just gone is about to lose its registrations.
        if Instant::now() >= self.next_count || !interfaces.has(address) {
            self.next_count = Instant::now() + COUNT_INTERVAL;
            phones = control.phones().await.unwrap_or_default();
        }
        new.note(address, phones, interfaces.is_routed(address));
        let ipv6 = plan.listener(Profile::PhonesIpv6).map(|it| it.address);
        new.ipv6 = ipv6.filter(|ip| interfaces.is_routed(*ip)).or(new.ipv6);
        self.set(new);
    }

    pub(super) fn set(&mut self, new: Anchor) {
        if std::mem::replace(&mut self.anchor, new) != new
            && let Err(error) = self.folder.write(&new)
        {
            tracing::warn!(%error, "the phones' address will be forgotten at the next restart");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_is_a_problem_until_most_phones_have_followed() {
        let [old, new] = [5, 6].map(|last| IpAddr::from([10, 0, 0, last]));
        for (before, after, is_problem) in
            [(0, 0, false), (1, 0, true), (1, 1, false), (10, 5, true), (10, 6, false)]
        {
            let mut anchor = Anchor::default();
            for (address, phones) in [(old, before), (old, 0), (new, after)] {
                anchor.note(address, phones, true);
            }
            let problem = anchor.problem(&Settings::default(), new);
            assert_eq!(problem.is_some(), is_problem, "{after} of {before}");
        }
    }

    #[test]
    fn an_unused_address_without_the_default_route_is_not_remembered() {
        let mut anchor = Anchor::default();
        anchor.note([172, 17, 0, 1].into(), 0, false);
        assert_eq!(anchor, Anchor::default());
    }
}
