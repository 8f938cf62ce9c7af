//! Puts the services together, and starts their tasks.

use std::sync::Arc;

use fipple_base::tasks::Tasks;
use fipple_control::switch::SwitchConfig;
use fipple_pbx::Pbx;
use fipple_pbx::directory_lookups::Lookups;
use fipple_store::Store;
use prometheus_client::registry::Registry;

#[cfg(feature = "server")]
use super::backup::{Engine, machines::Machines};
#[cfg(feature = "server")]
use super::backup_schedule::Scheduler;
use super::copies::Copies;
#[cfg(feature = "server")]
use super::credit::Credit;
#[cfg(feature = "server")]
use super::delivery::{Couriers, Deliveries};
use super::emergency_alerts::Alerts;
#[cfg(feature = "server")]
use super::faxes::Faxes;
#[cfg(feature = "server")]
use super::https::Https;
#[cfg(all(unix, feature = "server"))]
use super::managed::{self, LocalSwitch, RemoteSwitches, folder::NodeApi};
use super::notices::{Notices, ScriptWatch};
use super::notifications::Lamps;
#[cfg(feature = "server")]
use super::notifications::Mailer;
#[cfg(feature = "server")]
use super::outbox::{Outbox, Preparation};
#[cfg(feature = "server")]
use super::probes::Probes;
use super::purge::Purge;
#[cfg(feature = "server")]
use super::sms::{Inbox, Sms};
use super::standby::Standby;
#[cfg(feature = "server")]
use super::stewards::{Bells, Stewards};
use super::streams::SoundNodes;
#[cfg(feature = "server")]
use super::streams::{Endpoint, Port, Transcriber};
#[cfg(feature = "server")]
use super::webhooks::WebClient;
#[cfg(feature = "server")]
use super::what_if::CopyReporter;

/// The parts that switches and peers send to. They exist before the node joins its cluster.
#[derive(Clone)]
pub struct Inboxes {
    alerts: Alerts,
    sound_nodes: SoundNodes,
    scripts: Arc<ScriptWatch>,
    #[cfg(feature = "server")]
    bells: Bells,
    #[cfg(feature = "server")]
    pub sms: Inbox,
    #[cfg(all(unix, feature = "server"))]
    pub remote_switches: RemoteSwitches,
    #[cfg(feature = "server")]
    pub machines: Machines,
}

impl Inboxes {
    /// Builds them, and plugs them into call control.
    pub fn new(pbx: &Pbx, #[cfg(feature = "server")] machines: Machines) -> Self {
        let Pbx { store: Store { documents, log, .. }, calls, .. } = pbx;
        let stores = (documents.clone(), pbx.catalog.clone());
        let inboxes = Self {
            alerts: Alerts::new(stores, log.clone(), pbx.events.clone(), pbx.announcer.clone()),
            sound_nodes: SoundNodes::default(),
            scripts: Arc::default(),
            #[cfg(feature = "server")]
            bells: Bells::default(),
            #[cfg(feature = "server")]
            sms: Inbox::default(),
            #[cfg(all(unix, feature = "server"))]
            remote_switches: RemoteSwitches::default(),
            #[cfg(feature = "server")]
            machines,
        };
        calls.add_service(Arc::new(Lamps::new(documents.clone(), pbx.directory.clone())));
        #[cfg(feature = "server")]
        calls.add_service(Arc::new(inboxes.bells.clone()));
        calls.add_service(Arc::new(inboxes.alerts.clone()));
        calls.add_service(Arc::new(inboxes.sound_nodes.clone()));
        calls.add_service(inboxes.scripts.clone());
        inboxes
    }
}

/// What differs from machine to machine.
pub struct Settings {
    /// The only zone whose switches this node stands by for, if it keeps only some accounts.
    pub only_zone: Option<String>,
    /// See [`Standby::paired`].
    pub paired: Option<SwitchConfig>,
    #[cfg(feature = "server")]
    pub stream_port: Option<Port>,
    #[cfg(all(unix, feature = "server"))]
    pub local_switch: Option<LocalSwitch>,
    /// Finds this node's REST API, for the keeper.
    #[cfg(all(unix, feature = "server"))]
    pub find_api: fn(&fipple_cluster::net::Host) -> Option<NodeApi>,
}

/// The running services. `notices` also holds those that it watches.
pub struct Services {
    pub notices: Notices,
    #[cfg(feature = "server")]
    pub backup: Engine,
    #[cfg(feature = "server")]
    pub purge: Purge,
    #[cfg(feature = "server")]
    pub sms: Sms,
    #[cfg(feature = "server")]
    pub faxes: Faxes,
}

