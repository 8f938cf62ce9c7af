//! A node, put together.

mod chores;
mod rooms;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use fipple_protocol::NodeId;
use prometheus_client::registry::Registry;
use tokio::sync::watch;

use self::chores::Chores;
use self::rooms::Rooms;
use crate::Error;
use crate::api::support::{RecentLog, Support};
use crate::api::{
    AdminKey, Api, ApiParts, Listening, Phones, PublishedApi, TlsMaterial, read_admin_key,
};
use crate::cluster::{Cluster, ClusterConfig, Exclusion, Identity, Scrape, Standing};
use crate::config::Config;
use crate::config::shown::{secrets, shown};
use crate::control::calls::{Calls, CallsConfig};
use crate::net::Host;
use crate::pbx::accounts::Accounts;
use crate::pbx::carriers::Carriers;
use crate::pbx::carriers::emergency::EmergencyService;
use crate::pbx::catalog::stored::Announced;
use crate::pbx::catalog::{Catalog, Sip};
use crate::pbx::changes::Changes;
use crate::pbx::directory::{Absences, Directory, Locations, Routes, Suspects};
use crate::pbx::directory_lookups::{LookupInbox, Lookups};
use crate::pbx::events::Events;
use crate::pbx::media::Sounds;
use crate::pbx::provisioning::Provisioning;
use crate::pbx::rates::Rates;
use crate::pbx::records::{Records, words};
use crate::pbx::routing::{Expiry, Router};
use crate::pbx::sip_health::{Health, Monitor};
use crate::pbx::tie_lines::Ties;
use crate::pbx::webhook_events::{Announcer, LiveCalls};
use crate::planted::Inspector;
use crate::services::copies::Copies;
#[cfg(feature = "stewards")]
use crate::services::credit::Credit;
#[cfg(feature = "webhooks")]
use crate::services::delivery::{Couriers, Deliveries};
use crate::services::emergency_alerts::Alerts;
#[cfg(feature = "fax")]
use crate::services::faxes::Faxes;
#[cfg(feature = "console")]
use crate::services::https::Https;
use crate::services::notices::Notices;
use crate::services::notifications::Lamps;
#[cfg(feature = "email")]
use crate::services::notifications::Mailer;
#[cfg(feature = "webhooks")]
use crate::services::outbox::{Outbox, Preparation};
#[cfg(feature = "stewards")]
use crate::services::probes::Probes;
use crate::services::purge::Purge;
#[cfg(feature = "stewards")]
use crate::services::sms::{Inbox, Sms};
use crate::services::standby::Standby;
#[cfg(feature = "stewards")]
use crate::services::stewards::{Bells, Stewards};
use crate::services::streams::SoundNodes;
#[cfg(feature = "streams")]
use crate::services::streams::{Endpoint, Port, Transcriber};
#[cfg(feature = "webhooks")]
use crate::services::webhooks::WebClient;
#[cfg(feature = "console")]
use crate::services::what_if::CopyReporter;
use crate::store::disk_health::StorageWatch;
use crate::store::documents::{Documents, Kept, database_of};
use crate::store::journal::{Custody, Log};
use crate::store::retention::Retention;

