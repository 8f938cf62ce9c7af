//! A node, put together.

mod peer_handler;

use std::net::SocketAddr;
use std::sync::Arc;

use fipple_api::{
    AdminKey, Api, ApiSettings, Listening, PublishedApi, TlsMaterial, read_admin_key,
};
use fipple_base::tasks::Tasks;
use fipple_cluster::net::Host;
use fipple_cluster::{Cluster, ClusterConfig, Exclusion, Identity, Scrape, Standing};
use fipple_control::calls::{Calls, CallsConfig};
use fipple_pbx::Pbx;
use fipple_pbx::catalog::stored::Announced;
use fipple_pbx::catalog::{PairClaim, Sip};
use fipple_pbx::records::words;
use fipple_protocol::NodeId;
use fipple_services::runtime::support::{RecentLog, Support};
use fipple_services::{Features, Inboxes};
use fipple_store::Store;
use fipple_store::disk_health::StorageWatch;
use fipple_store::documents::{Documents, Kept};
use prometheus_client::registry::Registry;
use tokio::sync::watch;

use self::peer_handler::PeerHandler;
use crate::Error;
use crate::config::Config;
use crate::config::shown::{secrets, shown};
use crate::planted::Inspector;

/// A running node. Several may run in one process, each on a [`Host`] of its own.
pub struct Node {
    id: NodeId,
    cluster: Cluster,
    pbx: Pbx,
    api: Api,
    leaving: watch::Sender<bool>,
    inspector: Inspector,
}

/// What `fipple node` gives a node beside its configuration.
#[derive(Default)]
pub(crate) struct Surroundings {
    pub(crate) log: RecentLog,
    /// Whether it runs inside `fipple restore`, and must not act on what it stores.
    pub(crate) is_restoring: bool,
    #[cfg(feature = "server")]
    pub(crate) machine: fipple_services::Machine,
    /// Which of the configured switches has a keeper on this machine.
    pub(crate) managed_switch: Option<String>,
    pub(crate) pair: Option<PairClaim>,
    /// None in the simulator, whose keepers share no folder with their nodes.
    #[cfg(unix)]
    pub(crate) managed: Option<fipple_services::managed::LocalSwitch>,
}

impl Node {
    /// Starts the node that the host's data directory holds.
    ///
    /// # Errors
    /// If there is none, a setting is wrong, or a socket cannot be had. Nothing is left running
    /// then.
    pub async fn start(host: Host, config: Config) -> Result<Self, Error> {
        Self::start_with_log(host, config, RecentLog::default()).await
    }

    /// [`Node::start`], for a node whose log lines are kept: it tells them who asks for
    /// `fipple support`.
    ///
    /// # Errors
    /// As for [`Node::start`].
    pub async fn start_with_log(host: Host, config: Config, log: RecentLog) -> Result<Self, Error> {
        Self::start_with(host, config, Surroundings { log, ..Surroundings::default() }).await
    }

    /// [`Node::start`], for a simulated machine that has a keeper for one of its switches.
    ///
    /// # Errors
    /// As for [`Node::start`].
    #[doc(hidden)]
    pub async fn start_beside_keeper(
        host: Host,
        config: Config,
        managed_switch: Option<String>,
    ) -> Result<Self, Error> {
        Self::start_with(host, config, Surroundings { managed_switch, ..Default::default() }).await
    }

