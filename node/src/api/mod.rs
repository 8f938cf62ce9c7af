//! The REST API, which every node serves.
//!
//! Start with `routes`, which lists all handlers. A request passes through `server` (connections),
//! `envelope` (request IDs and the JSON of responses), `admission` (its turn), `router` and
//! `authentication` to its handler. Each of the other files has the handlers of one subject, or
//! something they share.
//!
//! Files import each other in one direction only, from `mod` down to `outcome`.

mod account_request;
mod account_switches;
mod accounts;
mod added_switches;
mod admin_key;
mod admission;
#[cfg(feature = "webhooks")]
mod allowed_addresses;
mod authentication;
mod backup;
#[cfg(feature = "server")]
mod backup_contents;
#[cfg(feature = "server")]
mod backup_schedule;
pub(crate) mod belonging;
#[cfg(feature = "websocket")]
mod blackhole;
pub(crate) mod body;
mod calls;
mod channels;
#[cfg(feature = "rates")]
mod charges;
pub(crate) mod clock;
mod cluster;
mod conferences;
mod conflicts;
#[cfg(feature = "console")]
mod console;
mod cookie;
mod cors;
mod crossbar;
mod dispatcher;
pub(crate) mod documents;
mod dry_run;
mod emergency;
mod envelope;
#[cfg(feature = "server")]
mod erasing;
#[cfg(feature = "server")]
mod erasure_status;
#[cfg(feature = "server")]
mod erasures;
mod events;
#[cfg(feature = "fax")]
mod faxes;
mod feed;
mod fetch;
pub(crate) mod formats;
#[cfg(feature = "stewards")]
mod fraud;
mod health;
mod history;
mod idempotency;
mod idle;
pub(crate) mod join_commands;
mod kinds;
mod leaving;
#[cfg(feature = "stewards")]
mod ledgers;
mod log_pages;
#[cfg(managed)]
mod managed_switches;
mod messages;
mod metrics;
mod notices;
mod openapi;
mod outcome;
mod path;
mod phone_servers;
mod phone_states;
mod phones;
pub(crate) mod places;
#[cfg(feature = "stewards")]
mod probes;
mod provision;
mod proxies;
mod published;
#[cfg(feature = "rates")]
mod ratedecks;
mod recheck;
mod records;
pub(crate) mod refusal;
mod registered;
mod restore;
#[cfg(feature = "server")]
mod retention;
mod route;
mod router;
mod routes;
pub(crate) mod server;
mod slot;
#[cfg(feature = "stewards")]
mod sms;
#[cfg(feature = "websocket")]
mod socket;
mod sounds;
mod stalled;
mod star_codes;
mod state;
#[cfg(feature = "streams")]
mod streams;
mod switches;
#[cfg(test)]
pub(crate) mod tests;
mod tls;
mod transfer;
mod zones;

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, LazyLock};

use prometheus_client::registry::Registry;
use tokio::sync::watch;

pub(crate) use admin_key::{AdminKey, CHALLENGE_HEADER, PROOF};
pub use admin_key::{KeyDigest, TOKEN_HEADER, ensure_admin_key, read_admin_key};
pub(crate) use idempotency::IDEMPOTENCY_KEY;
use metrics::ApiMetrics;
pub(crate) use phones::Phones;
use places::Places;
pub use published::PublishedApi;
pub(crate) use server::Listening;
use server::Server;
use state::ApiState;
pub use tls::TlsMaterial;
#[cfg(feature = "streams")]
pub(crate) use tls::{ShownCertificate, acceptor};

use crate::Error;
use crate::calls::Calls;
use crate::cluster::Cluster;
use crate::documents::Documents;
use crate::events::Events;
use crate::log::Log;
use crate::net::Host;
use crate::notices::Notices;
use crate::records::Records;
use crate::sounds::Sounds;
use crate::support::Support;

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
    pub(crate) router: Arc<crate::routing::Router>,
    /// The price lists.
    #[cfg(any(feature = "rates", feature = "stewards"))]
    pub(crate) rates: crate::rates::Rates,
    #[cfg(feature = "stewards")]
    pub(crate) credit: crate::credit::Credit,
    #[cfg(feature = "stewards")]
    pub(crate) sms: crate::sms::Sms,
    #[cfg(feature = "fax")]
    pub(crate) faxes: crate::faxes::Faxes,
    /// The records of ended calls.
    pub(crate) records: Records,
    #[cfg(feature = "server")]
    pub(crate) purge: crate::purge::Purge,
    /// What machines have written.
    pub(crate) log: Log,
    pub(crate) sounds: Sounds,
    #[cfg(feature = "server")]
    pub(crate) backup: crate::backup::Engine,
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
    tls::ShownCertificate::new(material).map(drop)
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
            failover: crate::failover::Failover::new(notices.clone(), credit.clone()),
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
        let router = router::router(state.clone(), routes);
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
