//! Call control on any node.
//!
//! The owner of a call runs its flow (`owned`). Any node finds any channel and carries a command to
//! it, by way of the call's owner (`route`). `handler` answers other nodes. The module `attached`
//! has the work of the node that is attached to the call's switch.

pub mod attendance;
pub(crate) mod callflow;
mod config;
mod control;
pub(crate) mod handler;
pub mod listing;
pub mod load;
pub mod locations;
pub(crate) mod metrics;
mod originate;
pub mod owned;
#[cfg_attr(not(feature = "planted"), path = "unplanted.rs")]
mod planted;
pub mod recovered;
mod repeats;
pub mod route;
mod scope;
mod served;
pub mod trace;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

pub use callflow::{AccountCall, Callflows, SwitchStore};
pub use config::CallsConfig;
use fipple_base::Error;
use fipple_base::message::Message;
use fipple_cluster::net::{Host, Locked};
use fipple_cluster::{Cluster, Shared};
use fipple_protocol::NodeId;
use fipple_protocol::call::Flow;
use fipple_protocol::peer::Refusal;
use futures_util::future::join_all;
pub use listing::Listing;
pub use metrics::CallMetrics;
pub use originate::Originated;
pub use route::Commanded;
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
pub use trace::CallTrace;

use self::locations::Locations;
use self::owned::{OwnedCalls, OwnerParts};
use self::served::Served;
pub use crate::attached::appoint::APPOINT_RETRY_MS;
use crate::attached::deaths::Deaths;
use crate::attached::peers::Peers;
use crate::attached::standing::has_successor;
use crate::attached::supervisor::{Intent, Links};
use crate::attached::switch::{Route, Switch, SwitchParts};
use crate::attached::trace::Trace;
use crate::switch::gateways::GatewayWatch;
use crate::switch::service::{Services, SwitchService};

/// How long leaving waits for the calls to be handed over, in milliseconds: as long as one round of
/// appointments for all of them with one retry.
pub const DRAIN_TIMEOUT_MS: u64 = 10_000;

/// How long shutdown waits for the gates to be released, in milliseconds. A service manager sends
/// SIGKILL after a few seconds.
pub const SHUTDOWN_TIMEOUT_MS: u64 = 3_000;

/// Every call of the cluster, reached from this node. Cloning is cheap.
///
/// It is the cluster's [`Handler`](fipple_cluster::Handler) and needs the cluster itself: make it
/// with [`Calls::new`], give a clone to the cluster, then [`Calls::run`] it.
#[derive(Clone)]
pub struct Calls {
    inner: Shared<Inner>,
}

struct Inner {
    host: Host,
    config: CallsConfig,
    flows: BTreeMap<String, Arc<Flow>>,
    metrics: CallMetrics,
    locations: Mutex<Locations>,
    running: Mutex<Option<Arc<Running>>>,
    callflows: Mutex<Option<Arc<dyn Callflows>>>,
    services: Mutex<Vec<Arc<dyn SwitchService>>>,
    /// The flows' timer, the death watch and the load reporter.
    tasks: Mutex<JoinSet<()>>,
    /// The thread that controls the calls.
    control: OnceLock<Handle>,
}

/// The state that exists once the cluster is known.
struct Running {
    peers: Arc<dyn Peers>,
    switches: Served,
    owned: Arc<OwnedCalls>,
    trace: Arc<Trace>,
}

impl Calls {
    /// Creates call control for a node that is starting. Nothing runs yet.
    ///
    /// # Errors
    /// If two switches or flows have the same name, or a flow cannot be run.
    pub fn new(host: Host, config: CallsConfig) -> Result<Self, Error> {
        let flows = config.check()?;
        let inner = Inner {
            host,
            config,
            flows,
            metrics: CallMetrics::default(),
            locations: Mutex::default(),
            running: Mutex::default(),
            callflows: Mutex::default(),
            services: Mutex::new(vec![Arc::new(GatewayWatch::default())]),
            tasks: Mutex::default(),
            control: OnceLock::new(),
        };
        Ok(Self { inner: Shared::new(inner) })
    }

