//! The REST API, which every node serves.
//!
//! Code belongs here if it turns HTTP into calls of the layers below, which hold the rules.
//!
//! Start with `routes`, which lists all handlers. In `http`, a request passes through `server`
//! (connections), `envelope` (request IDs and the JSON of responses), `admission` (its turn),
//! `router` and `authentication`. Each of the other folders has the handlers of one subject.

mod accounts;
mod billing;
mod calls;
pub(crate) mod cluster;
#[cfg(feature = "console")]
mod console;
mod crossbar;
pub(crate) mod data;
pub(crate) mod http;
mod messages;
mod openapi;
mod phones;
mod routes;
mod state;
pub(crate) mod support;
mod switches;
#[cfg(test)]
pub(crate) mod tests;

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, LazyLock};

use prometheus_client::registry::Registry;
use tokio::sync::watch;

pub(crate) use http::admin_key::{AdminKey, CHALLENGE_HEADER, PROOF};
pub use http::admin_key::{KeyDigest, TOKEN_HEADER, ensure_admin_key, read_admin_key};
use http::capacity::Places;
pub(crate) use http::idempotency::IDEMPOTENCY_KEY;
use http::metrics::ApiMetrics;
pub use http::published::PublishedApi;
pub(crate) use http::server::Listening;
use http::server::Server;
pub use http::tls::TlsMaterial;
#[cfg(feature = "streams")]
pub(crate) use http::tls::{ShownCertificate, acceptor};
pub(crate) use phones::switch_login::Phones;
use state::ApiState;

use crate::Error;
use crate::api::support::Support;
use crate::cluster::Cluster;
use crate::control::calls::Calls;
use crate::net::Host;
use crate::pbx::events::Events;
use crate::pbx::media::Sounds;
use crate::pbx::records::Records;
use crate::services::notices::Notices;
use crate::store::documents::Documents;
use crate::store::journal::Log;

/// What an [`Api`] needs.
pub(crate) struct ApiParts {
    /// The machine.
    pub(crate) host: Host,
    /// The node's cluster.
    pub(crate) cluster: Cluster,
    /// The node's calls.
    pub(crate) calls: Calls,
    /// The node's documents.
    pub(crate) documents: Documents,
    /// The key that gives full access.
    pub(crate) admin_key: AdminKey,
    /// All metrics of the node except those of the API.
    pub(crate) registry: Registry,
    /// Becomes true when the node starts to leave.
    pub(crate) leaving: watch::Receiver<bool>,
    /// What `GET /v2/support` returns.
    pub(crate) support: Support,
    /// The origins whose web pages may use the API; `*` for all.
    pub(crate) cors: Vec<String>,
    /// The proxies that say correctly for whom they ask.
    pub(crate) proxies: Vec<IpAddr>,
    /// The key that `GET /metrics` needs, if any.
    pub(crate) metrics_key: Option<KeyDigest>,
    /// What the switches ask about.
    pub(crate) phones: Phones,
    pub(crate) router: Arc<crate::pbx::routing::Router>,
    /// The price lists.
    #[cfg(any(feature = "rates", feature = "stewards"))]
    pub(crate) rates: crate::pbx::rates::Rates,
    #[cfg(feature = "stewards")]
    pub(crate) credit: crate::services::credit::Credit,
    #[cfg(feature = "stewards")]
    pub(crate) sms: crate::services::sms::Sms,
    #[cfg(feature = "fax")]
    pub(crate) faxes: crate::services::faxes::Faxes,
    /// The records of ended calls.
    pub(crate) records: Records,
    #[cfg(feature = "server")]
    pub(crate) purge: crate::services::purge::Purge,
    /// What machines have written.
    pub(crate) log: Log,
    pub(crate) sounds: Sounds,
    #[cfg(feature = "server")]
    pub(crate) backup: crate::services::backup::Engine,
    /// What needs attention. It also has the accounts.
    pub(crate) notices: Notices,
    /// What happens to calls.
    pub(crate) events: Events,
    /// Where it serves HTTPS with the certificate of the cluster.
    #[cfg(feature = "console")]
    pub(crate) https_address: SocketAddr,
}

