//! Finds out where the peers of restored legs can be reached.
//!
//! Their TCP and TLS connections have died with the switch. Some phones accept a new one, and
//! others open one when they register again.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fipple_cluster::net::activity::tcp_peers;
use fipple_cluster::net::{BoxStream, Host};
use futures_util::{StreamExt, stream};
use rustls::{ClientConfig, RootCertStore};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::copy::{Copy, flows};
use super::leg::Leg;

/// A phone on the same network answers within milliseconds. All calls wait for this.
const KNOCK_TIMEOUT: Duration = Duration::from_millis(300);
const KNOCKS_AT_ONCE: usize = 256;

#[derive(Default)]
pub(super) struct Routes {
    /// The Contacts of phones that have accepted a connection.
    listening: BTreeSet<SocketAddr>,
    /// The phones that have registered over a new connection, and their Contacts.
    connected: Vec<(SocketAddr, String)>,
}

impl Routes {
    pub(super) async fn find(host: &Host, copy: &Copy) -> Self {
        let legs = copy.legs.values().filter(|leg| leg.has_dialog() && !leg.is_always_reachable());
        let contacts = legs.filter_map(|leg| Some((leg.route()?, leg.transport() == "tls")));
        let knock = async |(contact, is_tls)| {
            let listens = timeout(KNOCK_TIMEOUT, listens(host, contact, is_tls)).await;
            listens.unwrap_or_default().then_some(contact)
        };
        let knocks = stream::iter(contacts.collect::<BTreeMap<_, _>>()).map(knock);
        let listening: Vec<_> = knocks.buffer_unordered(KNOCKS_AT_ONCE).collect().await;
        Self { listening: listening.into_iter().flatten().collect(), connected: Vec::new() }
    }

    /// Takes the new switch's registrations, among which are those of its predecessor.
    pub(super) fn update(&mut self, tables: &BTreeSet<String>) {
        let open = tcp_peers().unwrap_or_default();
        let new = flows(tables).filter(|flow| open.contains(&flow.peer));
        self.connected = new.map(|flow| (flow.peer, flow.contact.to_owned())).collect();
    }

    pub(super) fn of(&self, leg: &Leg) -> Option<SocketAddr> {
        let works =
            |route: &SocketAddr| leg.is_always_reachable() || self.listening.contains(route);
        leg.route().filter(works).or_else(|| {
            let (user, ip) = (format!("sip:{}@", leg.sip_contact_user()?), leg.phone_ip()?);
            let mut all = self.connected.iter();
            all.find(|(peer, contact)| peer.ip() == ip && contact.contains(&user)).map(|it| it.0)
        })
    }
}

/// Many phones have their TLS port open, but no certificate to answer with.
async fn listens(host: &Host, contact: SocketAddr, is_tls: bool) -> bool {
    let Ok(stream) = host.network.connect_tcp(contact).await else { return false };
    !is_tls || presents_certificate(stream, contact).await.unwrap_or_default()
}

/// Trusts none, so a handshake that gets as far as the certificate fails over that.
async fn presents_certificate(stream: BoxStream, peer: SocketAddr) -> Option<bool> {
    let config = ClientConfig::builder_with_provider(Arc::new(fipple_cluster::crypto_provider()));
    let config = config.with_safe_default_protocol_versions().ok()?;
    let config = config.with_root_certificates(RootCertStore::empty()).with_no_client_auth();
    let error =
        TlsConnector::from(Arc::new(config)).connect(peer.ip().into(), stream).await.err()?;
    Some(matches!(error.get_ref()?.downcast_ref()?, rustls::Error::InvalidCertificate(_)))
}
