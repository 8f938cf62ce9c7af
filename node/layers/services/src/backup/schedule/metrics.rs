//! The state of backups, for `GET /metrics`.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use tokio::time::sleep;

use super::Scheduler;

/// A common scrape interval.
const REFRESH: Duration = Duration::from_secs(15);

const GAUGES: [(&str, &str); 2] = [
    ("fipple_backup_problem", "1 while the backup is missing, overdue, incomplete or failing"),
    ("fipple_backup_last_timestamp_seconds", "When the last backup finished; 0 without one"),
];

/// The values of [`GAUGES`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Metrics(Arc<Mutex<Vec<i64>>>);

impl Collector for Metrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        for ((name, help), value) in GAUGES.into_iter().zip(self.0.locked().clone()) {
            let gauge = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            ConstGauge::new(value).encode(gauge)?;
        }
        Ok(())
    }
}

impl Scheduler {
    /// Keeps the metrics current, until it is canceled.
    pub(super) async fn measure(&self) {
        loop {
            if let Ok(status) = self.status().await {
                let last_s = status.last.as_ref().map_or(0, |last| last.at_ms / 1_000);
                *self.metrics.0.locked() =
                    vec![status.problem.is_some().into(), last_s.cast_signed()];
            }
            sleep(REFRESH).await;
        }
    }
}
