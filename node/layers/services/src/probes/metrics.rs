//! The latest result of each path, for `GET /metrics`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};

use fipple_cluster::net::Locked;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::sums::{Sums, uptime};
use super::{Path, ProbeResult};

/// What the node that makes the calls knows of a path.
#[derive(Clone, Debug)]
pub(super) struct Known {
    pub(super) path: Path,
    pub(super) last: ProbeResult,
    /// By their starts.
    pub(super) days: BTreeMap<u64, Sums>,
}

/// By the keys of the paths. Cloning is cheap: clones are the same results.
#[derive(Clone, Debug, Default)]
pub(crate) struct Latest(Arc<Mutex<BTreeMap<String, Known>>>);

impl Latest {
    pub(super) fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Known>> {
        self.0.locked()
    }
}

/// A name, its help, and its value for a path.
type Metric = (&'static str, &'static str, fn(&Known) -> Option<f64>);

const METRICS: [Metric; 4] = [
    ("fipple_probe_up", "1 while the path is up, 0 while it is down", |known| {
        let state = known.last.state();
        (state != "unknown").then(|| f64::from(state == "up"))
    }),
    ("fipple_probe_delay_seconds", "Round trip of the sound in the latest call", |known| {
        known.last.measured.delay_ms.map(|ms| f64::from(ms) / 1e3)
    }),
    ("fipple_probe_lost_ratio", "Share of the sound that the latest call has lost", |known| {
        known.last.measured.lost_percent.map(|percent| f64::from(percent) / 1e2)
    }),
    ("fipple_probe_uptime_ratio", "Share of good calls in 90 days", |known| {
        uptime(known.days.values().copied()).map(|percent| percent / 1e2)
    }),
];

impl Collector for Latest {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let all = self.lock();
        for (name, help, value_of) in METRICS {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for (Known { path, .. }, value) in
                all.values().filter_map(|it| Some((it, value_of(it)?)))
            {
                let (account, probe) = (path.of.account.clone(), path.of.id.clone());
                let labels = [("account", account), ("probe", probe), ("path", path.name())];
                ConstGauge::new(value).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
