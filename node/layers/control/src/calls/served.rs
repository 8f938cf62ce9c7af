//! The switches that this node serves. Each has a supervisor, and they come and go at run time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use futures_util::future::join_all;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::SHUTDOWN_TIMEOUT_MS;
use crate::attached::supervisor::{Intent, Links, Supervisor};
use crate::attached::switch::{Route, Switch};

pub(super) struct Served {
    make: Box<dyn Fn(Route) -> Switch + Send + Sync>,
    links: Arc<Links>,
    started: Instant,
    /// The thread that controls calls.
    control: Handle,
    state: Mutex<State>,
}

struct State {
    intent: Intent,
    entries: BTreeMap<String, Entry>,
}

struct Entry {
    switch: Arc<Switch>,
    /// Closed once the supervisor has ended.
    intent: watch::Sender<Intent>,
    supervisor: JoinSet<()>,
}

impl Served {
    /// Call this on the thread that controls calls.
    pub(super) fn new(
        links: Links,
        started: Instant,
        make: impl Fn(Route) -> Switch + Send + Sync + 'static,
    ) -> Self {
        let state = Mutex::new(State { intent: Intent::Serve, entries: BTreeMap::new() });
        let (make, links) = (Box::new(make), Arc::new(links));
        Self { make, links, started, control: Handle::current(), state }
    }

    pub(super) fn get(&self, name: &str) -> Option<Arc<Switch>> {
        self.state.locked().entries.get(name).map(|entry| entry.switch.clone())
    }

    /// All of them, by name.
    pub(super) fn all(&self) -> Vec<Arc<Switch>> {
        self.state.locked().entries.values().map(|entry| entry.switch.clone()).collect()
    }

    /// Begins to serve a switch, unless there is one of that name.
    pub(super) fn add(&self, route: Route) {
        let mut state = self.state.locked();
        if state.intent == Intent::Stop || state.entries.contains_key(&route.config.name) {
            return;
        }
        let (switch, intent) = (Arc::new((self.make)(route)), watch::Sender::new(state.intent));
        let work =
            Supervisor::new(switch.clone(), self.links.clone(), intent.subscribe(), self.started);
        let mut supervisor = JoinSet::new();
        let work = switch.peers.watchdog().vital("switch", work.run());
        supervisor.spawn_on(fipple_cluster::boxed(work), &self.control);
        state.entries.insert(switch.config.name.clone(), Entry { switch, intent, supervisor });
    }

    /// Sets the plan for all switches, those that come later included.
    pub(super) fn intend(&self, intent: Intent) {
        let mut state = self.state.locked();
        state.intent = intent;
        for entry in state.entries.values().filter(|it| *it.intent.borrow() != Intent::Stop) {
            entry.intent.send_replace(intent);
        }
    }

    /// Releases a switch, and no longer reports it.
    pub(super) async fn remove(&self, name: &str) {
        self.release(name).await;
        self.links.remove(name);
    }

    /// Releases all switches, so that other nodes can attach at once.
    pub(super) async fn shut_down(&self) {
        self.intend(Intent::Stop);
        join_all(self.all().iter().map(|switch| self.release(&switch.config.name))).await;
    }

    async fn release(&self, name: &str) {
        let intent = self.state.locked().entries.get(name).map(|entry| entry.intent.clone());
        let Some(intent) = intent else { return };
        intent.send_replace(Intent::Stop);
        if timeout(Duration::from_millis(SHUTDOWN_TIMEOUT_MS), intent.closed()).await.is_err() {
            tracing::warn!(
                switch = name,
                "could not release the switch in time: other nodes will attach to it with a delay"
            );
        }
        let entry = self.state.locked().entries.remove(name);
        if let Some(mut entry) = entry {
            entry.supervisor.shutdown().await;
        }
    }

    /// Ends all supervisors without a word, as a crash does.
    #[cfg(test)]
    pub(super) fn abort(&self) {
        self.state.locked().entries.values_mut().for_each(|entry| entry.supervisor.abort_all());
    }
}
