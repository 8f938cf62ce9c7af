//! Checks the copies of audio, and hands all audio over when the node leaves.
//!
//! All names are compared after a change of membership, and once a day. In between, each minute
//! covers the new files and one page of the others, however many there are.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::repair::{Repairer, ReplicaHolder, Round, Schedule};
use fipple_cluster::Cluster;
use fipple_cluster::net::Locked;
use fipple_cluster::planted::Planted;
use futures_util::future::join;
use tokio::time::{Instant, sleep};

use super::replicas::PAGE_SOUNDS;
use super::spreading::{AudioCopies, Pass};
use super::{SoundId, Sounds};

const SCHEDULE: Schedule = Schedule {
    subject: "audio",
    settling: Duration::from_secs(2),
    interval: Duration::from_secs(24 * 3_600),
    sample_interval: Some(Duration::from_secs(58)),
    retry_pause: Duration::from_secs(10),
    retry_pause_max: Duration::from_secs(10 * 60),
    error_pause: Duration::from_secs(10),
};

/// New files that are remembered for the next sample: 200 KB. More prompt a whole pass.
const FRESH_MAX: usize = 1_000;

/// How much is verified against its hashes with each sample: 45 GB a day.
const SCRUBBED_BYTES: u64 = 32 * 1024 * 1024;
const SCRUB_INTERVAL: Duration = Duration::from_secs(7 * 24 * 3_600);

/// How often a handover is tried while members fail to answer, and the pause in between.
const HANDOVER_ATTEMPTS: usize = 3;
const HANDOVER_PAUSE: Duration = Duration::from_secs(2);

/// What the task shares with the rest of the node.
#[derive(Default)]
pub(super) struct Repair {
    /// Files that have arrived since the last check, and when.
    pub(super) fresh: BTreeMap<SoundId, u64>,
    pub(super) is_closed: bool,
    /// Whether the last move to the S3 store has failed.
    pub(super) is_store_failing: bool,
}

impl Repair {
    pub(super) fn arrived(&mut self, sound: SoundId, at_ms: u64) {
        if self.fresh.len() < FRESH_MAX {
            self.fresh.insert(sound, at_ms);
        }
    }
}

/// After which keys the next sample continues.
#[derive(Default)]
struct Cursors {
    sampled: String,
    scrubbed: String,
    scrub_ended: Option<Instant>,
}

/// The rounds of audio, for the scheduler.
struct Upkeep<'a> {
    sounds: &'a Sounds,
    report: &'a (dyn Fn(&AudioCopies) + Sync),
    /// What was last reported.
    known: AudioCopies,
    cursors: Cursors,
}

#[async_trait]
impl Repairer for Upkeep<'_> {
    async fn repair(&mut self, round: Round) -> Result<bool, Error> {
        let pass = self.sounds.next_pass();
        if round == Round::Full {
            return self.check_all(pass).await;
        }
        let before = self.known.clone();
        let result = self.sounds.sample(pass, &mut self.cursors, &mut self.known).await;
        if self.known != before {
            (self.report)(&self.known);
        }
        result
    }
}

impl Upkeep<'_> {
    async fn check_all(&mut self, mut pass: Pass) -> Result<bool, Error> {
        let is_alone = pass.members.len() == 1;
        self.sounds.inner.repair.locked().fresh.clear();
        self.known.is_counting = true;
        (self.report)(&self.known);
        self.sounds.spread_all(&mut pass, &|_| ()).await?;
        self.known = pass.found;
        (self.report)(&self.known);
        Ok(!pass.has_failed && (self.known.single == 0 || is_alone))
    }
}

impl Sounds {
    fn full_members(&self) -> Vec<ReplicaHolder> {
        let Some(cluster) = self.inner.cluster.get() else { return Vec::new() };
        self.inner.repair_scheduler.holders(cluster)
    }

    /// A pass among the members that are up, or have not been down for long.
    fn next_pass(&self) -> Pass {
        let mut members = self.full_members();
        let may_trim = members.iter().all(|member| member.is_up && !member.is_draining);
        members.retain(|member| !member.is_overdue);
        if self.inner.host.bugs().has(Planted::NeverRepairs) {
            members.iter_mut().for_each(|member| member.takes_copies = false);
        }
        Pass { members, may_trim, ..Pass::default() }
    }

