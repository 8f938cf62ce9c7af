//! Restores the second copy of each entry after a member has died, left or lost a file.
//!
//! Each node answers for its own files. It checks every line once (`placement`), and remembers for
//! each day which members have the copies (`audit`). A day is checked again only if one of them is
//! gone, or its file has a new generation. Copies are never moved: the files only grow, and expire.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::peer_requests::PeerResult;
use fipple_base::repair::{Absences, Repairer, Round, Schedule};
use fipple_cluster::REPAIR_DELAY;
use fipple_cluster::net::Locked;
use fipple_cluster::planted::Planted;
use fipple_protocol::NodeId;
use futures_util::future::join_all;
use tokio::time::{Instant, sleep};

use super::Log;
use super::audit::{Checksum, Coverage, Partner, Scrubbed};
use super::census::{CopyReport, Counts, Survey, digest_of};
use super::nodes::{Answer, Holder, Question};
use super::placement::Peers;
use super::series::Series;
use super::transfer::DayFile;

/// A round that finds nothing new costs one small question for each member, so all are full.
const SCHEDULE: Schedule = Schedule {
    subject: "the log",
    settling: Duration::from_secs(1),
    interval: Duration::from_secs(60),
    sample_interval: None,
    retry_pause: RETRY_PAUSE,
    retry_pause_max: RETRY_PAUSE,
    error_pause: Duration::from_secs(60),
};

/// The pause after a round that a member has held up.
const RETRY_PAUSE: Duration = Duration::from_secs(3);

/// How long a member that is up but does not answer holds up rounds. It is usually just busy, and
/// without its answers everything that it has would be copied a third time.
const PATIENCE: Duration = Duration::from_secs(20);

/// How often entries that no member took are offered to the same members again.
const REOFFER_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// Parts that are verified against their checksums in each round: 64 MB, or 90 GB a day.
const SCRUBBED_PARTS: usize = 256;

/// A small journal is verified more often, at this pace. More would keep an idle router busy.
const SCRUBBED_BYTES_PER_S: u64 = 64 * 1024;
const SCRUB_INTERVAL_MAX: Duration = Duration::from_secs(24 * 3_600);

/// The time between two passes over these files. Opening one costs about as much as a second's
/// bytes.
fn scrub_interval(files: &[DayFile]) -> Duration {
    let seconds = files.iter().map(|file| 1 + file.bytes / SCRUBBED_BYTES_PER_S).sum();
    Duration::from_secs(seconds).min(SCRUB_INTERVAL_MAX)
}

/// What a node remembers from one round to the next.
#[derive(Default)]
pub(super) struct Repair {
    /// The other members' files.
    files: BTreeMap<NodeId, Vec<DayFile>>,
    /// Since when members have been down, or have failed to answer.
    absent: Absences,
    /// To which members entries without a copy were last offered, and when.
    offered: Option<(Vec<Holder>, Instant)>,
    /// The files that are left to verify, the next one last.
    unscrubbed: Vec<(DayFile, Scrubbed)>,
    next_scrub: Option<Instant>,
}

/// Why a round is run.
#[derive(Clone, Copy)]
pub(super) enum Purpose<'a> {
    Upkeep,
    /// This node leaves. The function is told how many of how many bytes are done.
    Handover(&'a (dyn Fn(u64, u64) + Sync)),
}

impl Repair {
    /// Whether a member can still be taken to have its copies of a file's entries.
    fn trusts(&self, peers: &Peers, file: DayFile, node: NodeId, partner: Partner) -> bool {
        if !peers.present.iter().any(|peer| peer.node == node) {
            return peers.awaited.contains(&node);
        }
        let files = self.files.get(&node).map_or(&[][..], Vec::as_slice);
        let found = files.binary_search_by_key(&(file.series, file.day), |it| (it.series, it.day));
        found.map_or(0, |index| files[index].generation) == partner.generation
    }

    /// Starts a file's coverage over, unless it still holds.
    fn revise(&self, peers: &Peers, file: DayFile, coverage: &mut Coverage, offers_again: bool) {
        let lost = coverage.partners.iter().filter(|it| !self.trusts(peers, file, *it.0, *it.1));
        let lost: u64 = lost.map(|(_, partner)| partner.entries).sum();
        let can_improve = coverage.single > 0 && !peers.present.is_empty()
            || coverage.is_in_one_zone && peers.has_other_zone();
        if lost > 0 || coverage.wanted < peers.wanted || offers_again && can_improve {
            let expected = coverage.single + coverage.expected + lost;
            *coverage = Coverage { expected, ..Coverage::default() };
        }
    }
}

/// The log's rounds, for the scheduler.
struct Upkeep(Log);