    /// Lets accounts' callflows decide the steps of their calls. To be called before
    /// [`Calls::run`].
    pub fn decide_by(&self, callflows: Arc<dyn Callflows>) {
        *self.inner.callflows.locked() = Some(callflows);
    }

    /// Lets a module work on every switch that this node attaches to. To be called before
    /// [`Calls::run`].
    pub fn add_service(&self, service: Arc<dyn SwitchService>) {
        self.inner.services.locked().push(service);
    }

    /// Begins to serve the configured switches.
    pub fn run(&self, cluster: Cluster) {
        self.run_among(Arc::new(cluster));
    }

    /// The Prometheus metrics.
    pub fn metrics(&self) -> &CallMetrics {
        &self.inner.metrics
    }

    /// The calls that this node owns, each with its epoch and its number of finished steps.
    pub fn owned(&self) -> Vec<(String, u64, u32)> {
        self.inner.running.locked().as_ref().map(|it| it.owned.positions()).unwrap_or_default()
    }

    /// The attached switches that are short of CPU time, each with the evidence.
    pub fn busy_switches(&self) -> Vec<(String, Message)> {
        let Ok(running) = self.running() else { return Vec::new() };
        let shortage = |switch: Arc<Switch>| {
            let shortage = switch.spare_cpu.shortage(&switch.metrics.traffic.pace)?;
            Some((switch.config.name.clone(), shortage))
        };
        running.attached().filter_map(shortage).collect()
    }

    /// The attached switches that have lately reached their limit of sessions, each with it.
    pub fn full_switches(&self) -> Vec<(String, u32)> {
        let Ok(running) = self.running() else { return Vec::new() };
        let limit =
            |it: Arc<Switch>| Some((it.config.name.clone(), it.congestion.limit_reached()?));
        running.attached().filter_map(limit).collect()
    }

    /// The attached switches that have lately refused calls in an overload.
    pub fn overloaded_switches(&self) -> Vec<String> {
        let Ok(running) = self.running() else { return Vec::new() };
        let overloaded = running.attached().filter(|switch| switch.congestion.has_shed());
        overloaded.map(|switch| switch.config.name.clone()).collect()
    }

    fn run_among(&self, peers: Arc<dyn Peers>) {
        let inner = &self.inner;
        inner.control.get_or_init(Handle::current);
        let started = Instant::now();
        let trace = Arc::new(Trace::new(inner.host.clock.clone()));
        let deaths = Arc::new(Deaths::default());
        let services: Services = inner.services.locked().clone().into();
        let owned = OwnedCalls::new(OwnerParts {
            flows: inner.flows.clone(),
            peers: peers.clone(),
            started,
            count: inner.metrics.owned.clone(),
            trace: trace.clone(),
            callflows: inner.callflows.locked().clone(),
            services: services.clone(),
        });
        let owned = Arc::new(owned.with_bugs(inner.host.bugs()));
        let (host, metrics) = (inner.host.clone(), inner.metrics.clone());
        let callflows = inner.callflows.locked().clone();
        let flows = inner.flows.clone();
        let shared = (peers.clone(), trace.clone(), deaths.clone(), services);
        let switches = Served::new(Links::new(peers.clone()), started, move |route| {
            let (host, metrics) = (host.clone(), metrics.switch(&route.config.name));
            let (peers, trace, deaths, services) = shared.clone();
            let mut switch =
                Switch::new(SwitchParts { route, host, metrics, peers, trace, deaths, services });
            switch.flows = flows.clone();
            if let Some(callflows) = callflows.clone() {
                switch.deciders = Some(Box::new(callflows));
            }
            switch
        });
        for config in &inner.config.switches {
            switches.add(Route { config: config.clone(), keeper: None });
        }
        let (mut tasks, watchdog) = (inner.tasks.locked(), peers.watchdog());
        tasks.spawn(fipple_cluster::boxed(
            watchdog.clone().vital("call timers", owned.clone().keep_time()),
        ));
        tasks.spawn(fipple_cluster::boxed(
            watchdog.clone().vital("takeover", deaths.watch(peers.clone())),
        ));
        tasks.spawn(fipple_cluster::boxed(
            watchdog.vital("load", load::tell(inner.metrics.clone(), peers.clone())),
        ));
        *inner.running.locked() = Some(Arc::new(Running { peers, switches, owned, trace }));
    }

