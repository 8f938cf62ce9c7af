//! What is counted about live events.

use fipple_cluster::counters::{Counter, Gauge};
use prometheus_client::registry::Registry;

/// Counters of everything that somebody did not get.
#[derive(Debug, Default)]
pub(crate) struct Metrics {
    /// Programs that listen at this node.
    pub(super) listeners: Gauge,
    /// Events that a program missed because it read too slowly.
    pub(super) missed: Counter,
    /// Programs that were disconnected for that.
    pub(super) disconnected: Counter,
    /// Events for another node whose connection was full.
    pub(super) unsent: Counter,
}

impl Metrics {
    /// Adds them to what `GET /metrics` shows.
    pub(crate) fn register(&self, registry: &mut Registry) {
        registry.register(
            "fipple_live_event_listeners",
            "Programs that listen to live events at this node",
            self.listeners.clone(),
        );
        registry.register(
            "fipple_live_events_missed",
            "Live events that programs missed because they read too slowly",
            self.missed.clone(),
        );
        registry.register(
            "fipple_live_event_disconnects",
            "Programs that were disconnected because they read too slowly",
            self.disconnected.clone(),
        );
        registry.register(
            "fipple_live_events_unsent",
            "Live events that did not fit into the connection to another member",
            self.unsent.clone(),
        );
    }
}
