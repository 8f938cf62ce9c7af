//! Puts the phone system together, and starts its tasks.

use std::sync::Arc;

use fipple_base::tasks::Tasks;
use fipple_cluster::net::Host;
use fipple_control::calls::Calls;
use fipple_protocol::NodeId;
use fipple_store::Store;
use prometheus_client::registry::Registry;

use super::accounts::Accounts;
use super::carriers::Carriers;
use super::carriers::emergency::EmergencyService;
use super::catalog::Catalog;
use super::catalog::stored::Announced;
use super::changes::Changes;
use super::directory::{Absences, Directory, Locations, Routes, Suspects};
use super::directory_lookups::{LookupInbox, Lookups};
use super::events::Events;
use super::key_lamps::KeyLamps;
use super::live_legs::LiveLegs;
use super::media::Sounds;
use super::propagation::Propagation;
use super::provisioning::Provisioning;
use super::queues_and_homes::AccountFileSynchronizer;
use super::rates::Rates;
use super::records::Records;
use super::routing::{Expiry, KeyStates, Router};
use super::sip_health::{Health, Monitor};
use super::speech::Speech;
use super::tie_lines::Ties;
use super::webhook_events::{Announcer, LiveCalls, StatusCallbacks};

/// The phone system, with the two layers that it stands on.
#[derive(Clone)]
pub struct Pbx {
    pub store: Store,
    pub calls: Calls,
    pub accounts: Accounts,
    pub announcer: Announcer,
    pub carriers: Carriers,
    pub catalog: Catalog,
    pub directory: Directory,
    pub events: Events,
    pub lookup_inbox: LookupInbox,
    pub outages: fipple_base::outages::Outages,
    pub propagation: Propagation,
    pub provisioning: Provisioning,
    pub rates: Rates,
    pub records: Records,
    pub router: Arc<Router>,
    pub routes: Routes,
    pub sounds: Sounds,
    pub speech: Speech,
}

impl Pbx {
    /// Builds it, and plugs it into call control. Nothing runs yet.
    pub fn new(
        host: &Host,
        node: NodeId,
        store: Store,
        calls: Calls,
        own_switches: Vec<Announced>,
    ) -> Self {
        let Store { documents, log, retention } = &store;
        let catalog = Catalog::new(documents.clone(), own_switches);
        let carriers = Carriers::new(documents.clone()).passing(catalog.barriers.clone());
        let sounds = Sounds::new(host.clone(), documents.clone(), catalog.clone());
        sounds.retain_by(retention.clone());
        let events = Events::new(host, documents.clone());
        let announcer = Announcer::new(documents.clone(), log.clone());
        let rates = Rates::new(host.clone(), documents.clone());
        let accounts = Accounts::new(host.clone(), documents.clone(), node);
        let speech = accounts.speech().clone();
        let router = Arc::new(Router::new(
            host.clone(),
            (documents.clone(), accounts.contact_numbers().clone()),
            (carriers.clone(), rates.clone()),
            KeyStates::new(documents.clone(), catalog.clone()),
            (sounds.clone(), speech.clone()),
            events.clone(),
            announcer.clone(),
        ));
        let records = Records::new(host.clone(), log.clone());
        records.deliver_to(sounds.clone());
        records.look_in(router.clone());
        records.correct_with(catalog.clone(), retention.clone());
        let routes = Routes::new(catalog.clone());
        let pbx = Self {
            accounts,
            directory: Directory::new(documents.clone(), routes.clone()),
            provisioning: Provisioning::new(host.clone(), documents.clone()),
            propagation: Propagation::new(documents.clone(), catalog.clone()),
            outages: Default::default(),
            lookup_inbox: LookupInbox::default(),
            store,
            calls,
            announcer,
            carriers,
            catalog,
            events,
            rates,
            records,
            router,
            routes,
            sounds,
            speech,
        };
        pbx.serve_switches(host, node);
        pbx
    }