/// Checks whether REST can use a certificate with its key.
pub(crate) fn check_certificate(material: &TlsMaterial) -> Result<(), Error> {
    http::tls::ShownCertificate::new(material).map(drop)
}

/// The REST server of a node.
pub(crate) struct Api {
    server: Server,
    host: Host,
}

impl Api {
    /// Starts to serve requests.
    pub(crate) fn start(listening: Listening, parts: ApiParts) -> Self {
        let ApiParts {
            host,
            cluster,
            calls,
            documents,
            admin_key,
            mut registry,
            #[cfg(feature = "server")]
            backup,
            leaving,
            support,
            cors,
            proxies,
            metrics_key,
            phones,
            router,
            #[cfg(any(feature = "rates", feature = "stewards"))]
            rates,
            #[cfg(feature = "stewards")]
            credit,
            #[cfg(feature = "stewards")]
            sms,
            #[cfg(feature = "fax")]
            faxes,
            records,
            #[cfg(feature = "server")]
            purge,
            log,
            events,
            sounds,
            notices,
            #[cfg(feature = "console")]
            https_address,
        } = parts;
        let metrics = Arc::new(ApiMetrics::new());
        metrics.register(&mut registry);
        let routes = routes::all();
        let state = Arc::new(ApiState {
            catalog: notices.catalog.clone(),
            #[cfg(feature = "server")]
            backup,
            host: host.clone(),
            accounts: notices.accounts.clone(),
            #[cfg(feature = "console")]
            https: notices.https.clone(),
            #[cfg(feature = "console")]
            https_address,
            #[cfg(feature = "console")]
            failover: crate::services::what_if::Failover::new(notices.clone(), credit.clone()),
            notices,
            cluster,
            calls,
            documents,
            admin_key,
            registry,
            metrics: metrics.clone(),
            leaving,
            support,
            cors,
            proxies,
            metrics_key,
            phones,
            router,
            #[cfg(any(feature = "rates", feature = "stewards"))]
            rates,
            #[cfg(feature = "stewards")]
            credit,
            #[cfg(feature = "stewards")]
            sms,
            #[cfg(feature = "fax")]
            faxes,
            records,
            #[cfg(feature = "server")]
            retention: purge.retention.clone(),
            #[cfg(feature = "server")]
            purge,
            log,
            events,
            sounds,
            places: Places::default(),
            route_list: LazyLock::new(|| openapi::list_of(&routes::all())),
            openapi: LazyLock::new(|| openapi::document_of(&routes::all())),
        });
        let router = http::router::router(state.clone(), routes);
        #[cfg(feature = "console")]
        host.store_thread.serve(Box::pin(console::listener::run(state, router.clone())));
        Self { server: listening.serve(&host, router, metrics), host }
    }

    /// The address that it listens on.
    pub(crate) fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// Uses another TLS certificate for new connections.
    ///
    /// # Errors
    /// If the certificate is invalid, or if this would turn TLS on or off. The old certificate then
    /// stays in use.
    pub(crate) fn renew_certificate(&self, material: Option<&TlsMaterial>) -> Result<(), Error> {
        let (certificate, material) = match (self.server.certificate(), material) {
            (None, None) => return Ok(()),
            (Some(certificate), Some(material)) => (certificate, material),
            _ => {
                let detail = "restart the node to turn TLS for REST on or off".to_owned();
                return Err(Error::Configuration { origin: "api_tls".into(), detail });
            }
        };
        certificate.replace(material)?;
        PublishedApi::of(self.address(), Some(material)).write(&self.host)
    }

    /// Stops accepting connections, and waits briefly for open requests.
    pub(crate) async fn stop(self) {
        self.server.stop().await;
    }
}
