//! Starts the tasks that calls do not wait for.

use tokio::sync::watch;

use crate::cluster::Watchdog;
use crate::net::Host;

pub(super) struct Chores<'a> {
    pub(super) host: &'a Host,
    pub(super) leaving: &'a watch::Receiver<bool>,
    pub(super) watchdog: Watchdog,
    /// Whether the node only stores a backup, and starts none of them.
    pub(super) is_restoring: bool,
}

impl Chores<'_> {
    /// Runs a task until the node leaves. After a panic it starts again with the same parts.
    pub(super) fn start<Parts, Work>(
        &self,
        name: &'static str,
        parts: Parts,
        run: fn(Parts) -> Work,
    ) where
        Parts: Clone + Send + 'static,
        Work: Future<Output = ()> + Send + 'static,
    {
        if self.is_restoring {
            return;
        }
        let work = self.watchdog.clone().restarting(name, move || run(parts.clone()));
        let mut leaving = self.leaving.clone();
        self.host.store_thread.serve(Box::pin(async move {
            tokio::select! {
                _ = leaving.wait_for(|leaving| *leaving) => {}
                () = work => {}
            }
        }));
    }
}
