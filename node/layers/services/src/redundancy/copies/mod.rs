//! The copies of everything that is not a document: the log and audio. Counts what has only one,
//! and hands this node's data over before it leaves.

mod health;

use std::fmt;
use std::sync::{Arc, Mutex};

use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_cluster::net::Locked;
use fipple_pbx::media::{AudioCopies, Sounds};
use fipple_protocol::NodeId;
use fipple_rest::operator::{Copies as Redundancy, CopyCounts, Handover};
use fipple_store::journal::{CopyReport, Counts, Holder, Log};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType;

use crate::runtime::health::name_of_node;

/// Cloning is cheap.
#[derive(Clone)]
pub struct Copies {
    cluster: Cluster,
    log: Log,
    sounds: Sounds,
    handover: Arc<Mutex<Option<Handover>>>,
}

/// The right to hand over, which one request has at a time.
pub struct Leaving(Copies);

impl Drop for Leaving {
    fn drop(&mut self) {
        *self.0.handover.locked() = None;
    }
}

impl Leaving {
    /// Copies everything to the members that stay, and returns what none of them took.
    ///
    /// # Errors
    /// If this node's data cannot be read.
    pub async fn hand_over(&self) -> Result<Counts, Error> {
        let Copies { log, sounds, handover, .. } = &self.0;
        let of_log = |done, total| {
            if let Some(it) = &mut *handover.locked() {
                (it.log_bytes_done, it.log_bytes) = (done, total);
            }
        };
        let of_audio = |done, total| {
            if let Some(it) = &mut *handover.locked() {
                (it.audio_files_done, it.audio_files) = (done, total);
            }
        };
        // The audio is saved even if the log cannot be read.
        let left = log.hand_over_all(&of_log).await;
        let audio = sounds.hand_over_all(&of_audio).await?;
        Ok(Counts { audio, ..left? })
    }
}

/// What a member has that no running full member is known to have too.
fn exposed(report: &CopyReport, holders: &[Holder]) -> Counts {
    let is_up = |node: NodeId| holders.iter().any(|it| it.node == node && it.is_up);
    let away = report.partners.iter().filter(|(node, _)| !is_up(**node));
    away.fold(report.single, |sum, (_, counts)| sum.plus(*counts))
}

impl Copies {
    pub(crate) fn new(cluster: Cluster, log: Log, sounds: Sounds) -> Self {
        Self { cluster, log, sounds, handover: Arc::default() }
    }

    /// Repairs audio until it is canceled. Its counts travel with those of the log.
    pub(crate) async fn run(self) {
        let counts = |audio| Counts { audio, ..Counts::default() };
        let report = |found: &AudioCopies| {
            self.log.report_audio(CopyReport {
                single: counts(found.single),
                partners: found.partners.iter().map(|(node, all)| (*node, counts(*all))).collect(),
                is_counting_audio: found.is_counting,
                ..CopyReport::default()
            });
        };
        self.sounds.keep_repairing(&self.cluster, &report).await;
    }

    /// None if a handover is in progress.
    pub fn begin_leaving(&self) -> Option<Leaving> {
        let mut handover = self.handover.locked();
        handover.is_none().then(|| {
            *handover = Some(Handover::default());
            Leaving(self.clone())
        })
    }

    /// What would be lost with a member, by its last report. None if it has made no complete one.
    pub fn only_on(&self, node: NodeId) -> Option<Counts> {
        let report = self.log.copy_report(node).filter(|report| !report.is_counting)?;
        Some(exposed(&report, &self.log.holders()))
    }

    pub fn name_of(&self, node: NodeId) -> String {
        name_of_node(&self.cluster, &self.log, node)
    }

    pub fn redundancy(&self) -> Redundancy {
        let (holders, local) = (self.log.holders(), self.cluster.local());
        let is_full = self.cluster.is_full(local);
        let mut all = Redundancy {
            is_alone: is_full && holders.iter().filter(|holder| holder.is_full).count() == 1,
            handover: *self.handover.locked(),
            lost: self.log.losses().into_values().map(|loss| loss.name).collect(),
            ..Redundancy::default()
        };
        let mut single = Counts::default();
        for holder in holders.iter().filter(|holder| is_full || holder.node == local) {
            match self.log.copy_report(holder.node) {
                _ if holder.is_up && !holder.can_transfer => {
                    all.not_counted.push(self.name_of(holder.node));
                }
                Some(report) if holder.is_up => {
                    single = single.plus(exposed(&report, &holders));
                    all.is_counting |= report.is_counting || report.is_counting_audio;
                }
                Some(report) => single = single.plus(report.single),
                None => all.is_counting |= holder.is_up,
            }
        }
        Redundancy { single: single.into(), total: single.total(), ..all }
    }
}

impl fmt::Debug for Copies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Copies")
    }
}

impl Collector for Copies {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let Redundancy { single, is_alone, .. } = self.redundancy();
        let CopyCounts { cdrs, log_entries, queued, audio } =
            if is_alone { CopyCounts::default() } else { single };
        let help = "Items in the cluster that lack their second copy.";
        let mut family =
            encoder.encode_descriptor("fipple_single_copies", help, None, MetricType::Gauge)?;
        for (kind, count) in
            [("cdrs", cdrs), ("log_entries", log_entries), ("queued", queued), ("audio", audio)]
        {
            family.encode_family(&[("kind", kind)])?.encode_gauge(&count)?;
        }
        Ok(())
    }
}