    /// Repairs copies and reports where they are, until it is canceled.
    pub async fn keep_repairing(&self, cluster: &Cluster, report: &(dyn Fn(&AudioCopies) + Sync)) {
        let scheduler = &self.inner.repair_scheduler;
        let mut upkeep = Upkeep {
            sounds: self,
            report,
            known: AudioCopies::default(),
            cursors: Cursors::default(),
        };
        join(scheduler.watch(cluster, &|| ()), scheduler.run(&SCHEDULE, &mut upkeep)).await;
    }

    /// The next page of this node's files. An empty one moves the cursor back to the start.
    pub(super) async fn next_page(&self, after: &mut String) -> Result<Vec<(SoundId, u64)>, Error> {
        let start = after.clone();
        let page = self.on_disk(move |disk| disk.page(&start, PAGE_SOUNDS)).await?;
        *after = page.last().map(|(last, _)| last.key()).unwrap_or_default();
        Ok(page)
    }

    async fn spread_all(
        &self,
        pass: &mut Pass,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<(), Error> {
        let (members, mut after, mut done) = (self.full_members(), String::new(), 0);
        loop {
            let page = self.next_page(&mut after).await?;
            if page.is_empty() {
                return Ok(());
            }
            pass.may_trim &= self.full_members() == members;
            let count = page.len() as u64;
            self.spread(pass, page, &|files| progress(done + files)).await?;
            done += count;
            progress(done);
        }
    }

    /// Returns whether all was in order. One missing copy suggests that there are more.
    async fn sample(
        &self,
        mut pass: Pass,
        cursors: &mut Cursors,
        known: &mut AudioCopies,
    ) -> Result<bool, Error> {
        let fresh = Vec::from_iter(std::mem::take(&mut self.inner.repair.locked().fresh));
        pass.found = known.clone();
        for page in fresh.chunks(PAGE_SOUNDS) {
            self.spread(&mut pass, page.to_vec(), &|_| ()).await?;
        }
        *known = std::mem::take(&mut pass.found);
        pass.has_copied = false;
        let page = self.next_page(&mut cursors.sampled).await?;
        if page.len() < PAGE_SOUNDS {
            cursors.sampled.clear();
        }
        if !page.is_empty() {
            self.spread(&mut pass, page, &|_| ()).await?;
        }
        self.scrub(cursors).await?;
        let has_single = known.single + pass.found.single > 0 && pass.members.len() > 1;
        Ok(!has_single && !pass.has_copied && !pass.has_failed && fresh.len() < FRESH_MAX)
    }

    /// Reads the next few files. The store sets damaged ones aside, and fetches them again.
    async fn scrub(&self, cursors: &mut Cursors) -> Result<(), Error> {
        if cursors.scrub_ended.is_some_and(|at| at.elapsed() < SCRUB_INTERVAL) {
            return Ok(());
        }
        let page = self.next_page(&mut cursors.scrubbed).await?;
        cursors.scrub_ended = page.is_empty().then(Instant::now);
        let mut bytes = 0;
        for (sound, _) in page {
            cursors.scrubbed = sound.key();
            bytes += self.on_disk(move |disk| disk.piece(&sound, 0)).await?.map_or(0, |it| it.1);
            if bytes >= SCRUBBED_BYTES {
                break;
            }
        }
        Ok(())
    }

    async fn count_files(&self) -> Result<u64, Error> {
        let (mut after, mut count) = (String::new(), 0);
        loop {
            match self.next_page(&mut after).await?.len() {
                0 => return Ok(count),
                more => count += more as u64,
            }
        }
    }

    /// Copies all audio to the members that stay, and returns how many files none of them took.
    /// The function is told how many of how many files are done.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or the S3 store fails.
    pub async fn hand_over_all(&self, progress: &(dyn Fn(u64, u64) + Sync)) -> Result<u64, Error> {
        #[cfg(feature = "server")]
        self.move_to_store().await?;
        let total = self.count_files().await?;
        let mut left = total;
        for _ in 0..HANDOVER_ATTEMPTS {
            let mut members = self.full_members();
            members.retain(|it| it.is_up && !it.is_draining && !self.is_local(it.node));
            let mut pass = Pass { members, ..Pass::default() };
            progress(0, total);
            self.spread_all(&mut pass, &|done| progress(done, total.max(done))).await?;
            left = pass.found.single;
            if !pass.has_failed {
                break;
            }
            sleep(HANDOVER_PAUSE).await;
        }
        Ok(left)
    }

    /// While closed, for the end of a handover, this node refuses new audio.
    pub fn set_closed(&self, is_closed: bool) {
        self.inner.repair.locked().is_closed = is_closed;
    }
}
