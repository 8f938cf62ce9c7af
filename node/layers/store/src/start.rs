//! Opens the stores, and starts their tasks.

use std::collections::BTreeSet;
use std::sync::Arc;

use fipple_base::Error;
use fipple_base::tasks::Tasks;
use fipple_cluster::Identity;
use fipple_cluster::net::Host;
use fipple_protocol::NodeId;
use prometheus_client::registry::Registry;

use super::disk_health::StorageWatch;
use super::documents::{Documents, Kept, database_of};
use super::journal::{CallTerms, Custody, Log};
use super::retention::Retention;

#[derive(Clone)]
pub struct Store {
    pub documents: Documents,
    pub log: Log,
    pub retention: Retention,
}

impl Store {
    pub fn open(
        host: &Host,
        identity: &Identity,
        kept: Kept,
        record_days: u16,
        call_terms: CallTerms,
    ) -> Result<Self, Error> {
        let documents = Documents::open(host, identity)?;
        documents.keep(kept);
        let log = Log::new(host.clone(), identity.id(), call_terms);
        let retention = Retention::new(host, documents.clone(), log.clone(), record_days);
        Ok(Self { documents, log, retention })
    }

    pub fn start(&self, disk: StorageWatch, tasks: &Tasks, metrics: &mut Registry) {
        self.documents.run(tasks.cluster.clone());
        self.log.run(tasks.cluster.clone(), Arc::new(self.documents.clone()));
        self.documents.metrics().register(metrics);
        let parts = (disk, self.documents.clone());
        tasks.start_with_cluster("storage", parts, |(disk, documents), cluster| {
            disk.run(cluster, documents)
        });
    }

    pub fn shutdown(&self) {
        self.log.shutdown();
        self.documents.shutdown();
    }
}

impl Custody for Documents {
    fn replicas(&self, account: &str) -> Option<BTreeSet<NodeId>> {
        Self::replicas(self, &database_of(account))
    }

    fn may_report(&self, member: NodeId, account: &str, switch: &str) -> bool {
        Self::may_report(self, member, account, switch)
    }
}