impl Services {
    /// Builds them, and starts their tasks.
    pub fn start(
        pbx: &Pbx,
        lookups: &Lookups,
        inboxes: Inboxes,
        settings: Settings,
        tasks: &Tasks,
        metrics: &mut Registry,
    ) -> Self {
        let Pbx { store, calls, catalog, records, router, sounds, .. } = pbx;
        let (Store { documents, log, retention }, Tasks { host, cluster, .. }) = (store, tasks);
        inboxes.sound_nodes.run(cluster);
        let purge = Purge {
            cluster: cluster.clone(),
            documents: documents.clone(),
            log: log.clone(),
            records: records.clone(),
            sounds: sounds.clone(),
            retention: retention.clone(),
        };
        tasks.start("retention", purge.clone(), Purge::run);
        #[cfg(feature = "server")]
        let https = Https::new(host.clone(), documents.clone(), cluster.clone());
        #[cfg(feature = "server")]
        tasks.start("https", https.clone(), Https::run);
        #[cfg(all(unix, feature = "server"))]
        start_managed_switch(pbx, &inboxes, &settings, &https, tasks);
        #[cfg(feature = "server")]
        start_deliveries(pbx, tasks);
        #[cfg(feature = "server")]
        if let Some(port) = settings.stream_port {
            let work = Endpoint::new(port, outbox(pbx, tasks), metrics).run(tasks.leaving.clone());
            host.store_thread.carry_sound(Box::pin(cluster.watchdog().vital("streams", work)));
        }
        #[cfg(feature = "server")]
        let (stewards, credit, sms, probes) = start_stewards(pbx, &inboxes, tasks, metrics);
        #[cfg(feature = "server")]
        let faxes =
            Faxes::new(outbox(pbx, tasks), stewards.clone(), sounds.clone(), router.clone());
        #[cfg(feature = "server")]
        tasks.start("faxes", faxes.clone(), Faxes::run);
        #[cfg(feature = "server")]
        let (backup, backups) = start_backups(pbx, inboxes.machines, &credit, tasks, metrics);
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
            outages: pbx.outages.clone(),
            alerts: inboxes.alerts,
            scripts: inboxes.scripts,
            copies: start_copies(pbx, tasks, metrics),
            #[cfg(feature = "server")]
            backups,
            #[cfg(feature = "server")]
            stewards,
            #[cfg(feature = "server")]
            sms: inboxes.sms,
            #[cfg(feature = "server")]
            credit,
            #[cfg(feature = "server")]
            probes,
            #[cfg(feature = "server")]
            https,
            #[cfg(all(unix, feature = "server"))]
            local_switch: settings.local_switch,
            #[cfg(all(unix, feature = "server"))]
            remote_switches: inboxes.remote_switches,
        };
        tasks.start("notices", notices.clone(), Notices::run);
        Self {
            notices,
            #[cfg(feature = "server")]
            backup,
            #[cfg(feature = "server")]
            purge,
            #[cfg(feature = "server")]
            sms,
            #[cfg(feature = "server")]
            faxes,
        }
    }
}

fn start_copies(pbx: &Pbx, tasks: &Tasks, metrics: &mut Registry) -> Copies {
    let copies = Copies::new(tasks.cluster.clone(), pbx.store.log.clone(), pbx.sounds.clone());
    metrics.register_collector(Box::new(copies.clone()));
    tasks.start("audio repair", copies.clone(), Copies::run);
    #[cfg(feature = "server")]
    {
        let reporter = CopyReporter {
            cluster: tasks.cluster.clone(),
            documents: pbx.store.documents.clone(),
            catalog: pbx.catalog.clone(),
            copies: copies.clone(),
        };
        tasks.start("single copies", reporter, CopyReporter::run);
    }
    copies
}

