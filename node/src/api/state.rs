//! What the handlers work with.

use std::net::IpAddr;
use std::sync::{Arc, LazyLock};

use axum::body::Bytes;
use fipple_protocol::NodeId;
use fipple_rest::UnansweredNode;
use prometheus_client::registry::Registry;
use serde_json::Value;
use tokio::sync::watch;

use super::http::admin_key::{AdminKey, KeyDigest};
use super::http::capacity::Places;
use super::http::metrics::ApiMetrics;
use super::phones::switch_login::Phones;
use crate::api::support::Support;
use crate::cluster::{Cluster, Role};
use crate::control::calls::Calls;
use crate::net::Host;
use crate::pbx::accounts::Accounts;
use crate::pbx::catalog::Catalog;
use crate::pbx::events::Events;
use crate::pbx::media::Sounds;
use crate::pbx::records::Records;
use crate::services::notices::Notices;
use crate::store::documents::Documents;
use crate::store::journal::Log;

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
    pub(super) router: Arc<crate::pbx::routing::Router>,
    #[cfg(feature = "server")]
    pub(super) rates: crate::pbx::rates::Rates,
    #[cfg(feature = "server")]
    pub(super) credit: crate::services::credit::Credit,
    #[cfg(feature = "server")]
    pub(super) sms: crate::services::sms::Sms,
    #[cfg(feature = "server")]
    pub(super) faxes: crate::services::faxes::Faxes,
    pub(super) records: Records,
    #[cfg(feature = "server")]
    pub(super) retention: crate::store::retention::Retention,
    #[cfg(feature = "server")]
    pub(super) purge: crate::services::purge::Purge,
    pub(super) log: Log,
    pub(super) sounds: Sounds,
    #[cfg(feature = "server")]
    pub(super) backup: crate::services::backup::Engine,
    pub(super) events: Events,
    pub(super) notices: Notices,
    #[cfg(feature = "server")]
    pub(super) failover: crate::services::what_if::Failover,
    #[cfg(feature = "server")]
    pub(super) https: crate::services::https::Https,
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
