//! Registers the services that a router leaves to full members.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use fipple_base::Error;
use fipple_base::tasks::Tasks;
use fipple_base::topic::Topic;
use fipple_cluster::net::Host;
use fipple_pbx::Pbx;
use fipple_store::Store;

use super::{Inboxes, Startup};
use crate::backup::Engine;
use crate::backup::machines::{Machines, Paths};
use crate::backup::schedule::Scheduler;
use crate::billing::credit::Credit;
use crate::billing::fraud::Fraud;
use crate::delivery::applications::{ApiAddress, Applications};
use crate::delivery::mail::Mailer;
use crate::delivery::{Couriers, Deliveries};
use crate::failover::what_if::{CopyReporter, Failover};
use crate::faxes::Faxes;
use crate::https::Https;
use crate::https::switches::SwitchCertificates;
use crate::https::trunks::TrunkCertificates;
#[cfg(unix)]
use crate::managed::{self, LocalSwitch, RemoteSwitches, folder::NodeApi};
use crate::notices::Notices;
use crate::probes::Probes;
use crate::reachability::{self, Reachability};
use crate::redundancy::copies::Copies;
use crate::redundancy::switch_copies::Auditor;
use crate::retention::purge::Purge;
use crate::runtime::outbox::{Outbox, Preparation};
use crate::runtime::stewards::{Bells, Stewards};
use crate::runtime::web_client::WebClient;
use crate::sms::{Inbox, Sms};
use crate::speech::{SpeechCommand, Synthesizer, Transcriber};
use crate::streams::{Endpoint, Port};

/// What a server's machine has beside the node.
#[derive(Default)]
pub struct Machine {
    pub api: ApiAddress,
    pub files: Paths,
    pub speech_command: Option<SpeechCommand>,
    #[cfg(unix)]
    pub managed: Option<Managed>,
}

/// The switch that has a keeper on this machine.
#[cfg(unix)]
pub struct Managed {
    pub local: LocalSwitch,
    /// Finds this node's REST API, for the keeper.
    pub find_api: fn(&Host) -> Option<NodeApi>,
}

/// The services before the node has joined its cluster.
pub struct Prepared {
    api: ApiAddress,
    bells: Bells,
    sms: Inbox,
    machines: Machines,
    stream_port: Option<Port>,
    speech_command: Option<SpeechCommand>,
    ports: reachability::Inbox,
    #[cfg(unix)]
    remote_switches: RemoteSwitches,
    #[cfg(unix)]
    pub(super) managed: Option<Managed>,
}

impl Machine {
    /// Lets the services listen to switches and peers.
    ///
    /// # Errors
    /// If the address for `streams` cannot be bound.
    pub async fn prepare(
        self,
        host: &Host,
        pbx: &Pbx,
        inboxes: &mut Inboxes,
        streams: Option<SocketAddr>,
        record_days: u16,
    ) -> Result<Prepared, Error> {
        let stream_port = match streams {
            Some(address) => Some(Port::bind(host, address).await?),
            None => None,
        };
        inboxes.stream_address = stream_port.as_ref().map(|port| port.address);
        let (bells, machines) = (Bells::default(), Machines::new(self.files, record_days));
        pbx.calls.add_service(Arc::new(bells.clone()));
        pbx.calls.add_service(Arc::new(TrunkCertificates {
            host: host.clone(),
            documents: pbx.store.documents.clone(),
            carriers: pbx.carriers.clone(),
        }));
        let ports = reachability::Inbox::default();
        #[cfg(not(unix))]
        inboxes.subscribe(Topic::Managed, ports.clone(), |it, from, bytes| {
            _ = it.receive(from, bytes)
        });
        #[cfg(unix)]
        let (_, remote_switches) = inboxes.subscribe(
            Topic::Managed,
            (ports.clone(), RemoteSwitches::default()),
            |(ports, switches), from, bytes| {
                if !ports.receive(from, bytes) {
                    switches.receive(from, bytes);
                }
            },
        );
        Ok(Prepared {
            api: self.api,
            ports,
            bells,
            sms: inboxes.subscribe(Topic::Texts, Inbox::default(), Inbox::receive),
            machines: inboxes.subscribe(Topic::Backup, machines, Machines::receive),
            stream_port,
            speech_command: self.speech_command,
            #[cfg(unix)]
            remote_switches,
            #[cfg(unix)]
            managed: self.managed,
        })
    }
}

/// The running services that the API uses.
pub struct Server {
    pub backup: Engine,
    pub backups: Scheduler,
    pub credit: Credit,
    pub failover: Failover,
    pub faxes: Faxes,
    pub fraud: Arc<Fraud>,
    pub https: Https,
    pub outbox: Outbox,
    pub probes: Probes,
    pub purge: Purge,
    pub reachability: Reachability,
    pub sms: Sms,
    pub speech: Synthesizer,
    #[cfg(unix)]
    pub local_switch: Option<LocalSwitch>,
    #[cfg(unix)]
    pub remote_switches: RemoteSwitches,
}

