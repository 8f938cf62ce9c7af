//! Finds out whether this node can store, and tells the members. They decide who takes over its
//! duties: see [`fipple_cluster::prefer_storing`].

mod verdict;
mod watched;

use std::sync::Arc;
use std::time::Duration;

use fipple_cluster::net::Host;
use fipple_cluster::planted::Planted;
use fipple_cluster::{Cluster, Storage};
use tokio::time::sleep;

use self::verdict::Verdict;
use self::watched::{Watched, Writes};
use crate::documents::{Documents, PROBED_BYTES};

const ROUND: Duration = Duration::from_secs(1);

/// How often a failed disk is tried. A healthy one never is, because flash wears out.
const PROBE_ROUNDS: u32 = 5;

const PROBE_FILE: &str = "probe";

/// Clones watch the same disk.
#[derive(Clone)]
pub struct StorageWatch {
    host: Host,
    writes: Writes,
}

impl StorageWatch {
    /// Sees every write through this host from now on.
    pub fn install(host: &mut Host) -> Self {
        let writes = Writes::default();
        host.disk = Arc::new(Watched { inner: host.disk.clone(), writes: writes.clone() });
        Self { host: host.clone(), writes }
    }

    /// Runs until it is canceled.
    pub(crate) async fn run(self, cluster: Cluster, documents: Documents) {
        let mut verdict = Verdict::default();
        for round in (0..PROBE_ROUNDS).cycle() {
            let (before, mut writes) = (verdict.storage(), self.writes.take());
            // After an error the document store attempts no writes until it has recovered.
            if documents.refuses_writes() {
                let known = cluster.storage_fault(cluster.local());
                writes.fault.get_or_insert(known.unwrap_or(Storage::Failing));
            }
            verdict.after_a_second(writes, self.host.disk.room());
            let storage = verdict.storage();
            match storage {
                _ if storage == before => {}
                Storage::Healthy => tracing::info!("this node can store again"),
                _ => tracing::error!(
                    "this node's disk is {}: healthy nodes take over its work where they can",
                    storage.word()
                ),
            }
            if !self.host.bugs().has(Planted::HidesFullDisk) {
                cluster.publish_storage(storage);
            }
            if storage != Storage::Healthy && round == 0 && writes.pending == 0 {
                self.probe();
            }
            sleep(ROUND).await;
        }
    }

    /// The next round sees the outcome, like that of any other write.
    fn probe(&self) {
        let disk = self.host.disk.clone();
        let _busy = self.host.store_thread.run(Box::new(move || {
            let _watched = disk.replace(PROBE_FILE, &vec![0; PROBED_BYTES]);
            let _watched = disk.replace(PROBE_FILE, &[]);
        }));
    }
}
