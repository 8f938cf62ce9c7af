//! Counts, logs and throttles wrong SIP passwords.
//!
//! A directory lookup carries the phone's whole digest, so the node that answers it can tell a
//! wrong password, whatever the SIP method (`attempt`). Above the limits (`throttle`) it answers
//! that the user does not exist, and a right guess gets the same response as a wrong one.
//!
//! The switch does not look up a login that it has cached. So the attached node evicts logins that
//! come under suspicion (`suspects`), and they stay uncached while they keep failing.

mod attempt;
mod suspects;
#[cfg(test)]
mod tests;
mod throttle;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Mutex;

pub(super) use attempt::Attempt;
use fipple_cluster::counters::Counter;
use fipple_cluster::net::Locked;
use prometheus_client::registry::Registry;
use serde::{Deserialize, Serialize};
pub(crate) use suspects::Suspects;
use throttle::{Login, Throttle};

use super::phone::{is_name, registered_name};
use super::{Entry, Found};
use crate::carriers::Network;
use crate::emergency_numbers::{country, may_be_emergency};

/// The settings of a switch that the throttle has to respect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LoginSettings {
    /// The values of `apply-proxy-acl`: networks, or names of ACLs.
    pub(crate) proxies: Vec<String>,
    /// `fipple_emergency_numbers`, a regular expression.
    pub(crate) emergency_numbers: String,
}

impl LoginSettings {
    /// None if a named ACL decides: only the switch can evaluate that.
    fn is_proxy(&self, address: IpAddr) -> Option<bool> {
        let networks: Result<Vec<Network>, _> = self.proxies.iter().map(|it| it.parse()).collect();
        Some(networks.ok()?.iter().any(|network| network.contains(address)))
    }

    /// A pattern that is more than a list of numbers is assumed to match.
    fn may_be_emergency(&self, number: &str) -> bool {
        let is_pattern = |text: &str| !text.bytes().all(|byte| byte.is_ascii_digit());
        self.emergency_numbers.split('|').any(|one| one == number || is_pattern(one))
    }
}

/// One node's defense against password guessing.
#[derive(Default)]
pub struct Guard {
    throttle: Mutex<Throttle>,
    /// By switch.
    settings: Mutex<BTreeMap<String, LoginSettings>>,
    /// The switch and source of each device that has used an outdated password, by registration.
    outdated: Mutex<BTreeMap<String, (String, SocketAddr)>>,
    failures: Counter,
    throttled: Counter,
}

impl Guard {
    pub(crate) fn register(&self, registry: &mut Registry) {
        registry.register(
            "fipple_sip_auth_failures",
            "SIP requests with a wrong password or an unknown login",
            self.failures.clone(),
        );
        registry.register(
            "fipple_sip_auth_throttled",
            "SIP requests that were rejected because their address has failed too often",
            self.throttled.clone(),
        );
    }

    pub(crate) fn configure(&self, switch: &str, settings: LoginSettings) {
        self.settings.locked().insert(switch.to_owned(), settings);
    }

    /// The addresses that have exceeded a limit in the last few minutes.
    pub fn guessers(&self) -> Vec<IpAddr> {
        self.throttle.locked().guessers()
    }

    /// The phones whose password has stopped working, although they may still be registered.
    pub fn outdated_phones(&self, switch: &str) -> Vec<String> {
        let (throttle, mut all) = (self.throttle.locked(), self.outdated.locked());
        all.retain(|name, (_, source)| throttle.is_outdated(Login::new(name), *source));
        all.iter().filter(|(_, (at, _))| at == switch).map(|(name, _)| name.clone()).collect()
    }

    /// Notes that a phone is registered from this socket.
    pub(super) fn trust(&self, registration: &str, source: SocketAddr) {
        self.throttle.locked().succeed(Login::new(registration), source);
    }

    /// Whether the switch must ask about each request of this device.
    pub(super) fn is_watched(&self, found: &Found) -> bool {
        self.throttle.locked().is_watched(login_of(found))
    }

    /// Counts an attempt, and decides whether the switch may check its password. `device` is none
    /// if no enabled device has the login.
    pub(super) fn admit(
        &self,
        switch: &str,
        attempt: &Attempt<'_>,
        name: &str,
        device: Option<(&Found, &Entry)>,
    ) -> bool {
        let settings = self.settings.locked().get(switch).cloned();
        // Counting a proxy's address would lock out all phones behind it.
        let Some(source) = attempt.source(settings.as_ref()) else { return true };
        let login = device.map_or_else(|| Login::new(name), |(found, _)| login_of(found));
        let verified = device.filter(|(_, entry)| attempt.matches(entry.a1_hash()));
        let is_throttled = self.throttle.locked().is_throttled(login, source);
        match verified {
            None => self.fail(switch, (login, name), source),
            Some(_) if !is_throttled => self.throttle.locked().succeed(login, source),
            Some(_) => {}
        }
        if self.throttle.locked().is_outdated(login, source)
            && let Some(name) =
                device.and_then(|(found, _)| registered_name(&found.account, &found.device))
        {
            self.outdated.locked().insert(name, (switch.to_owned(), source));
        }
        // This does not depend on `verified`: the switch has the last word on the password.
        let is_exempt = device.zip(attempt.dialed()).is_some_and(|((found, _), number)| {
            may_be_emergency(&number, &country(&found.account_fields))
                || settings.is_none_or(|settings| settings.may_be_emergency(&number))
        });
        let is_admitted = !is_throttled || is_exempt;
        if !is_admitted {
            self.throttled.inc();
        }
        is_admitted
    }

    /// Counts a failure that only an event has reported. Events do not say who is behind a proxy.
    fn fail_unseen(&self, switch: &str, name: &str, found: Option<&Found>, source: SocketAddr) {
        let login = found.map_or_else(|| Login::new(name), login_of);
        let is_proxy = self.settings.locked().get(switch).and_then(|it| it.is_proxy(source.ip()));
        if is_proxy == Some(false) {
            self.fail(switch, (login, name), source);
        }
    }

    fn fail(&self, switch: &str, (login, name): (Login, &str), source: SocketAddr) {
        self.failures.inc();
        let mut throttle = self.throttle.locked();
        if throttle.fail(login, source) {
            let has_phones = throttle.has_phones(source.ip());
            drop(throttle);
            // The peer chooses the name, and must not be able to forge a line for fail2ban.
            let login = if is_name(name) { name } else { "?" };
            let address = source.ip();
            tracing::warn!(%address, has_phones, login, switch, "SIP password guessing");
        }
    }
}

/// All spellings of a device's username and realm share one limit.
fn login_of(found: &Found) -> Login {
    Login::new(&registered_name(&found.account, &found.device).unwrap_or_default())
}
