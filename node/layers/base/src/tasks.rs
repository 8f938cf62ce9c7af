//! Starts the background tasks of every layer: those that calls do not wait for.

use fipple_cluster::net::Host;
use fipple_cluster::{Cluster, boxed};
use futures_util::future::BoxFuture;
use tokio::sync::watch;

/// What a layer needs to start, once the node has joined its cluster.
pub struct Tasks {
    pub host: Host,
    pub cluster: Cluster,
    /// Becomes true when the node starts to leave.
    pub leaving: watch::Receiver<bool>,
    /// Whether the node only stores a backup, and starts no background task.
    pub is_restoring: bool,
}

type Start = Box<dyn FnMut() -> BoxFuture<'static, ()> + Send>;

impl Tasks {
    /// Runs a task until the node leaves. After a panic it starts again with the same parts.
    pub fn start<Parts, Work>(&self, name: &'static str, parts: Parts, run: fn(Parts) -> Work)
    where
        Parts: Clone + Send + 'static,
        Work: Future<Output = ()> + Send + 'static,
    {
        self.supervise(name, Box::new(move || boxed(run(parts.clone()))));
    }

    /// Like [`Self::start`], for a task that also takes the cluster.
    pub fn start_with_cluster<Parts, Work>(
        &self,
        name: &'static str,
        parts: Parts,
        run: fn(Parts, Cluster) -> Work,
    ) where
        Parts: Clone + Send + 'static,
        Work: Future<Output = ()> + Send + 'static,
    {
        let cluster = self.cluster.clone();
        self.supervise(name, Box::new(move || boxed(run(parts.clone(), cluster.clone()))));
    }

    fn supervise(&self, name: &'static str, start: Start) {
        if self.is_restoring {
            return;
        }
        let work = self.cluster.watchdog().restarting(name, start);
        let mut leaving = self.leaving.clone();
        self.host.store_thread.serve(Box::pin(async move {
            tokio::select! {
                biased;
                _ = leaving.wait_for(|leaving| *leaving) => {}
                () = work => {}
            }
        }));
    }
}
