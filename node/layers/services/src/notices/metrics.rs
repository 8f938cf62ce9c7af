//! Notices, trunks and phones for `GET /metrics`.
//!
//! Prometheus may reach only some nodes, so each reports all that it can see. A scrape only prints
//! the latest `samples`, and a node that nobody scrapes takes none.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use super::samples::{GAUGES, Sample};
use super::{Notices, ROUND};

/// How long a node keeps sampling after a scrape. Prometheus forgets a series after that time.
const IDLE_AFTER: Duration = Duration::from_secs(300);

/// Each node that samples asks all switches and full members. With this pause for each member, none
/// is asked more than twice a second, even if all are scraped.
const PAUSE_PER_MEMBER: Duration = Duration::from_millis(500);

/// Cloning is cheap: clones share their samples.
#[derive(Clone, Debug, Default)]
pub(super) struct Exporter(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    samples: Mutex<Vec<Sample>>,
    scraped_at: Mutex<Option<Instant>>,
    scraped: Notify,
}

impl Exporter {
    /// Keeps the samples current, until it is canceled.
    pub(super) async fn run(self, notices: Notices) {
        let members = notices.cluster.members();
        let count = || members.borrow().all.len();
        self.keep_sampling(|| notices.samples(), count).await;
    }

    async fn keep_sampling<Samples: Future<Output = Vec<Sample>>>(
        &self,
        take: impl Fn() -> Samples,
        members: impl Fn() -> usize,
    ) {
        loop {
            self.0.samples.locked().clear();
            self.0.scraped.notified().await;
            while self.is_scraped() {
                let samples = take().await;
                *self.0.samples.locked() = samples;
                sleep(ROUND.max(PAUSE_PER_MEMBER * members() as u32)).await;
            }
        }
    }

    fn is_scraped(&self) -> bool {
        self.0.scraped_at.locked().is_some_and(|at| at.elapsed() < IDLE_AFTER)
    }
}

impl Collector for Exporter {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        *self.0.scraped_at.locked() = Some(Instant::now());
        self.0.scraped.notify_one();
        let samples = self.0.samples.locked();
        for (gauge, name, help) in GAUGES {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for sample in samples.iter().filter(|sample| sample.gauge == gauge) {
                ConstGauge::new(sample.value).encode(family.encode_family(&sample.labels)?)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use prometheus_client::encoding::text::encode;
    use prometheus_client::registry::Registry;

    use super::super::samples::Gauge;
    use super::*;

    /// Runs a test, which can scrape and see how often samples were taken.
    async fn with_exporter(members: usize, test: impl AsyncFn(&dyn Fn() -> String, &Cell<usize>)) {
        let (exporter, mut registry) = (Exporter::default(), Registry::default());
        registry.register_collector(Box::new(exporter.clone()));
        let taken = Cell::new(0);
        let take = || {
            taken.set(taken.get() + 1);
            std::future::ready(vec![Gauge::Notice.sample(&[("key", "a \"b\"")], 1)])
        };
        let scrape = || {
            let mut text = String::new();
            encode(&mut text, &registry).unwrap();
            text
        };
        tokio::select! {
            biased;
            () = exporter.keep_sampling(take, || members) => unreachable!(),
            () = test(&scrape, &taken) => {}
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_samples_only_while_it_is_scraped_and_never_shows_old_samples() {
        with_exporter(3, async |scrape, taken| {
            let line = r#"fipple_notice{key="a \"b\""} 1"#;
            sleep(IDLE_AFTER).await;
            assert_eq!(taken.get(), 0);
            assert!(!scrape().contains(line));
            sleep(ROUND / 2).await;
            assert!(scrape().contains(line));
            sleep(IDLE_AFTER + ROUND).await;
            let before = taken.get();
            sleep(IDLE_AFTER).await;
            assert_eq!(taken.get(), before);
            assert!(!scrape().contains(line));
        })
        .await;
    }

    #[tokio::test(start_paused = true)]
    async fn more_scrapes_cause_no_more_work_and_a_large_cluster_samples_less_often() {
        for (members, expected) in [(3, 7), (100, 2)] {
            with_exporter(members, async |scrape, taken| {
                for _ in 0..99 {
                    scrape();
                    sleep(Duration::from_secs(1)).await;
                }
                assert_eq!(taken.get(), expected);
            })
            .await;
        }
    }
}