#[async_trait]
impl Repairer for Upkeep {
    async fn repair(&mut self, _round: Round) -> Result<bool, Error> {
        Ok(self.0.repair(Purpose::Upkeep).await?.is_some())
    }
}

impl Log {
    pub(super) fn repair_soon(&self) {
        self.inner.repair_scheduler.prompt();
    }

    /// Repairs until the task is aborted.
    pub(super) async fn keep_repairing(self) {
        self.load_census().await;
        self.inner.repair_scheduler.run(&SCHEDULE, &mut Upkeep(self.clone())).await;
    }

    /// Copies everything to the members that stay, and returns what none of them took. If it is
    /// canceled, the next call continues from there.
    ///
    /// # Errors
    /// If this node's disk cannot be read.
    pub async fn hand_over_all(
        &self,
        progress: &(dyn Fn(u64, u64) + Sync),
    ) -> Result<Counts, Error> {
        loop {
            self.share_positions().await;
            if let Some(single) = self.repair(Purpose::Handover(progress)).await? {
                return Ok(single);
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// While closed, for the end of a handover, the log refuses new copies and sends nothing.
    pub fn set_closed(&self, is_closed: bool) {
        self.inner.is_closed.store(is_closed, Ordering::Relaxed);
    }

    pub(super) fn is_closed(&self) -> bool {
        self.inner.is_closed.load(Ordering::Relaxed)
    }

    /// Runs one round, and returns what is left without a second copy. None if it was held up.
    pub(super) async fn repair(&self, purpose: Purpose<'_>) -> Result<Option<Counts>, Error> {
        let repair = &mut *self.inner.repair.lock().await;
        self.scrub(repair).await?;
        for series in Series::ALL {
            // A full disk cannot note its progress. The check below needs no writes.
            if let Err(error) = self.copy_rest(series).await {
                tracing::debug!(%error, "cannot copy the latest entries of the log");
            }
        }
        let files = self.own_inventory().await?;
        let told = self.copy_report(self.inner.node);
        let answered = self.survey(repair, &files).await;
        let Some(mut peers) = self.peers(repair, &answered, purpose) else { return Ok(None) };
        let checked = self.check_files(repair, &mut peers, &files, purpose).await;
        repair.absent.retain(&|node| !answered.contains(&node) || peers.failed.contains(&node));
        for node in &peers.failed {
            repair.absent.note(*node);
        }
        if self.copy_report(self.inner.node) != told {
            self.survey(repair, &files).await;
        }
        for series in Series::ALL {
            let save = |days: &mut super::Days| {
                days.audits.save();
                Ok(())
            };
            self.on_disk(series, save).await?;
        }
        self.save_census().await;
        checked
    }

    pub fn other_full_members(&self) -> Vec<Holder> {
        self.holders().into_iter().filter(|it| it.is_full && it.node != self.inner.node).collect()
    }

    /// Exchanges reports and inventories with the full members. Returns those that answered.
    #[boxed]
    async fn survey(&self, repair: &mut Repair, files: &[DayFile]) -> BTreeSet<NodeId> {
        let up = self.other_full_members().into_iter().filter(|holder| holder.is_up);
        let (able, older): (Vec<_>, Vec<_>) = up.partition(|holder| holder.can_transfer);
        repair.files.retain(|node, _| able.iter().any(|holder| holder.node == *node));
        let mut asked = Vec::new();
        for holder in &able {
            let survey = Survey {
                report: self.copy_report(self.inner.node),
                digest: digest_of(files),
                known: repair.files.get(&holder.node).map_or(0, |files| digest_of(files)),
            };
            asked.push(self.ask(holder.node, Question::Survey(survey)));
        }
        let answers = join_all(asked).await;
        let mut answered: BTreeSet<_> = older.iter().map(|holder| holder.node).collect();
        for (holder, answer) in able.iter().zip(answers) {
            if let PeerResult::Found(Answer::Surveyed(report, files)) = answer {
                self.note_report(holder.node, report);
                repair.files.extend(files.map(|files| (holder.node, files)));
                answered.insert(holder.node);
            }
        }
        answered
    }

    /// The members that a round works with. None if it should wait for one.
    fn peers(
        &self,
        repair: &mut Repair,
        answered: &BTreeSet<NodeId>,
        purpose: Purpose<'_>,
    ) -> Option<Peers> {
        let is_handover = matches!(purpose, Purpose::Handover(_));
        let mut all = self.other_full_members();
        repair.absent.retain(&|node| all.iter().any(|holder| holder.node == node));
        // Two members that leave together must not rely on each other.
        all.retain(|holder| !(is_handover && holder.is_draining));
        let (mut present, absent): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|holder| answered.contains(&holder.node));
        for holder in &absent {
            repair.absent.note(holder.node);
        }
        if absent.iter().any(|it| it.is_up && !repair.absent.has_lasted(it.node, PATIENCE)) {
            return None;
        }
        present.sort_by_key(|it| {
            (!it.can_transfer, it.is_draining, it.is_near, it.node < self.inner.node, it.node)
        });
        let awaited = absent.iter().map(|holder| holder.node);
        let awaited =
            awaited.filter(|it| !is_handover && !repair.absent.has_lasted(*it, REPAIR_DELAY));
        let unreliable =
            answered.iter().copied().filter(|it| repair.absent.has_lasted(*it, PATIENCE));
        let is_full = self.others()?.is_full(self.inner.node);
        let bugs = self.inner.host.bugs();
        let is_planted = bugs.has(Planted::NeverRepairs) || bugs.has(Planted::ForgetsUncopied);
        Some(Peers {
            wanted: if is_handover && is_full { present.len().clamp(1, 2) } else { 1 },
            is_edge: !is_full,
            awaited: awaited.collect(),
            unreliable: unreliable.collect(),
            failed: BTreeSet::new(),
            refusing: if is_planted && !is_handover { answered.clone() } else { BTreeSet::new() },
            present,
        })
    }

    async fn check_files(
        &self,
        repair: &mut Repair,
        peers: &mut Peers,
        files: &[DayFile],
        purpose: Purpose<'_>,
    ) -> Result<Option<Counts>, Error> {
        let offers_again = matches!(purpose, Purpose::Handover(_))
            || repair.offered.as_ref().is_none_or(|(members, at)| {
                *members != peers.present || at.elapsed() >= REOFFER_INTERVAL
            });
        let mut work = Vec::new();
        // The queue first, and the latest days: they are the least likely to be in a backup.
        for &file in files.iter().rev() {
            let read = move |days: &mut super::Days| Ok(days.audits.of(file.day)?.coverage.clone());
            let mut coverage = self.on_disk(file.series, read).await?;
            repair.revise(peers, file, &mut coverage, offers_again);
            work.push((file, coverage));
        }
        let untaken = self.untaken().await;
        let total = files.iter().map(|file| file.bytes).sum();
        let mut unreadable = None;
        for index in 0..work.len() {
            while work[index].1.bytes < work[index].0.bytes || !work[index].1.is_complete {
                self.publish(&work, untaken);
                if let Purpose::Handover(progress) = purpose {
                    progress(work.iter().map(|(file, it)| it.bytes.min(file.bytes)).sum(), total);
                }
                let (file, coverage) = &mut work[index];
                match self.check_part(peers, *file, coverage).await {
                    Ok(true) => {}
                    Ok(false) => return Ok(None),
                    // One bad file must not keep the others from being copied.
                    Err(error) => {
                        unreadable = Some(error);
                        break;
                    }
                }
            }
        }
        if !peers.refusing.is_empty() || !peers.failed.is_empty() {
            repair.offered = None;
        } else if offers_again {
            repair.offered = Some((peers.present.clone(), Instant::now()));
        }
        if let Purpose::Handover(progress) = purpose {
            progress(total, total);
        }
        let single = self.publish(&work, untaken);
        unreadable.map_or(Ok(Some(single)), Err)
    }

    /// Updates this node's report, and returns what has no second copy.
    fn publish(&self, work: &[(DayFile, Coverage)], untaken: u64) -> Counts {
        let first_day = work.iter().map(|(file, _)| file.day).min();
        let mut report = CopyReport { first_day, ..CopyReport::default() };
        report.single.queued = untaken;
        for (file, coverage) in work {
            report.is_counting |= !coverage.is_complete;
            *report.single.of(file.series) += coverage.single + coverage.expected;
            for (node, partner) in &coverage.partners {
                *report.partners.entry(*node).or_default().of(file.series) += partner.entries;
            }
        }
        self.inner.census.locked().own.insert(report).single
    }

    /// Verifies the next few parts of this node's files.
    async fn scrub(&self, repair: &mut Repair) -> Result<(), Error> {
        let is_due = repair.next_scrub.is_none_or(|at| Instant::now() >= at);
        if is_due && repair.unscrubbed.is_empty() {
            let files = self.own_inventory().await?;
            repair.next_scrub = Some(Instant::now() + scrub_interval(&files));
            let start = |file| (file, Scrubbed::Lines(Checksum::default()));
            repair.unscrubbed = files.into_iter().map(start).collect();
        }
        for _ in 0..SCRUBBED_PARTS {
            let Some((file, done)) = repair.unscrubbed.pop() else { break };
            let done = self.on_disk(file.series, move |days| days.scrub(file, done)).await?;
            repair.unscrubbed.extend(done.map(|done| (file, done)));
        }
        Ok(())
    }
}
