//! What a switch needs to get its calls back.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::pair::COPY_VALID_MS;
use fipple_services::managed::report::{Listener, Profile};
use tokio::time::Instant;

use super::leg::Leg;

/// By UUID.
pub(crate) type Legs = BTreeMap<String, Arc<Leg>>;

/// Lines of `fipple_state.lua`.
pub(crate) type Lines = Arc<BTreeSet<String>>;

#[derive(Clone, Default)]
pub(crate) struct Copy {
    pub(crate) legs: Legs,
    /// The switch's hash.
    pub(crate) keys: Lines,
    /// Registrations and subscriptions, in a pair. On one machine they outlive the process.
    pub(crate) tables: Lines,
    /// How often in a row the calls were restored, and the switch died soon after.
    pub(crate) failures: u32,
    /// When it last matched a switch that served.
    pub(crate) read_at: Option<Instant>,
    /// Whether the other machine has read it.
    pub(crate) is_foreign: bool,
    /// Since when it has been ready for a planned move.
    pub(crate) moves_since: Option<Instant>,
}

impl Copy {
    pub(crate) fn is_recent(&self) -> bool {
        self.read_at.is_some_and(|at| at.elapsed() < Duration::from_millis(COPY_VALID_MS))
    }

    /// When it last matched, in Unix milliseconds.
    pub(crate) fn read_at_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.read_at.map_or(0, |at| at.elapsed().as_millis() as u64))
    }

    /// The peers' TCP and TLS connections, each with the switch's port. A phone that has had to
    /// reconnect can make calls long before it registers again.
    pub(crate) fn connections(&self, listeners: &[Listener]) -> BTreeSet<(u16, SocketAddr)> {
        let port = |profile: &str, is_tls| {
            let listener = listeners.iter().find(|it| it.profile.name() == profile)?;
            if is_tls { listener.tls_port } else { Some(listener.sip_port) }
        };
        let of_phones = flows(&self.tables)
            .filter_map(|flow| Some((port(Profile::Phones.name(), flow.is_tls)?, flow.peer)));
        let of_calls = self.legs.values().filter_map(|leg| {
            let is_tls = match &*leg.transport() {
                "tls" => true,
                "tcp" => false,
                _ => return None,
            };
            Some((port(leg.sofia_profile_name()?, is_tls)?, leg.peer()?))
        });
        of_phones.chain(of_calls).collect()
    }
}

/// The keys in one realm of the switch's hash.
pub(crate) fn keys_in<'a>(keys: &'a Lines, realm: &'a str) -> impl Iterator<Item = &'a str> {
    keys.iter()
        .filter_map(move |it| it.strip_prefix(realm)?.strip_prefix("\tkey=")?.split('\t').next())
}

/// A phone's TCP or TLS connection, from its line in [`Copy::tables`].
pub(super) struct Flow<'a> {
    pub(super) peer: SocketAddr,
    pub(super) is_tls: bool,
    pub(super) contact: &'a str,
}

pub(super) fn flows(tables: &BTreeSet<String>) -> impl Iterator<Item = Flow<'_>> {
    tables.iter().filter_map(|line| {
        let fields = line.strip_prefix("core.registrations\t")?.split('\t');
        let (mut is_tls, mut ip, mut port, mut contact) = (None, None::<IpAddr>, None, None);
        for field in fields.filter_map(|field| field.split_once('=')) {
            match field {
                ("network_proto", name @ ("tcp" | "tls")) => is_tls = Some(name == "tls"),
                ("network_ip", text) => ip = text.parse().ok(),
                ("network_port", text) => port = text.parse().ok(),
                ("url", url) => contact = Some(url),
                _ => {}
            }
        }
        Some(Flow { peer: SocketAddr::new(ip?, port?), is_tls: is_tls?, contact: contact? })
    })
}
