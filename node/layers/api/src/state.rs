//! What the handlers work with.

use std::net::IpAddr;
use std::sync::{Arc, LazyLock};

use axum::body::Bytes;
use fipple_cluster::net::Host;
use fipple_cluster::{Cluster, Role};
use fipple_control::calls::Calls;
use fipple_pbx::accounts::Accounts;
use fipple_pbx::catalog::Catalog;
use fipple_pbx::events::Events;
use fipple_pbx::media::Sounds;
use fipple_pbx::records::Records;
use fipple_protocol::NodeId;
use fipple_rest::UnansweredNode;
use fipple_services::notices::Notices;
use fipple_store::documents::Documents;
use fipple_store::journal::Log;
use prometheus_client::registry::Registry;
use serde_json::Value;
use tokio::sync::watch;

use super::http::admin_key::{AdminKey, KeyDigest};
use super::http::capacity::Places;
use super::http::metrics::ApiMetrics;
use super::phones::switch_login::Phones;
use crate::support::Support;

/// Shared by all handlers.
pub(crate) struct ApiState {
    pub(super) host: Host,
    pub(super) cluster: Cluster,
    pub(super) calls: Calls,
    pub(super) documents: Documents,
    pub(super) catalog: Catalog,
    pub(super) accounts: Accounts,
    pub(super) admin_key: AdminKey,
    pub(super) registry: Registry,
    pub(super) metrics: Arc<ApiMetrics>,
    pub(super) leaving: watch::Receiver<bool>,
    pub(super) support: Support,
    pub(super) cors: Vec<String>,
    pub(super) proxies: Vec<IpAddr>,
    pub(super) metrics_key: Option<KeyDigest>,
    pub(super) phones: Phones,
    pub(super) router: Arc<fipple_pbx::routing::Router>,
    #[cfg(feature = "server")]
    pub(super) rates: fipple_pbx::rates::Rates,
    #[cfg(feature = "server")]
    pub(super) credit: fipple_services::credit::Credit,
    #[cfg(feature = "server")]
    pub(super) sms: fipple_services::sms::Sms,
    #[cfg(feature = "server")]
    pub(super) faxes: fipple_services::faxes::Faxes,
    pub(super) records: Records,
    #[cfg(feature = "server")]
    pub(super) retention: fipple_store::retention::Retention,
    #[cfg(feature = "server")]
    pub(super) purge: fipple_services::purge::Purge,
    pub(super) log: Log,
    pub(super) sounds: Sounds,
    #[cfg(feature = "server")]
    pub(super) backup: fipple_services::backup::Engine,
    pub(super) events: Events,
    pub(super) notices: Notices,
    #[cfg(feature = "server")]
    pub(super) failover: fipple_services::what_if::Failover,
    #[cfg(feature = "server")]
    pub(super) https: fipple_services::https::Https,
    #[cfg(feature = "server")]
    pub(super) https_address: std::net::SocketAddr,
    pub(super) places: Places,
    /// What `GET /v2` returns.
    pub(super) route_list: LazyLock<Value>,
    /// What `GET /openapi.json` returns. Building it takes megabytes, and most nodes are never
    /// asked for it.
    pub(super) openapi: LazyLock<Bytes>,
}

impl ApiState {
    /// Whether the node has started to leave the cluster.
    pub(super) fn is_leaving(&self) -> bool {
        *self.leaving.borrow()
    }

    /// Asks the node's calls for something.
    pub(super) async fn ask_calls<Work>(&self, ask: impl FnOnce(Calls) -> Work) -> Work::Output
    where
        Work: Future<Output: Send + 'static> + Send + 'static,
    {
        self.calls.on_control_thread(ask(self.calls.clone())).await
    }

    /// The names of the full members.
    pub(super) fn full_members(&self) -> Vec<String> {
        let members = self.cluster.members().borrow().clone();
        let full = members.all.values().filter(|member| member.role == Role::Full);
        full.map(|member| member.name.clone()).collect()
    }

    /// Adds the names of nodes that did not answer.
    pub(super) fn with_names(&self, nodes: &[NodeId]) -> Vec<UnansweredNode> {
        let name = |id: &NodeId| Some(self.notices.copies.name_of(*id));
        nodes.iter().map(|id| UnansweredNode { id: id.to_string(), name: name(id) }).collect()
    }
}