    pub(crate) async fn start_with(
        mut host: Host,
        mut config: Config,
        surroundings: Surroundings,
    ) -> Result<Self, Error> {
        host.bugs().admit();
        let storage = StorageWatch::install(&mut host);
        let own_switches =
            own_switches(&config, surroundings.managed_switch.as_deref(), surroundings.pair);
        let log = surroundings.log;
        let missing = || Error::NotInitialised { directory: "the data directory".into() };
        let identity = Identity::load(&host)?.ok_or_else(missing)?;
        let id = identity.id();
        // Whatever can fail comes first: nothing runs before the cluster starts.
        let admin_key = AdminKey::load_or_create(&host)?;
        let support = Support::new(shown(&config), secrets(&config, read_admin_key(&host)?), log);
        let name = config.name.unwrap_or_else(|| format!("node-{}", &id.to_string()[..8]));
        let is_paired =
            |name: &str| own_switches.iter().any(|it| it.name == name && it.pair.is_some());
        let paired = config.switches.extract_if(.., |switch| is_paired(&switch.name)).last();
        let calls = Calls::new(
            host.clone(),
            CallsConfig { switches: config.switches, flows: config.flows },
        )?;
        let only_zone = (config.keep != Kept::All).then(|| config.zone.clone());
        if surroundings.managed_switch.is_some() {
            config.keep.check_for_branch(&host, id)?;
        }
        let store = Store::open(&host, &identity, config.keep, config.record_days, words::of_call)?;
        let pbx = Pbx::new(&host, id, store, calls, own_switches);
        let listening = Listening::bind(host.clone(), config.api, config.api_tls.clone()).await?;
        #[cfg(feature = "server")]
        let mut machine = surroundings.machine;
        #[cfg(feature = "server")]
        if let Some(words) = config.speech_command {
            machine.speech_command = fipple_services::speech::SpeechCommand::of(words);
        }
        #[cfg(feature = "server")]
        {
            let scheme = if config.api_tls.is_some() { "https" } else { "http" };
            let (address, https_port) = (listening.address(), config.https.port());
            machine.api = fipple_services::delivery::applications::ApiAddress {
                url: config.api_url,
                own: Some((scheme, address)),
                https_port,
            };
        }
        #[cfg(feature = "server")]
        let server = machine.prepare(&host, config.streams, config.record_days).await?;
        #[cfg(feature = "server")]
        let stream_address = server.stream_address();
        #[cfg(not(feature = "server"))]
        let stream_address = None;
        let features = Features::new(fipple_services::Settings {
            only_zone,
            paired,
            #[cfg(unix)]
            managed: surroundings.managed,
            #[cfg(feature = "server")]
            server,
        });
        let mut inboxes = Inboxes::new(&host, &pbx);
        features.listen(&mut inboxes);
        // A full disk must keep no node from taking calls.
        if let Err(error) =
            PublishedApi::of(listening.address(), config.api_tls.as_ref()).write(&host)
        {
            tracing::warn!(
                %error,
                "cannot save the address of the REST API: commands on this machine may not find \
                 the node"
            );
        }
        let cluster_config = ClusterConfig {
            name,
            listen: config.listen,
            advertise: config.advertise,
            seeds: config.seeds,
            zone: config.zone,
            weight: config.weight,
            api_address: Some(listening.address().to_string()),
            is_sender: cfg!(feature = "server"),
            is_steward: cfg!(feature = "server"),
            stream_address,
        };
        let handler = Arc::new(PeerHandler { pbx: pbx.clone(), services: inboxes.clone() });
        let cluster = Cluster::start(host.clone(), cluster_config, identity, handler).await?;
        if let Some(admin_key) = read_admin_key(&host)? {
            cluster.state_operator(&admin_key)?;
        }

        let mut metrics = Registry::default();
        cluster.metrics().register(&mut metrics);
        metrics.register_collector(Box::new(Scrape(cluster.clone())));
        let leaving = watch::Sender::new(false);
        let tasks = Tasks {
            host,
            cluster: cluster.clone(),
            leaving: leaving.subscribe(),
            is_restoring: surroundings.is_restoring,
        };
        fipple_control::start(&pbx.calls, &tasks, &mut metrics);
        pbx.store.start(storage, &tasks, &mut metrics);
        let lookups = pbx.start(&tasks, &mut metrics);
        let services = features.start(&inboxes, &lookups, &tasks, &mut metrics)?;
        let settings = ApiSettings {
            listening,
            admin_key,
            support,
            cors: config.api_cors,
            proxies: config.api_proxies,
            metrics_key: config.metrics_key,
            https_address: config.https,
        };
        let api = Api::start(pbx.clone(), lookups, services, settings, tasks, metrics);
        let inspector = Inspector::new(&pbx.events, &pbx.store.log);
        Ok(Self { id, cluster, pbx, api, leaving, inspector })
    }

    /// The node's id.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Where its REST listens.
    pub fn api_address(&self) -> SocketAddr {
        self.api.address()
    }

    /// Uses another certificate for new connections to the REST API.
    ///
    /// # Errors
    /// If it cannot be used, or TLS is to begin or to end; nothing has changed then.
    pub fn renew_certificate(&self, material: Option<&TlsMaterial>) -> Result<(), Error> {
        self.api.renew_certificate(material)
    }

    /// Its place in the cluster.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// The calls, as reached from it.
    pub fn calls(&self) -> &Calls {
        &self.pbx.calls
    }

    /// The replicated configuration, as this node holds it.
    pub fn documents(&self) -> &Documents {
        &self.pbx.store.documents
    }

    /// What the simulator can see inside the node.
    #[doc(hidden)]
    pub fn inspector(&self) -> &Inspector {
        &self.inspector
    }

    /// Waits until the node belongs to its cluster no longer: it has to stop then. How it came is
    /// returned.
    pub async fn excluded(&self) -> Exclusion {
        let mut registry = self.cluster.registry();
        loop {
            if let Standing::Excluded(reason) = registry.borrow_and_update().standing(self.id) {
                return reason;
            }
            if registry.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Gives its calls and switches to other nodes where there are any, lets answers under way
    /// finish, and stops.
    pub async fn shutdown(self) {
        self.leaving.send_replace(true);
        self.pbx.calls.drain().await;
        self.api.stop().await;
        self.pbx.calls.shutdown().await;
        self.pbx.shutdown();
        self.pbx.store.shutdown();
        self.cluster.shutdown().await;
    }
}

/// The switches in a node's settings, as it announces them.
fn own_switches(config: &Config, managed: Option<&str>, pair: Option<PairClaim>) -> Vec<Announced> {
    let announced = config.switches.iter().map(|switch| Announced {
        name: switch.name.clone(),
        zone: switch.zone.clone(),
        is_managed: managed == Some(&switch.name),
        pair: pair.clone().filter(|_| managed == Some(&switch.name)),
        since_ms: 0,
        fallback: (managed == Some(&switch.name)).then(|| switch.fallback.clone()),
        sip: Sip {
            trunks: config.sip_addresses.get(&switch.name).copied(),
            phones: config.phone_addresses.get(&switch.name).copied(),
            ..Sip::default()
        },
    });
    announced.collect()
}

#[cfg(test)]
mod api_tests;
#[cfg(test)]
mod tests;
