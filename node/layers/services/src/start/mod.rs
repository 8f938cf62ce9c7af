//! Registers each service: what it listens to before the node joins its cluster, and its tasks,
//! metrics and health check afterward. Those that a router lacks are in `server`.

#[cfg(feature = "server")]
pub mod server;

use std::net::SocketAddr;
use std::sync::Arc;

use fipple_base::tasks::Tasks;
use fipple_base::topic::Topic;
use fipple_cluster::net::Host;
use fipple_control::switch::SwitchConfig;
use fipple_pbx::Pbx;
use fipple_pbx::directory_lookups::Lookups;
use fipple_protocol::NodeId;
use fipple_store::Store;
use prometheus_client::registry::Registry;

use crate::emergency::alerts::Alerts;
use crate::failover::standby::Standby;
use crate::notices::{Notices, ScriptWatch};
use crate::redundancy::copies::Copies;
use crate::retention::purge::Purge;
use crate::runtime::health::HealthCheck;
use crate::runtime::media_nodes::SoundNodes;
use crate::voicemail::mwi::Lamps;

type Receiver = Arc<dyn Fn(NodeId, &[u8]) + Send + Sync>;

/// The parts that switches and peers send to. They exist before the node joins its cluster.
#[derive(Clone)]
pub struct Inboxes {
    alerts: Alerts,
    sound_nodes: SoundNodes,
    scripts: Arc<ScriptWatch>,
    topics: Vec<(Topic, Receiver)>,
    /// Where switches send this node audio streams.
    pub stream_address: Option<SocketAddr>,
}

impl Inboxes {
    /// Builds them, and plugs them into call control.
    pub fn new(host: &Host, pbx: &Pbx) -> Self {
        let Pbx { store: Store { documents, log, .. }, calls, .. } = pbx;
        calls.add_service(Arc::new(Lamps::new(documents.clone(), pbx.directory.clone())));
        let stores = (documents.clone(), pbx.catalog.clone());
        let alerts = Alerts::new(stores, log.clone(), pbx.events.clone(), pbx.announcer.clone());
        calls.add_service(Arc::new(alerts.clone()));
        let sound_nodes = SoundNodes::default();
        calls.add_service(Arc::new(sound_nodes.clone()));
        let scripts = Arc::new(ScriptWatch::new(host.clock.clone()));
        calls.add_service(scripts.clone());
        Self { alerts, sound_nodes, scripts, topics: Vec::new(), stream_address: None }
    }

    /// Hands a peer's message to the service with that topic, if this build has it.
    pub fn receive(&self, topic: Topic, from: NodeId, message: &[u8]) {
        if let Some((_, receive)) = self.topics.iter().find(|(own, _)| *own == topic) {
            receive(from, message);
        }
    }

    fn subscribe<T>(&mut self, topic: Topic, inbox: T, receive: fn(&T, NodeId, &[u8])) -> T
    where
        T: Clone + Send + Sync + 'static,
    {
        let own = inbox.clone();
        self.topics.push((topic, Arc::new(move |from, message| receive(&own, from, message))));
        inbox
    }
}

/// What differs from machine to machine.
pub struct Settings {
    /// The only zone whose switches this node stands by for, if it keeps only some accounts.
    pub only_zone: Option<String>,
    /// See [`Standby::paired`].
    pub paired: Option<SwitchConfig>,
    #[cfg(feature = "server")]
    pub server: server::Prepared,
}

/// The running services that the API uses.
pub struct Services {
    pub notices: Notices,
    pub alerts: Alerts,
    pub copies: Copies,
    #[cfg(feature = "server")]
    pub server: server::Server,
}

/// What a service is built from, and where it registers.
struct Startup<'a> {
    pbx: &'a Pbx,
    tasks: &'a Tasks,
    metrics: &'a mut Registry,
    checks: Vec<Arc<dyn HealthCheck>>,
}

impl Startup<'_> {
    fn check(&mut self, service: impl HealthCheck + 'static) {
        self.checks.push(Arc::new(service));
    }
}

impl Services {
    /// Builds them, and starts their tasks.
    pub fn start(
        pbx: &Pbx,
        lookups: &Lookups,
        inboxes: &Inboxes,
        settings: Settings,
        tasks: &Tasks,
        metrics: &mut Registry,
    ) -> Self {
        let Pbx { store, calls, catalog, records, router, sounds, .. } = pbx;
        let (Store { documents, log, retention }, Tasks { host, cluster, .. }) = (store, tasks);
        let notices = Notices {
            host: host.clone(),
            cluster: cluster.clone(),
            calls: calls.clone(),
            documents: documents.clone(),
            catalog: catalog.clone(),
            router: router.clone(),
            accounts: pbx.accounts.clone(),
            records: records.clone(),
            log: log.clone(),
            events: pbx.events.clone(),
            announcer: pbx.announcer.clone(),
            carriers: pbx.carriers.clone(),
            directory: pbx.directory.clone(),
            sounds: sounds.clone(),
            health: lookups.health.clone(),
        };
        let mut startup = Startup { pbx, tasks, metrics, checks: vec![inboxes.scripts.clone()] };
        startup.check(pbx.outages.clone());
        startup.check(sounds.clone());
        startup.check(sounds.outages().clone());
        inboxes.sound_nodes.run(cluster);

        let purge = Purge {
            cluster: cluster.clone(),
            documents: documents.clone(),
            log: log.clone(),
            records: records.clone(),
            sounds: sounds.clone(),
            retention: retention.clone(),
            #[cfg(all(unix, feature = "server"))]
            local_switch: settings
                .server
                .managed
                .as_ref()
                .map(|it| (host.clone(), it.local.clone())),
        };
        tasks.start("retention", purge.clone(), Purge::run);

        let standby = Standby {
            cluster: cluster.clone(),
            calls: calls.clone(),
            documents: documents.clone(),
            catalog: catalog.clone(),
            lookups: lookups.clone(),
            only_zone: settings.only_zone,
            paired: settings.paired,
        };
        tasks.start("standby", standby, Standby::run);

        let copies = Copies::new(cluster.clone(), log.clone(), sounds.clone());
        tasks.start("audio repair", copies.clone(), Copies::run);
        startup.metrics.register_collector(Box::new(copies.clone()));
        startup.check(copies.clone());

        let services = Self {
            #[cfg(feature = "server")]
            server: startup.server(settings.server, &notices, &copies, purge),
            notices: notices.clone(),
            alerts: inboxes.alerts.clone(),
            copies,
        };
        tasks.start("notices", (notices, startup.checks), |(notices, checks)| notices.run(checks));
        services
    }
}
