//! What the handlers work with.

use std::any::Any;
use std::net::IpAddr;
use std::sync::{Arc, LazyLock};

use axum::body::Bytes;
use fipple_base::Error;
use fipple_base::outages::Outages;
use fipple_cluster::net::Host;
use fipple_cluster::{Cluster, Role};
use fipple_control::calls::Calls;
use fipple_model::Fields;
use fipple_pbx::accounts::Accounts;
use fipple_pbx::catalog::Catalog;
use fipple_pbx::events::Events;
use fipple_pbx::media::Sounds;
use fipple_pbx::records::Records;
use fipple_pbx::sip_health::Health;
use fipple_protocol::NodeId;
use fipple_rest::UnansweredNode;
use fipple_store::documents::Documents;
use fipple_store::journal::Log;
use prometheus_client::registry::Registry;
use serde_json::Value;
use tokio::sync::watch;

use super::health::{fields, name_of_node};
use super::http::admin_key::{AdminKey, KeyDigest};
use super::http::capacity::Places;
use super::http::metrics::ApiMetrics;
use super::services::Services;
use super::support::Support;
use super::switch_login::Phones;

/// Shared by all handlers.
pub struct ApiState {
    pub host: Host,
    pub cluster: Cluster,
    pub calls: Calls,
    pub documents: Documents,
    pub catalog: Catalog,
    pub accounts: Accounts,
    pub admin_key: AdminKey,
    pub registry: Registry,
    pub metrics: Arc<ApiMetrics>,
    pub leaving: watch::Receiver<bool>,
    pub support: Support,
    pub cors: Vec<String>,
    pub proxies: Vec<IpAddr>,
    pub metrics_key: Option<KeyDigest>,
    pub phones: Phones,
    pub router: Arc<fipple_pbx::routing::Router>,
    pub rates: fipple_pbx::rates::Rates,
    #[cfg(feature = "server")]
    pub propagation: fipple_pbx::propagation::Propagation,
    pub records: Records,
    pub retention: fipple_store::retention::Retention,
    pub log: Log,
    pub sounds: Sounds,
    pub events: Events,
    pub services: Services,
    pub health: Health,
    pub outages: Outages,
    pub https_address: std::net::SocketAddr,
    pub places: Places,
    pub key_turns: crate::runtime::calls::key_turns::KeyTurns,
    /// What `GET /v2` returns.
    pub route_list: LazyLock<Value>,
    /// What `GET /openapi.json` returns. Building it takes megabytes, and most nodes are never
    /// asked for it.
    pub openapi: LazyLock<Bytes>,
}

impl ApiState {
    /// A feature's service.
    pub fn service<T: Any>(&self) -> Result<&T, Error> {
        self.services.get()
    }

    /// A node's name, also after it has been removed.
    pub fn name_of(&self, node: NodeId) -> String {
        name_of_node(&self.cluster, &self.log, node)
    }

    /// A document's fields; empty if this node does not have it.
    pub async fn document(&self, database: &str, document: &str) -> Fields {
        fields(&self.documents, database, document).await
    }

    /// Whether the node has started to leave the cluster.
    pub fn is_leaving(&self) -> bool {
        *self.leaving.borrow()
    }

    /// Asks the node's calls for something.
    pub async fn ask_calls<Work>(&self, ask: impl FnOnce(Calls) -> Work) -> Work::Output
    where
        Work: Future<Output: Send + 'static> + Send + 'static,
    {
        self.calls.on_control_thread(ask(self.calls.clone())).await
    }

    /// The names of the full members.
    pub fn full_members(&self) -> Vec<String> {
        let members = self.cluster.members().borrow().clone();
        let full = members.all.values().filter(|member| member.role == Role::Full);
        full.map(|member| member.name.clone()).collect()
    }

    /// Adds the names of nodes that did not answer.
    pub fn with_names(&self, nodes: &[NodeId]) -> Vec<UnansweredNode> {
        let name = |id: &NodeId| Some(self.name_of(*id));
        nodes.iter().map(|id| UnansweredNode { id: id.to_string(), name: name(id) }).collect()
    }
}
