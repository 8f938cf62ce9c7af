//! How a feature plugs into a node. Each folder's `feature.rs` does that, and `start` lists them.

use std::any::Any;
use std::sync::Arc;

use fipple_base::Error;
use fipple_base::tasks::Tasks;
use fipple_base::topic::Topic;
use fipple_cluster::net::Host;
use fipple_pbx::Pbx;
use fipple_pbx::directory_lookups::Lookups;
use fipple_protocol::NodeId;
use prometheus_client::registry::Registry;

use super::health::HealthCheck;
use super::http::route::Route;
use super::services::Services;

/// A feature before it starts. It holds only its settings, so its routes are known without a node.
pub(crate) trait Feature: Send {
    /// Its REST routes.
    fn routes(&self) -> Vec<Route> {
        Vec::new()
    }

    /// Listens to peers and switches. The node has not joined its cluster yet.
    fn listen(&self, _inboxes: &mut Inboxes) {}

    /// Starts its tasks, and provides its services, metrics and health checks.
    ///
    /// # Errors
    /// If a service that it needs has not been provided.
    fn start(self: Box<Self>, _node: &mut Startup<'_>) -> Result<(), Error> {
        Ok(())
    }
}

type Receiver = Arc<dyn Fn(NodeId, &[u8]) + Send + Sync>;

/// The parts that switches and peers send to. They exist before the node joins its cluster.
#[derive(Clone)]
pub struct Inboxes {
    pub(crate) host: Host,
    pub(crate) pbx: Pbx,
    pub(crate) services: Services,
    topics: Vec<(Topic, Receiver)>,
}

impl Inboxes {
    pub fn new(host: &Host, pbx: &Pbx) -> Self {
        Self {
            host: host.clone(),
            pbx: pbx.clone(),
            services: Services::default(),
            topics: Vec::new(),
        }
    }

    /// Hands a peer's message to each service with that topic. A build may have none.
    pub fn receive(&self, topic: Topic, from: NodeId, message: &[u8]) {
        for (_, receive) in self.topics.iter().filter(|(own, _)| *own == topic) {
            receive(from, message);
        }
    }

    pub(crate) fn subscribe<T>(&mut self, topic: Topic, inbox: &T, receive: fn(&T, NodeId, &[u8]))
    where
        T: Clone + Send + Sync + 'static,
    {
        let inbox = inbox.clone();
        self.topics.push((topic, Arc::new(move |from, message| receive(&inbox, from, message))));
    }
}

/// What a service is built from, and where it registers.
pub(crate) struct Startup<'a> {
    pub(crate) pbx: &'a Pbx,
    pub(crate) lookups: &'a Lookups,
    pub(crate) tasks: &'a Tasks,
    pub(crate) metrics: &'a mut Registry,
    pub(crate) services: Services,
}

impl Startup<'_> {
    /// A service of an earlier feature.
    pub(crate) fn service<T: Any + Clone>(&self) -> Result<T, Error> {
        self.services.get().cloned()
    }

    /// Offers a service to handlers, and to later features.
    pub(crate) fn provide(&mut self, service: impl Any + Send + Sync) {
        self.services.provide(service);
    }

    /// Has `notices` ask a service about its problems.
    pub(crate) fn check(&mut self, service: impl HealthCheck + 'static) {
        self.provide(Arc::new(service) as Arc<dyn HealthCheck>);
    }
}
