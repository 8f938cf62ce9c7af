//! What the handlers work with.

use std::net::IpAddr;
use std::sync::{Arc, LazyLock};

use axum::body::Bytes;
use fipple_base::outages::Outages;
use fipple_cluster::net::Host;
use fipple_cluster::{Cluster, Role};
use fipple_control::calls::Calls;
use fipple_pbx::accounts::Accounts;
use fipple_pbx::catalog::Catalog;
use fipple_pbx::events::Events;
use fipple_pbx::media::Sounds;
use fipple_pbx::records::Records;
use fipple_pbx::sip_health::Health;
use fipple_protocol::NodeId;
use fipple_rest::UnansweredNode;
use fipple_services::copies::Copies;
use fipple_services::emergency_alerts::Alerts;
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
    pub(super) rates: fipple_pbx::rates::Rates,
    pub(super) records: Records,
    pub(super) retention: fipple_store::retention::Retention,
    pub(super) log: Log,
    pub(super) sounds: Sounds,
    pub(super) events: Events,
    pub(super) notices: Notices,
    pub(super) alerts: Alerts,
    pub(super) copies: Copies,
    pub(super) health: Health,
    pub(super) outages: Outages,
    #[cfg(feature = "server")]
    pub(super) server: fipple_services::server::Server,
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
        let name = |id: &NodeId| Some(self.copies.name_of(*id));
        nodes.iter().map(|id| UnansweredNode { id: id.to_string(), name: name(id) }).collect()
    }
}