impl Startup<'_> {
    pub(super) fn server(
        &mut self,
        prepared: Prepared,
        notices: &Notices,
        copies: &Copies,
        purge: Purge,
    ) -> Server {
        let stewards = Stewards {
            cluster: self.tasks.cluster.clone(),
            calls: self.pbx.calls.clone(),
            documents: self.pbx.store.documents.clone(),
            catalog: self.pbx.catalog.clone(),
            bells: prepared.bells,
        };
        let https = self.https(notices, &stewards);
        let reachability = self.reachability(prepared.ports);
        #[cfg(unix)]
        if let Some(managed) = &prepared.managed {
            self.managed_switch(managed, &prepared.remote_switches, &https);
            let parts = (reachability.clone(), managed.local.clone());
            self.tasks.start("own ports", parts, |(it, local)| it.watch(local));
        }
        let outbox = self.deliveries(prepared.api, &https);
        if let Some(port) = prepared.stream_port {
            self.streams(port, &outbox);
        }
        let credit = self.credit(&stewards);
        let (backup, backups) = self.backups(prepared.machines, &credit);
        let sms = self.sms(prepared.sms, &outbox, &stewards, &credit);
        let probes = self.probes(&stewards);
        self.switch_copies(&stewards);
        Server {
            faxes: self.faxes(&outbox, &stewards),
            speech: self.speech(&outbox, prepared.speech_command),
            fraud: self.fraud(&stewards),
            failover: self.failover(notices, copies, &credit, &probes, &reachability),
            sms,
            probes,
            reachability,
            backup,
            backups,
            credit,
            https,
            outbox,
            purge,
            #[cfg(unix)]
            local_switch: prepared.managed.map(|managed| managed.local),
            #[cfg(unix)]
            remote_switches: prepared.remote_switches,
        }
    }

    fn https(&mut self, notices: &Notices, stewards: &Stewards) -> Https {
        let Tasks { host, cluster, .. } = self.tasks;
        let https = Https::new(host.clone(), self.pbx.store.documents.clone(), cluster.clone());
        self.tasks.start("https", https.clone(), Https::run);
        self.check(https.clone());
        self.check(SwitchCertificates {
            host: host.clone(),
            https: https.clone(),
            health: notices.health.clone(),
            stewards: stewards.clone(),
            log: self.pbx.store.log.clone(),
            due: Mutex::default(),
        });
        https
    }

    #[cfg(unix)]
    fn managed_switch(
        &mut self,
        Managed { local, find_api }: &Managed,
        remote: &RemoteSwitches,
        https: &Https,
    ) {
        let Self { pbx, tasks, .. } = *self;
        let Pbx { store: Store { documents, retention, .. }, calls, catalog, .. } = pbx;
        let parts = (local.clone(), catalog.clone(), retention.clone());
        tasks.start("terms", parts, |(local, catalog, rules)| local.announce_terms(catalog, rules));
        tasks.start_with_cluster("keeper's pass", local.clone(), LocalSwitch::brief_keeper);
        let parts = (local.name.clone(), documents.clone(), catalog.clone(), calls.clone());
        tasks.start("emergency settings", parts, |(switch, documents, catalog, calls)| {
            managed::emergency::inherit(switch, documents, catalog, calls)
        });
        let parts = (remote.clone(), tasks.host.clone(), local.clone());
        tasks.start_with_cluster("switch status", parts, |(remote, host, local), cluster| {
            remote.serve(host, cluster, local)
        });
        let shared = (documents.clone(), catalog.clone(), tasks.cluster.clone());
        let parts = (local.clone(), shared, https.clone(), tasks.host.clone(), *find_api);
        tasks.start("managed switch", parts, |(local, shared, https, host, find_api)| {
            local.run(shared, https, move || find_api(&host))
        });
        self.check(local.clone());
    }

    fn deliveries(&mut self, api: ApiAddress, https: &Https) -> Outbox {
        let Self { pbx, tasks, .. } = *self;
        let outbox = Outbox {
            host: tasks.host.clone(),
            documents: pbx.store.documents.clone(),
            cluster: tasks.cluster.clone(),
            log: pbx.store.log.clone(),
            outages: pbx.outages.clone(),
        };
        let applications =
            || Applications::new(WebClient::new(outbox.clone()), api.clone(), https.clone());
        pbx.router.ask_through(Box::new(applications()));
        let couriers = Couriers {
            applications: Arc::new(applications()),
            web: Arc::new(WebClient::new(outbox.clone())),
            mail: Arc::new(Mailer::new(outbox.clone(), pbx.sounds.clone())),
        };
        tasks.start("deliveries", (outbox.clone(), couriers), |(outbox, couriers)| {
            Deliveries::run_unless_relieved(outbox, couriers)
        });
        self.check(pbx.router.outages().clone());
        outbox
    }

    fn speech(&self, outbox: &Outbox, command: Option<SpeechCommand>) -> Synthesizer {
        let for_calls = Synthesizer::new(outbox.clone(), self.pbx.sounds.clone(), command);
        let synthesizer = for_calls.for_background();
        self.pbx.speech.render_by(Box::new(for_calls));
        self.tasks.start("speech", synthesizer.clone(), Synthesizer::keep_storing);
        let preparations: Vec<Arc<dyn Preparation>> =
            vec![Arc::new(Transcriber::new(&synthesizer))];
        let parts = (outbox.clone(), preparations);
        self.tasks.start("outbox", parts, |(outbox, first)| outbox.run(first));
        synthesizer
    }

    fn streams(&mut self, port: Port, outbox: &Outbox) {
        let Tasks { host, cluster, leaving, .. } = self.tasks;
        let work = Endpoint::new(port, outbox.clone(), self.metrics).run(leaving.clone());
        host.store_thread.carry_sound(Box::pin(cluster.watchdog().vital("streams", work)));
    }

    fn credit(&mut self, stewards: &Stewards) -> Credit {
        let Store { log, retention, .. } = &self.pbx.store;
        let days = retention.rules().record_days;
        let credit = Credit::new(log.clone(), days, stewards.clone(), self.tasks.host.bugs());
        self.tasks.start("credit", credit.clone(), Credit::run);
        self.check(credit.clone());
        credit
    }

    fn backups(&mut self, machines: Machines, credit: &Credit) -> (Engine, Scheduler) {
        let Self { pbx, tasks, .. } = *self;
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
            self.metrics.register_collector(Box::new(scheduler.metrics.clone()));
            tasks.start("backups", scheduler.clone(), Scheduler::run);
        }
        self.check(scheduler.clone());
        (engine, scheduler)
    }

    fn sms(&mut self, inbox: Inbox, outbox: &Outbox, stewards: &Stewards, credit: &Credit) -> Sms {
        let Pbx { accounts, announcer, rates, router, .. } = self.pbx;
        let sms = Sms::new(
            (outbox.clone(), stewards.clone()),
            (accounts.clone(), router.chains.clone(), rates.clone(), credit.clone()),
            announcer.clone(),
            inbox.clone(),
        );
        self.tasks.start("text messages", sms.clone(), Sms::run);
        self.check(inbox);
        sms
    }

    fn switch_copies(&self, stewards: &Stewards) {
        let auditor = Auditor {
            stewards: stewards.clone(),
            log: self.pbx.store.log.clone(),
            sounds: self.pbx.sounds.clone(),
            retention: self.pbx.store.retention.clone(),
        };
        self.tasks.start("copies on switches", auditor, Auditor::run);
    }

    fn probes(&mut self, stewards: &Stewards) -> Probes {
        let Pbx { store: Store { log, .. }, router, routes, .. } = self.pbx;
        let probes = Probes::new(log.clone(), stewards.clone(), router.clone(), routes.clone());
        self.tasks.start("probes", probes.clone(), Probes::run);
        self.metrics.register_collector(Box::new(probes.latest.clone()));
        self.check(probes.clone());
        probes
    }

    fn faxes(&self, outbox: &Outbox, stewards: &Stewards) -> Faxes {
        let Pbx { sounds, router, .. } = self.pbx;
        let faxes = Faxes::new(outbox.clone(), stewards.clone(), sounds.clone(), router.clone());
        self.tasks.start("faxes", faxes.clone(), Faxes::run);
        faxes
    }

    fn fraud(&mut self, stewards: &Stewards) -> Arc<Fraud> {
        let fraud = Arc::new(Fraud {
            documents: self.pbx.store.documents.clone(),
            log: self.pbx.store.log.clone(),
            records: self.pbx.records.clone(),
            router: self.pbx.router.clone(),
            stewards: stewards.clone(),
            alarmed: Mutex::default(),
        });
        self.checks.push(fraud.clone());
        fraud
    }

    fn reachability(&mut self, inbox: reachability::Inbox) -> Reachability {
        let Tasks { host, cluster, .. } = self.tasks;
        let service =
            Reachability::new(host.clone(), cluster.clone(), self.pbx.catalog.clone(), inbox);
        self.tasks.start("port checks", service.clone(), Reachability::serve);
        self.check(service.clone());
        service
    }

    fn failover(
        &self,
        notices: &Notices,
        copies: &Copies,
        credit: &Credit,
        probes: &Probes,
        reachability: &Reachability,
    ) -> Failover {
        let reporter = CopyReporter {
            cluster: self.tasks.cluster.clone(),
            documents: self.pbx.store.documents.clone(),
            catalog: self.pbx.catalog.clone(),
            copies: copies.clone(),
        };
        self.tasks.start("single copies", reporter, CopyReporter::run);
        Failover::new(notices.clone(), credit.clone(), probes.clone(), reachability.clone())
    }
}