/// A running node. Several may run in one process, each on a [`Host`] of its own.
pub struct Node {
    id: NodeId,
    cluster: Cluster,
    calls: Calls,
    documents: Documents,
    records: Records,
    log: Log,
    sounds: Sounds,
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
    pub(crate) files: crate::services::backup::machines::Paths,
    /// Which of the configured switches has a keeper on this machine.
    pub(crate) managed_switch: Option<String>,
    #[cfg(managed)]
    pub(crate) local_switch: Option<crate::services::managed::LocalSwitch>,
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
        config: Config,
        surroundings: Surroundings,
    ) -> Result<Self, Error> {
        host.bugs().admit();
        let storage = StorageWatch::install(&mut host);
        let own_switches = own_switches(&config, surroundings.managed_switch.as_deref());
        let log = surroundings.log;
        let missing = || Error::NotInitialised { directory: "the data directory".into() };
        let identity = Identity::load(&host)?.ok_or_else(missing)?;
        let id = identity.id();
        // Whatever can fail comes first; the cluster is the first room in which something runs.
        let admin_key = AdminKey::load_or_create(&host)?;
        let support = Support::new(shown(&config), secrets(&config, read_admin_key(&host)?), log);
        let name = config.name.unwrap_or_else(|| format!("node-{}", &id.to_string()[..8]));
        let calls = Calls::new(
            host.clone(),
            CallsConfig { switches: config.switches, flows: config.flows },
        )?;
        let documents = Documents::open(&host, &identity)?;
        let only_zone = (config.keep != Kept::All).then(|| config.zone.clone());
        if surroundings.managed_switch.is_some() {
            config.keep.check_for_branch(&host, id)?;
        }
        documents.keep(config.keep);
        let catalog = Catalog::new(documents.clone(), own_switches);
        let carriers = Carriers::new(documents.clone());
        calls.add_service(Arc::new(carriers.clone()));
        let emergency = EmergencyService { carriers: carriers.clone(), catalog: catalog.clone() };
        calls.add_service(Arc::new(emergency));
        let sounds = Sounds::new(host.clone(), documents.clone(), catalog.clone());
        calls.add_service(Arc::new(sounds.clone()));
        let events = Events::new(&host, documents.clone());
        let log = Log::new(host.clone(), id, words::of_call);
        let retention = Retention::new(&host, documents.clone(), log.clone(), config.record_days);
        sounds.retain_by(retention.clone());
        let announcer = Announcer::new(documents.clone(), log.clone());
        let rates = Rates::new(host.clone(), documents.clone());
        let router = Router::new(
            host.clone(),
            documents.clone(),
            carriers.clone(),
            rates.clone(),
            sounds.clone(),
            events.clone(),
            announcer.clone(),
        );
        let router = Arc::new(router);
        calls.decide_by(router.clone());
        calls.add_service(Arc::new(Expiry(documents.clone())));
        let records = Records::new(host.clone(), log.clone());
        records.deliver_to(sounds.clone());
        records.look_in(router.clone());
        calls.add_service(Arc::new(records.clone()));
        let routes = Routes::new(catalog.clone());
        let directory = Directory::new(documents.clone(), routes.clone());
        calls.add_service(Arc::new(Locations::new(directory.clone())));
        calls.add_service(Arc::new(LiveCalls::new(announcer.clone(), host.clock.clone())));
        calls.add_service(Arc::new(events.clone()));
        calls.add_service(Arc::new(directory.clone()));
        calls.add_service(Arc::new(Lamps::new(documents.clone(), directory.clone())));
        calls.add_service(Arc::new(Absences::new(directory.clone(), host.clock.clone())));
        calls.add_service(Arc::new(Suspects::new(directory.clone())));
        let ties = Ties { catalog: catalog.clone(), random: host.random.clone() };
        calls.add_service(Arc::new(Monitor::new(id, host.clone(), ties)));
        #[cfg(feature = "stewards")]
        let bells = Bells::default();
        #[cfg(feature = "stewards")]
        calls.add_service(Arc::new(bells.clone()));
        let stores = (documents.clone(), catalog.clone());
        let alerts = Alerts::new(stores, log.clone(), events.clone(), announcer.clone());
        calls.add_service(Arc::new(alerts.clone()));
        let sound_nodes = SoundNodes::default();
        calls.add_service(Arc::new(sound_nodes.clone()));
        let provisioning = Provisioning::new(host.clone(), documents.clone());
        let listening = Listening::bind(host.clone(), config.api, config.api_tls.clone()).await?;
        #[cfg(feature = "streams")]
        let port = match config.streams {
            Some(address) => Some(Port::bind(&host, address).await?),
            None => None,
        };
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
            is_sender: cfg!(feature = "webhooks"),
            is_steward: cfg!(feature = "stewards"),
            #[cfg(feature = "streams")]
            stream_address: port.as_ref().map(|port| port.address),
            #[cfg(not(feature = "streams"))]
            stream_address: None,
        };
        #[cfg(feature = "stewards")]
        let inbox = Inbox::default();
        #[cfg(managed)]
        let remote_switches = crate::services::managed::RemoteSwitches::default();
        let lookup_inbox = LookupInbox::default();
        #[cfg(feature = "server")]
        let machines = crate::services::backup::machines::Machines::new(
            surroundings.files,
            config.record_days,
        );
        let rooms = Arc::new(Rooms {
            #[cfg(feature = "server")]
            machines: machines.clone(),
            lookups: lookup_inbox.clone(),
            #[cfg(managed)]
            remote_switches: remote_switches.clone(),
            catalog: catalog.clone(),
            #[cfg(feature = "stewards")]
            inbox: inbox.clone(),
            calls: calls.clone(),
            documents: documents.clone(),
            log: log.clone(),
            sounds: sounds.clone(),
            events: events.clone(),
        });
        let cluster = Cluster::start(host.clone(), cluster_config, identity, rooms).await?;
        if let Some(admin_key) = read_admin_key(&host)? {
            cluster.state_operator(&admin_key)?;
        }
        routes.run(&cluster);
        sound_nodes.run(&cluster);
        calls.run(cluster.clone());
        documents.run(cluster.clone());
        log.run(cluster.clone(), Arc::new(documents.clone()));
        records.run(cluster.watchdog());
        sounds.run(cluster.clone());

        let mut registry = Registry::default();
        cluster.metrics().register(&mut registry);
        registry.register_collector(Box::new(Scrape(cluster.clone())));
        calls.metrics().register(&mut registry);
        documents.metrics().register(&mut registry);
        events.metrics().register(&mut registry);
        directory.guard.register(&mut registry);
        let (leaving, leaving_receiver) = watch::channel(false);
        let chores = Chores {
            host: &host,
            leaving: &leaving_receiver,
            watchdog: cluster.watchdog(),
            is_restoring: surroundings.is_restoring,
        };
        let copies = Copies::new(cluster.clone(), log.clone(), sounds.clone());
        registry.register_collector(Box::new(copies.clone()));
        chores.start("audio repair", copies.clone(), Copies::run);
        let parts = (storage, cluster.clone(), documents.clone());
        chores.start("storage", parts, |(it, cluster, documents)| it.run(cluster, documents));
        chores
            .start("catalog", (catalog.clone(), cluster.clone()), |(it, cluster)| it.run(cluster));
        let parts = (carriers.clone(), catalog.clone(), cluster.clone(), calls.clone());
        chores.start("trunks", parts, |(it, catalog, cluster, calls)| {
            it.fail_over(catalog, cluster, calls)
        });
        chores.start("events", (events.clone(), cluster.clone()), |(events, cluster)| async move {
            events.run(cluster).await;
        });
        let changes = Changes {
            documents: documents.clone(),
            log: log.clone(),
            events: events.clone(),
            announcer: announcer.clone(),
        };
        let parts = (router.chains.clone(), cluster.clone());
        chores.start("outbound policy", parts, |(chains, cluster)| chains.publish(cluster));
        chores.start("changes", changes, Changes::run);
        let purge = Purge {
            cluster: cluster.clone(),
            documents: documents.clone(),
            log: log.clone(),
            records: records.clone(),
            sounds: sounds.clone(),
            retention,
        };
        chores.start("retention", purge.clone(), Purge::run);
        #[cfg(feature = "console")]
        let https = Https::new(host.clone(), documents.clone(), cluster.clone());
        #[cfg(feature = "console")]
        chores.start("https", https.clone(), Https::run);
        #[cfg(managed)]
        if let Some(local) = surroundings.local_switch.clone() {
            chores.start("keeper's pass", (local.clone(), cluster.clone()), |(local, cluster)| {
                local.brief_keeper(cluster)
            });
            let parts = (local.name.clone(), documents.clone(), catalog.clone(), calls.clone());
            chores.start("emergency settings", parts, |(switch, documents, catalog, calls)| {
                crate::services::managed::emergency::inherit(switch, documents, catalog, calls)
            });
            let parts = (remote_switches.clone(), cluster.clone(), local.clone());
            chores.start("switch status", parts, |(it, cluster, local)| it.serve(cluster, local));
            let shared = (documents.clone(), catalog.clone(), cluster.clone());
            let parts = (local, shared, https.clone(), host.clone());
            chores.start("managed switch", parts, |(local, shared, https, host)| {
                local.run(shared, https, move || PublishedApi::read(&host).ok()?.map(Into::into))
            });
        }
        #[cfg(feature = "stewards")]
        let stewards = Stewards {
            cluster: cluster.clone(),
            calls: calls.clone(),
            documents: documents.clone(),
            catalog: catalog.clone(),
            bells,
        };
        #[cfg(feature = "stewards")]
        let credit = Credit::new(log.clone(), stewards.clone(), host.bugs());
        #[cfg(feature = "stewards")]
        chores.start("credit", credit.clone(), Credit::run);
        #[cfg(feature = "webhooks")]
        let outbox = Outbox {
            host: host.clone(),
            documents: documents.clone(),
            cluster: cluster.clone(),
            log: log.clone(),
        };
        #[cfg(feature = "webhooks")]
        router.ask_through(Box::new(WebClient::new(outbox.clone())));
        #[cfg(feature = "streams")]
        if let Some(port) = port {
            let endpoint = Endpoint::new(port, outbox.clone(), &mut registry);
            let work = cluster.watchdog().vital("streams", endpoint.run(leaving_receiver.clone()));
            host.store_thread.carry_sound(Box::pin(work));
        }
        let accounts = Accounts::new(host.clone(), documents.clone(), id);
        #[cfg(feature = "stewards")]
        let sms = Sms::new(
            (outbox.clone(), stewards.clone()),
            (accounts.clone(), router.chains.clone(), rates.clone(), credit.clone()),
            announcer.clone(),
            inbox.clone(),
        );
        #[cfg(feature = "stewards")]
        chores.start("text messages", sms.clone(), Sms::run);
        #[cfg(feature = "stewards")]
        let probes = Probes::new(log.clone(), stewards.clone(), router.clone(), routes);
        #[cfg(feature = "stewards")]
        {
            registry.register_collector(Box::new(probes.latest.clone()));
            chores.start("probes", probes.clone(), Probes::run);
        }
        #[cfg(feature = "fax")]
        let faxes = Faxes::new(outbox.clone(), stewards.clone(), sounds.clone(), router.clone());
        #[cfg(feature = "fax")]
        chores.start("faxes", faxes.clone(), Faxes::run);
        #[cfg(feature = "server")]
        let backup_engine = {
            chores.start("machine files", (machines.clone(), cluster.clone()), |(it, cluster)| {
                it.serve(cluster)
            });
            let (cluster, documents, catalog) =
                (cluster.clone(), documents.clone(), catalog.clone());
            let (log, sounds, credit) = (log.clone(), sounds.clone(), credit.clone());
            crate::services::backup::Engine {
                cluster,
                documents,
                catalog,
                log,
                sounds,
                credit,
                machines,
            }
        };
        #[cfg(feature = "server")]
        let backups =
            crate::services::backup_schedule::Scheduler::new(host.clone(), backup_engine.clone());
        #[cfg(feature = "server")]
        if cluster.is_full(id) {
            registry.register_collector(Box::new(backups.metrics.clone()));
            chores.start(
                "backups",
                backups.clone(),
                crate::services::backup_schedule::Scheduler::run,
            );
        }
        let notices = Notices {
            #[cfg(feature = "server")]
            backups,
            copies: copies.clone(),
            host: host.clone(),
            cluster: cluster.clone(),
            calls: calls.clone(),
            documents: documents.clone(),
            catalog: catalog.clone(),
            router: router.clone(),
            accounts,
            records: records.clone(),
            log: log.clone(),
            events: events.clone(),
            announcer,
            carriers,
            alerts,
            directory,
            sounds: sounds.clone(),
            health: Health::new(cluster.clone(), calls.clone()),
            #[cfg(feature = "stewards")]
            stewards,
            #[cfg(feature = "stewards")]
            sms: inbox,
            #[cfg(feature = "stewards")]
            credit: credit.clone(),
            #[cfg(feature = "stewards")]
            probes,
            #[cfg(feature = "console")]
            https,
            #[cfg(managed)]
            local_switch: surroundings.local_switch,
            #[cfg(managed)]
            remote_switches,
        };
        let lookups = Lookups {
            cluster: cluster.clone(),
            documents: documents.clone(),
            catalog: catalog.clone(),
            directory: notices.directory.clone(),
            health: notices.health.clone(),
            inbox: lookup_inbox,
        };
        chores.start("relayed lookups", lookups.clone(), Lookups::serve);
        let phones = Phones::new(lookups.clone(), provisioning, calls.clone());
        let standby = Standby {
            cluster: cluster.clone(),
            calls: calls.clone(),
            documents: documents.clone(),
            catalog: catalog.clone(),
            lookups,
            only_zone,
        };
        chores.start("standby", standby, Standby::run);
        chores.start("notices", notices.clone(), Notices::run);
        #[cfg(feature = "console")]
        {
            let (cluster, documents) = (cluster.clone(), documents.clone());
            let reporter = CopyReporter { cluster, documents, catalog: catalog.clone(), copies };
            chores.start("single copies", reporter, CopyReporter::run);
        }
        #[cfg(feature = "webhooks")]
        {
            let couriers = Couriers {
                web: Arc::new(WebClient::new(outbox.clone())),
                #[cfg(feature = "email")]
                mail: Arc::new(Mailer::new(outbox.clone(), sounds.clone())),
            };
            chores.start("deliveries", (outbox.clone(), couriers), |(outbox, couriers)| {
                Deliveries::run_unless_relieved(outbox, couriers)
            });
            let preparations: Vec<Arc<dyn Preparation>> = vec![
                #[cfg(feature = "streams")]
                Arc::new(Transcriber::new(outbox.clone(), sounds.clone())),
            ];
            chores.start("outbox", (outbox, preparations), |(outbox, first)| outbox.run(first));
        }
        let inspector = Inspector::new(&events, &log);
        let parts = ApiParts {
            host,
            cluster: cluster.clone(),
            calls: calls.clone(),
            documents: documents.clone(),
            admin_key,
            registry,
            leaving: leaving_receiver,
            support,
            cors: config.api_cors,
            proxies: config.api_proxies,
            metrics_key: config.metrics_key,
            #[cfg(feature = "server")]
            backup: backup_engine,
            phones,
            router,
            #[cfg(feature = "server")]
            purge,
            #[cfg(any(feature = "rates", feature = "stewards"))]
            rates,
            #[cfg(feature = "stewards")]
            credit,
            #[cfg(feature = "stewards")]
            sms,
            #[cfg(feature = "fax")]
            faxes,
            records: records.clone(),
            log: log.clone(),
            events,
            sounds: sounds.clone(),
            notices,
            #[cfg(feature = "console")]
            https_address: config.https,
        };
        let api = Api::start(listening, parts);
        Ok(Self { id, cluster, calls, documents, records, log, sounds, api, leaving, inspector })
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
        &self.calls
    }

    /// The replicated configuration, as this node holds it.
    pub fn documents(&self) -> &Documents {
        &self.documents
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
        self.calls.drain().await;
        self.api.stop().await;
        self.calls.shutdown().await;
        self.records.shutdown();
        self.log.shutdown();
        self.sounds.shutdown();
        self.documents.shutdown();
        self.cluster.shutdown().await;
    }
}

/// The switches in a node's settings, as it announces them.
fn own_switches(config: &Config, managed: Option<&str>) -> Vec<Announced> {
    let announced = config.switches.iter().map(|switch| Announced {
        name: switch.name.clone(),
        zone: switch.zone.clone(),
        is_managed: managed == Some(&switch.name),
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

impl Custody for Documents {
    fn keepers(&self, account: &str) -> Option<BTreeSet<NodeId>> {
        Self::keepers(self, &database_of(account))
    }

    fn may_report(&self, member: NodeId, account: &str, switch: &str) -> bool {
        Self::may_report(self, member, account, switch)
    }
}

#[cfg(test)]
mod api_tests;
#[cfg(test)]
mod tests;