    /// Serves exactly these switches besides the configured ones, which take precedence.
    pub async fn serve_also(&self, routes: Vec<Route>) {
        let Ok(running) = self.running() else { return };
        let mut former = running.switches.all();
        former.retain(|switch| {
            !self.inner.config.switches.contains(&switch.config)
                && !routes.iter().any(|it| it.config == switch.config && it.keeper == switch.keeper)
        });
        join_all(former.iter().map(|switch| running.switches.remove(&switch.config.name))).await;
        former.iter().for_each(|switch| self.inner.metrics.forget_switch(&switch.config.name));
        routes.into_iter().for_each(|route| running.switches.add(route));
    }

    /// The Event Socket password of a switch that this node logs in to by itself.
    pub fn password_of(&self, switch: &str) -> Option<String> {
        let switch = self.running().ok()?.switches.get(switch)?;
        switch.keeper.is_none().then(|| switch.config.password.clone())
    }

    /// Hands calls and switches over to other nodes, if there are any, and waits a limited time for
    /// that. The node keeps serving any that no other node took.
    pub async fn drain(&self) {
        let Ok(running) = self.running() else { return };
        running.peers.publish_leaving(true);
        running.switches.intend(Intent::Leave);
        let handed_over = async {
            while running.can_hand_over() {
                sleep(Duration::from_millis(APPOINT_RETRY_MS)).await;
                running.owned.ask_after_all();
            }
        };
        if timeout(Duration::from_millis(DRAIN_TIMEOUT_MS), handed_over).await.is_err() {
            tracing::warn!(
                calls = running.owned.len(),
                "other nodes did not take over all of this node's calls in time"
            );
        }
    }

    /// Takes work again after [`Calls::drain`].
    pub fn resume(&self) {
        let Ok(running) = self.running() else { return };
        running.switches.intend(Intent::Serve);
        running.peers.publish_leaving(false);
    }

    /// Releases all switches, so that other nodes can attach at once, and ends all work.
    pub async fn shutdown(&self) {
        if let Ok(running) = self.running() {
            running.switches.shut_down().await;
        }
        let mut tasks = std::mem::take(&mut *self.inner.tasks.locked());
        tasks.shutdown().await;
        // The cluster holds a clone of this: let go of it.
        *self.inner.running.locked() = None;
    }

    fn running(&self) -> Result<Arc<Running>, Refusal> {
        let starting =
            || Refusal::Overloaded { detail: "the node is starting or stopping".to_owned() };
        self.inner.running.locked().clone().ok_or_else(starting)
    }
}

impl Running {
    /// A switch that this node serves.
    fn switch(&self, name: &str) -> Result<Arc<Switch>, Refusal> {
        self.switches.get(name).ok_or_else(|| Refusal::UnknownSwitch { switch: name.to_owned() })
    }

    /// Whether another node can take over a call or a switch that depends on this one.
    fn can_hand_over(&self) -> bool {
        let members = self.peers.members().borrow().clone();
        let is_other = |node: &NodeId| *node != self.peers.local() && members.is_alive(*node);
        (self.owned.len() > 0 && members.all.keys().any(is_other))
            || self.attached().any(|switch| has_successor(&switch))
    }

    /// Switches that this node is attached to.
    fn attached(&self) -> impl Iterator<Item = Arc<Switch>> + use<> {
        self.switches.all().into_iter().filter(|switch| switch.is_attached())
    }
}

#[cfg(test)]
mod tests;