    fn serve_switches(&self, host: &Host, node: NodeId) {
        let Self { calls, carriers, catalog, directory, .. } = self;
        calls.decide_by(self.router.clone());
        calls.add_service(Arc::new(carriers.clone()));
        let emergency = EmergencyService { carriers: carriers.clone(), catalog: catalog.clone() };
        calls.add_service(Arc::new(emergency));
        calls.add_service(Arc::new(self.sounds.clone()));
        calls.add_service(Arc::new(Expiry(self.store.documents.clone())));
        calls.add_service(Arc::new(self.records.clone()));
        calls.add_service(Arc::new(Locations::new(directory.clone())));
        let webhooks = LiveCalls::new(self.announcer.clone(), host.clock.clone());
        calls.add_service(Arc::new(LiveLegs::new(self.events.clone(), webhooks.clone())));
        calls.add_service(Arc::new(StatusCallbacks::new(webhooks.clone(), host.clock.clone())));
        calls.add_service(Arc::new(webhooks));
        calls.add_service(Arc::new(self.events.clone()));
        calls.add_service(Arc::new(directory.clone()));
        calls.add_service(Arc::new(Absences::new(directory.clone(), host.clock.clone())));
        calls.add_service(Arc::new(Suspects::new(directory.clone())));
        calls.add_service(Arc::new(AccountFileSynchronizer {
            documents: self.store.documents.clone(),
            router: self.router.clone(),
            routes: self.routes.clone(),
            clock: host.clock.clone(),
            requests: Default::default(),
        }));
        let (documents, router) = (self.store.documents.clone(), self.router.clone());
        let lamps = KeyLamps::new(documents, directory.clone(), router, catalog.barriers.clone());
        calls.add_service(Arc::new(lamps));
        #[cfg(feature = "server")]
        calls.add_service(Arc::new(crate::routing::screening::Screening::new(
            self.router.clone(),
            catalog.clone(),
        )));
        let ties = Ties { catalog: catalog.clone(), random: host.random.clone() };
        calls.add_service(Arc::new(Monitor::new(node, host.clone(), ties)));
    }

    /// Starts its tasks. Returns what answers the switches' directory lookups.
    pub fn start(&self, tasks: &Tasks, metrics: &mut Registry) -> Lookups {
        let Self { store, calls, catalog, events, .. } = self;
        let cluster = &tasks.cluster;
        self.routes.run(cluster);
        self.records.run(cluster.watchdog());
        self.sounds.run(cluster.clone());
        let parts = (self.sounds.clone(), calls.clone());
        tasks.start("audio on switches", parts, |(sounds, calls)| {
            sounds.reach_switches_through(calls)
        });
        events.metrics().register(metrics);
        self.directory.guard.register(metrics);
        tasks.start_with_cluster("catalog", catalog.clone(), Catalog::run);
        let parts = (self.carriers.clone(), catalog.clone(), calls.clone());
        tasks.start_with_cluster("trunks", parts, |(carriers, catalog, calls), cluster| {
            carriers.fail_over(catalog, cluster, calls)
        });
        tasks.start_with_cluster("events", events.clone(), |events, cluster| async move {
            events.run(cluster).await;
        });
        tasks.start_with_cluster("relayed pivots", self.router.clone(), Router::serve_relay);
        let parts = (self.router.keys.clone(), calls.clone());
        tasks.start("feature keys", parts, |(keys, calls)| keys.run(calls));
        let chains = self.router.chains.clone();
        tasks.start_with_cluster("outbound policy", chains, |it, cluster| it.publish(cluster));
        let changes = Changes {
            documents: store.documents.clone(),
            log: store.log.clone(),
            events: events.clone(),
            announcer: self.announcer.clone(),
        };
        tasks.start("changes", changes, Changes::run);
        let lookups = Lookups {
            cluster: cluster.clone(),
            documents: store.documents.clone(),
            catalog: catalog.clone(),
            directory: self.directory.clone(),
            health: Health::new(cluster.clone(), calls.clone()),
            inbox: self.lookup_inbox.clone(),
        };
        tasks.start("relayed lookups", lookups.clone(), Lookups::serve);
        tasks.start_with_cluster("propagation", self.propagation.clone(), Propagation::serve);
        lookups
    }

    pub fn shutdown(&self) {
        self.records.shutdown();
        self.sounds.shutdown();
    }
}