#[cfg(all(unix, feature = "server"))]
fn start_managed_switch(
    pbx: &Pbx,
    inboxes: &Inboxes,
    settings: &Settings,
    https: &Https,
    tasks: &Tasks,
) {
    let Some(local) = &settings.local_switch else { return };
    let Pbx { store: Store { documents, retention, .. }, calls, catalog, .. } = pbx;
    let parts = (local.clone(), catalog.clone(), retention.clone());
    tasks.start("terms", parts, |(local, catalog, rules)| local.announce_terms(catalog, rules));
    tasks.start_with_cluster("keeper's pass", local.clone(), LocalSwitch::brief_keeper);
    let parts = (local.name.clone(), documents.clone(), catalog.clone(), calls.clone());
    tasks.start("emergency settings", parts, |(switch, documents, catalog, calls)| {
        managed::emergency::inherit(switch, documents, catalog, calls)
    });
    let parts = (inboxes.remote_switches.clone(), local.clone());
    tasks.start_with_cluster("switch status", parts, |(remote, local), cluster| {
        remote.serve(cluster, local)
    });
    let shared = (documents.clone(), catalog.clone(), tasks.cluster.clone());
    let parts = (local.clone(), shared, https.clone(), tasks.host.clone(), settings.find_api);
    tasks.start("managed switch", parts, |(local, shared, https, host, find_api)| {
        local.run(shared, https, move || find_api(&host))
    });
}

#[cfg(feature = "server")]
fn outbox(pbx: &Pbx, tasks: &Tasks) -> Outbox {
    Outbox {
        host: tasks.host.clone(),
        documents: pbx.store.documents.clone(),
        cluster: tasks.cluster.clone(),
        log: pbx.store.log.clone(),
        outages: pbx.outages.clone(),
    }
}

#[cfg(feature = "server")]
fn start_deliveries(pbx: &Pbx, tasks: &Tasks) {
    let outbox = outbox(pbx, tasks);
    pbx.router.ask_through(Box::new(WebClient::new(outbox.clone())));
    let couriers = Couriers {
        web: Arc::new(WebClient::new(outbox.clone())),
        mail: Arc::new(Mailer::new(outbox.clone(), pbx.sounds.clone())),
    };
    tasks.start("deliveries", (outbox.clone(), couriers), |(outbox, couriers)| {
        Deliveries::run_unless_relieved(outbox, couriers)
    });
    let preparations: Vec<Arc<dyn Preparation>> =
        vec![Arc::new(Transcriber::new(outbox.clone(), pbx.sounds.clone()))];
    tasks.start("outbox", (outbox, preparations), |(outbox, first)| outbox.run(first));
}

#[cfg(feature = "server")]
fn start_stewards(
    pbx: &Pbx,
    inboxes: &Inboxes,
    tasks: &Tasks,
    metrics: &mut Registry,
) -> (Stewards, Credit, Sms, Probes) {
    let Pbx { store: Store { documents, log, .. }, router, .. } = pbx;
    let stewards = Stewards {
        cluster: tasks.cluster.clone(),
        calls: pbx.calls.clone(),
        documents: documents.clone(),
        catalog: pbx.catalog.clone(),
        bells: inboxes.bells.clone(),
    };
    let record_days = pbx.store.retention.rules().record_days;
    let credit = Credit::new(log.clone(), record_days, stewards.clone(), tasks.host.bugs());
    tasks.start("credit", credit.clone(), Credit::run);
    let sms = Sms::new(
        (outbox(pbx, tasks), stewards.clone()),
        (pbx.accounts.clone(), router.chains.clone(), pbx.rates.clone(), credit.clone()),
        pbx.announcer.clone(),
        inboxes.sms.clone(),
    );
    tasks.start("text messages", sms.clone(), Sms::run);
    let probes = Probes::new(log.clone(), stewards.clone(), router.clone(), pbx.routes.clone());
    metrics.register_collector(Box::new(probes.latest.clone()));
    tasks.start("probes", probes.clone(), Probes::run);
    (stewards, credit, sms, probes)
}

#[cfg(feature = "server")]
fn start_backups(
    pbx: &Pbx,
    machines: Machines,
    credit: &Credit,
    tasks: &Tasks,
    metrics: &mut Registry,
) -> (Engine, Scheduler) {
    let Tasks { host, cluster, .. } = tasks;
    tasks.start_with_cluster("machine files", machines.clone(), Machines::serve);
    let engine = Engine {
        cluster: cluster.clone(),
        documents: pbx.store.documents.clone(),
        catalog: pbx.catalog.clone(),
        log: pbx.store.log.clone(),
        sounds: pbx.sounds.clone(),
        credit: credit.clone(),
        machines,
    };
    let scheduler = Scheduler::new(host.clone(), engine.clone());
    if cluster.is_full(cluster.local()) {
        metrics.register_collector(Box::new(scheduler.metrics.clone()));
        tasks.start("backups", scheduler.clone(), Scheduler::run);
    }
    (engine, scheduler)
}
