//! Starts the main task, and every layer's background tasks: those that calls do not wait for.

use fipple_cluster::net::Host;
use fipple_cluster::{Cluster, boxed};
use futures_util::future::{BoxFuture, LocalBoxFuture};
use tokio::sync::watch;

use crate::Error;

/// Runs the process's main task. tokio's scheduler is compiled by the crate that calls `block_on`,
/// and `fipple` is not optimized.
pub fn run_main(main: LocalBoxFuture<'_, Result<(), Error>>) -> Result<(), Error> {
    // One thread: a node's work is many small tasks, and handing them between threads costs more
    // than it gains.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(Error::io("start the runtime"))?.block_on(main)
}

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
