//! The other nodes, as far as calls need them.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use fipple_cluster::{Cluster, Load, Members, SwitchFact, Watchdog};
use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallEvent, Refusal, Request, Response};
use tokio::sync::watch;

/// What [`Cluster`] does for calls; tests connect nodes without a network.
#[async_trait]
pub(crate) trait Peers: Send + Sync {
    /// See [`Cluster::local`].
    fn local(&self) -> NodeId;
    /// See [`Cluster::is_full`].
    fn is_full(&self, node: NodeId) -> bool;
    /// See [`Cluster::can_store`].
    fn can_store(&self, _node: NodeId) -> bool {
        true
    }
    /// See [`Cluster::members`].
    fn members(&self) -> watch::Receiver<Arc<Members>>;
    /// See [`Cluster::request`].
    async fn request(&self, to: NodeId, request: Request, deadline: Duration) -> Response;
    /// See [`Cluster::send_event`].
    fn send_event(&self, to: NodeId, event: CallEvent) -> Result<(), Refusal>;
    /// See [`Cluster::publish_switches`].
    fn publish_switches(&self, switches: Vec<SwitchFact>);
    /// See [`Cluster::publish_leaving`].
    fn publish_leaving(&self, leaving: bool);
    /// See [`Cluster::publish_load`].
    fn publish_load(&self, _load: Load) {}
    /// See [`Cluster::watchdog`].
    fn watchdog(&self) -> Watchdog {
        Watchdog::default()
    }
}

#[async_trait]
impl Peers for Cluster {
    fn can_store(&self, node: NodeId) -> bool {
        Cluster::can_store(self, node)
    }

    fn watchdog(&self) -> Watchdog {
        Cluster::watchdog(self)
    }

    fn local(&self) -> NodeId {
        Cluster::local(self)
    }

    fn is_full(&self, node: NodeId) -> bool {
        Cluster::is_full(self, node)
    }

    fn members(&self) -> watch::Receiver<Arc<Members>> {
        Cluster::members(self)
    }

    async fn request(&self, to: NodeId, request: Request, deadline: Duration) -> Response {
        Cluster::request(self, to, request, deadline).await
    }

    fn send_event(&self, to: NodeId, event: CallEvent) -> Result<(), Refusal> {
        Cluster::send_event(self, to, event)
    }

    fn publish_switches(&self, switches: Vec<SwitchFact>) {
        Cluster::publish_switches(self, switches);
    }

    fn publish_leaving(&self, leaving: bool) {
        Cluster::publish_leaving(self, leaving);
    }

    fn publish_load(&self, load: Load) {
        Cluster::publish_load(self, load);
    }
}

/// Turns a node's refusal into an error.
pub(crate) fn accepted(response: Response) -> Result<Response, Refusal> {
    match response {
        Response::Refused(refusal) => Err(refusal),
        response => Ok(response),
    }
}
