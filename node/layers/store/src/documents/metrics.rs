//! Metrics for documents.

use fipple_cluster::counters::{Counter, Gauge};
use prometheus_client::registry::Registry;

/// Replication counters, and the health of the disk.
#[derive(Debug, Default)]
pub struct Metrics {
    /// Changes of other members that were merged.
    pub changes_merged: Counter,
    /// Changes that were refused: unsigned, out of place, malformed.
    pub changes_refused: Counter,
    /// Replication messages that were malformed, or arrived while the disk was too far behind.
    pub messages_dropped: Counter,
    /// How often damaged records or files were taken out of use.
    pub repairs: Counter,
    /// 1 while the disk takes no writes.
    pub writes_refused: Gauge,
    /// Unique values that occur in several documents.
    pub conflicts: Gauge,
}

impl Metrics {
    /// Adds them to what `GET /metrics` shows.
    pub fn register(&self, registry: &mut Registry) {
        let mut add = |name: &str, help: &str, counter: &Counter| {
            registry.register(name, help, counter.clone())
        };
        add(
            "fipple_document_changes_merged",
            "Changes received from other members",
            &self.changes_merged,
        );
        add(
            "fipple_document_changes_refused",
            "Changes rejected because they were unsigned, not permitted or malformed",
            &self.changes_refused,
        );
        add(
            "fipple_document_messages_dropped",
            "Replication messages dropped because they were malformed or came faster than the \
             disk could write",
            &self.messages_dropped,
        );
        add(
            "fipple_document_repairs",
            "Number of times damaged documents were found and taken out of use",
            &self.repairs,
        );
        let mut show =
            |name: &str, help: &str, gauge: &Gauge| registry.register(name, help, gauge.clone());
        show(
            "fipple_document_writes_refused",
            "1 while documents cannot be written to the disk",
            &self.writes_refused,
        );
        show(
            "fipple_document_conflicts",
            "Values that must be unique but are in several documents",
            &self.conflicts,
        );
    }
}
