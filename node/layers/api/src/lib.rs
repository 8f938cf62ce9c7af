//! The REST API, which every node serves.
//!
//! Code belongs here if it turns HTTP into calls of the layers below, which hold the rules.
//!
//! Start with `routes`, which lists all handlers, and `router`. Each folder has the handlers of one
//! subject. Those of features, and the HTTP server itself, are in `fipple_services`.

#![allow(missing_docs, rustdoc::private_intra_doc_links, reason = "only other layers use it")]
#![cfg_attr(not(feature = "server"), allow(dead_code, reason = "routers do not link it"))]

mod accounts;
mod applications;
mod calls;
pub mod cluster;
#[cfg(feature = "server")]
mod console;
mod crossbar;
pub mod data;
mod openapi;
mod phones;
mod router;
mod routes;
mod switches;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, LazyLock};

use fipple_base::Error;
use fipple_base::tasks::Tasks;
use fipple_cluster::net::Host;
use fipple_pbx::Pbx;
use fipple_pbx::directory_lookups::Lookups;
use fipple_services::Services;
pub use fipple_services::runtime::http::admin_key::{
    AdminKey, CHALLENGE_HEADER, KeyDigest, PROOF, TOKEN_HEADER, ensure_admin_key, read_admin_key,
};
use fipple_services::runtime::http::capacity::Places;
pub use fipple_services::runtime::http::idempotency::IDEMPOTENCY_KEY;
use fipple_services::runtime::http::metrics::ApiMetrics;
pub use fipple_services::runtime::http::published::PublishedApi;
pub use fipple_services::runtime::http::server::Listening;
use fipple_services::runtime::http::server::Server;
pub use fipple_services::runtime::http::tls::{ShownCertificate, TlsMaterial, acceptor};
use fipple_services::runtime::state::ApiState;
use fipple_services::runtime::support::Support;
use fipple_services::runtime::switch_login::Phones;
// Public paths of 0.3.0.
pub use fipple_services::runtime::{http, support};
use prometheus_client::registry::Registry;

/// The method and path of each route.
pub fn operations() -> BTreeSet<(String, String)> {
    routes::all().into_iter().map(|route| (route.method.to_string(), route.path)).collect()
}

/// Where an [`Api`] listens, and whom it serves.
pub struct ApiSettings {
    pub listening: Listening,
    /// The key that gives full access.
    pub admin_key: AdminKey,
    /// What `GET /v2/support` returns.
    pub support: Support,
    /// The origins whose web pages may use the API; `*` for all.
    pub cors: Vec<String>,
    /// The proxies that say correctly for whom they ask.
    pub proxies: Vec<IpAddr>,
    /// The key that `GET /metrics` needs, if any.
    pub metrics_key: Option<KeyDigest>,
    /// Where it serves HTTPS with the certificate of the cluster.
    pub https_address: SocketAddr,
}

/// Checks whether REST can use a certificate with its key.
pub fn check_certificate(material: &TlsMaterial) -> Result<(), Error> {
    fipple_services::runtime::http::tls::ShownCertificate::new(material).map(drop)
}

/// The REST server of a node.
pub struct Api {
    server: Server,
    host: Host,
}

impl Api {
    /// Starts to serve requests.
    pub fn start(
        pbx: Pbx,
        lookups: Lookups,
        services: Services,
        settings: ApiSettings,
        tasks: Tasks,
        mut registry: Registry,
    ) -> Self {
        let Tasks { host, cluster, leaving, .. } = tasks;
        let metrics = Arc::new(ApiMetrics::default());
        metrics.register(&mut registry);
        let routes = routes::all();
        let state = Arc::new(ApiState {
            host: host.clone(),
            cluster,
            leaving,
            registry,
            metrics: metrics.clone(),
            admin_key: settings.admin_key,
            support: settings.support,
            cors: settings.cors,
            proxies: settings.proxies,
            metrics_key: settings.metrics_key,
            https_address: settings.https_address,
            documents: pbx.store.documents,
            log: pbx.store.log,
            retention: pbx.store.retention,
            health: lookups.health.clone(),
            phones: Phones::new(lookups, pbx.provisioning, pbx.calls.clone()),
            calls: pbx.calls,
            accounts: pbx.accounts,
            catalog: pbx.catalog,
            router: pbx.router,
            #[cfg(feature = "server")]
            propagation: pbx.propagation,
            records: pbx.records,
            events: pbx.events,
            sounds: pbx.sounds,
            rates: pbx.rates,
            services,
            outages: pbx.outages,
            places: Places::default(),
            key_turns: Default::default(),
            route_list: LazyLock::new(|| openapi::list_of(&routes::all())),
            openapi: LazyLock::new(|| openapi::document_of(&routes::all())),
        });
        let router = router::router(state.clone(), routes);
        #[cfg(feature = "server")]
        host.store_thread
            .serve(Box::pin(fipple_services::https::listener::run(state, router.clone())));
        Self { server: settings.listening.serve(&host, router, metrics), host }
    }

    /// The address that it listens on.
    pub fn address(&self) -> SocketAddr {
        self.server.address()
    }

    /// Uses another TLS certificate for new connections.
    ///
    /// # Errors
    /// If the certificate is invalid, or if this would turn TLS on or off. The old certificate then
    /// stays in use.
    pub fn renew_certificate(&self, material: Option<&TlsMaterial>) -> Result<(), Error> {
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
    pub async fn stop(self) {
        self.server.stop().await;
    }
}
