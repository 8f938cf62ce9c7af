//! Plugs backups into a node. A router only saves and restores documents.

#[cfg(feature = "server")]
use fipple_base::Error;
#[cfg(feature = "server")]
use fipple_base::tasks::Tasks;
#[cfg(feature = "server")]
use fipple_base::topic::Topic;

#[cfg(feature = "server")]
use super::Engine;
#[cfg(feature = "server")]
use super::machines::Machines;
#[cfg(feature = "server")]
use super::schedule::Scheduler;
use crate::runtime::feature::Feature;
#[cfg(feature = "server")]
use crate::runtime::feature::{Inboxes, Startup};
use crate::runtime::http::route::Route;

pub(crate) struct BackupFeature {
    #[cfg(feature = "server")]
    pub(crate) machines: Machines,
}

impl Feature for BackupFeature {
    fn routes(&self) -> Vec<Route> {
        let declared = [
            super::routes::documents::routes(),
            super::routes::restore::routes(),
            #[cfg(feature = "server")]
            super::routes::contents::routes(),
            #[cfg(feature = "server")]
            super::routes::schedule::routes(),
        ];
        declared.into_iter().flatten().collect()
    }

    #[cfg(feature = "server")]
    fn listen(&self, inboxes: &mut Inboxes) {
        inboxes.subscribe(Topic::Backup, &self.machines, Machines::receive);
    }

    #[cfg(feature = "server")]
    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let pbx = node.pbx;
        let Tasks { host, cluster, .. } = node.tasks;
        node.tasks.start_with_cluster("machine files", self.machines.clone(), Machines::serve);
        let engine = Engine {
            cluster: cluster.clone(),
            documents: pbx.store.documents.clone(),
            catalog: pbx.catalog.clone(),
            log: pbx.store.log.clone(),
            sounds: pbx.sounds.clone(),
            credit: node.service()?,
            machines: self.machines,
        };
        let scheduler = Scheduler::new(host.clone(), engine.clone());
        if cluster.is_full(cluster.local()) {
            node.metrics.register_collector(Box::new(scheduler.metrics.clone()));
            node.tasks.start("backups", scheduler.clone(), Scheduler::run);
        }
        node.check(scheduler.clone());
        node.provide(scheduler);
        node.provide(engine);
        Ok(())
    }
}
