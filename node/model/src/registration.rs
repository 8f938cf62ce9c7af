//! How a switch registers a trunk, and what it sends there apart from calls.

use std::net::SocketAddr;

use crate::fields::at;
use crate::{Gateway, Trunk, words};

words! {
    /// Whether one switch registers a trunk at a time, or all.
    pub enum Registration {
        Single = "single",
        Every = "every",
    }
}

impl Trunk<'_> {
    /// Whether this server, `host` or `host:port`, has accepted a registration.
    pub fn is_verified(self, server: &str) -> bool {
        self.verified_servers().any(|own| own == server)
    }

    /// The addresses at which it has done so, the newest first.
    pub fn registrars(self, server: &str) -> Vec<SocketAddr> {
        let address = |own: &str| own.strip_prefix(server)?.strip_prefix(' ')?.parse().ok();
        self.verified_servers().filter_map(address).collect()
    }
}

impl<'a> Gateway<'a> {
    /// Whether it has both a username and a password.
    pub fn has_login(self) -> bool {
        self.username().is_some_and(|name| !name.trim().is_empty()) && self.password().is_some()
    }

    /// Whether the switch registers there. By default it does if there is a login.
    pub fn registers(self) -> bool {
        at(self.fields, "register").unwrap_or_else(|| self.has_login())
    }

    /// Whether the switch sends it OPTIONS pings.
    pub fn is_pinged(self) -> bool {
        self.inherited_flag("ping").unwrap_or(true)
    }

    /// Whether `From` has the caller's number instead of the username. Carriers that authenticate
    /// by IP address expect that.
    pub fn has_caller_in_from(self) -> bool {
        self.inherited_flag("format_from_uri").unwrap_or_else(|| !self.registers())
    }

    /// The domains to use in `From` instead of the server, best first.
    pub fn realms(self) -> impl Iterator<Item = &'a str> {
        let [own, trunk] = [self.fields, self.trunk.fields].map(|it| at(it, "from_uri_realm"));
        [own, trunk, self.realm()].into_iter().flatten()
    }

    fn inherited_flag(self, name: &str) -> Option<bool> {
        at(self.fields, name).or_else(|| at(self.trunk.fields, name))
    }
}
