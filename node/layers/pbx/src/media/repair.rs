//! Decides when the copies of audio are checked, and hands all audio over when the node leaves.
//!
//! All names are compared after a change of membership, and once a day. In between, each minute
//! covers the new files and one page of the others, however many there are.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_cluster::planted::Planted;
use fipple_cluster::{MemberState, REPAIR_DELAY, Role};
use fipple_protocol::NodeId;
use tokio::time::{Instant, sleep};

use super::replicas::PAGE_SOUNDS;
use super::spreading::{AudioCopies, Keeper, Pass};
use super::{SoundId, Sounds};

/// How often the node compares the members with those of its last pass, in memory.
const TICK: Duration = Duration::from_secs(2);

const SAMPLE_INTERVAL: Duration = Duration::from_secs(60);
const PASS_INTERVAL: Duration = Duration::from_secs(24 * 3_600);

/// The pause after a pass that has left something undone. It doubles up to the maximum.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(10 * 60);

/// New files that are remembered for the next sample: 200 KB. More prompt a whole pass.
const FRESH_MAX: usize = 1_000;

/// How much is verified against its hashes with each sample: 45 GB a day.
const SCRUBBED_BYTES: u64 = 32 * 1024 * 1024;
const SCRUB_INTERVAL: Duration = Duration::from_secs(7 * 24 * 3_600);

/// How often a handover is tried while members fail to answer.
const HANDOVER_ATTEMPTS: usize = 3;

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

impl Sounds {
    fn full_members(&self) -> Vec<Keeper> {
        let Some(cluster) = self.inner.cluster.get() else { return Vec::new() };
        let members = cluster.members().borrow().clone();
        let registry = cluster.registry().borrow().clone();
        let full = registry.members().filter(|(_, enrolled)| enrolled.role == Role::Full);
        let keepers = full.map(|(node, _)| {
            let member = members.all.get(&node);
            let state = member.map_or(MemberState::Down, |member| member.state);
            Keeper {
                node,
                zone: member.map(|member| member.zone.clone()).unwrap_or_default(),
                is_up: state != MemberState::Down,
                takes_copies: cluster.can_store(node),
                is_draining: state == MemberState::Leaving,
                started_at_ms: member.map_or(0, |member| member.started_at_ms),
            }
        });
        keepers.collect()
    }

    /// A pass among the members that are up, or have not been down for long.
    fn next_pass(&self, down: &mut BTreeMap<NodeId, Instant>) -> Pass {
        let mut keepers = self.full_members();
        let may_trim = keepers.iter().all(|keeper| keeper.is_up && !keeper.is_draining);
        down.retain(|node, _| keepers.iter().any(|it| it.node == *node && !it.is_up));
        keepers.retain(|it| {
            it.is_up || down.entry(it.node).or_insert_with(Instant::now).elapsed() < REPAIR_DELAY
        });
        if self.inner.host.bugs().has(Planted::NeverRepairs) {
            keepers.iter_mut().for_each(|keeper| keeper.takes_copies = false);
        }
        Pass { keepers, may_trim, ..Pass::default() }
    }

    /// Repairs copies and reports where they are, until it is canceled.
    pub async fn keep_repairing(&self, report: &(dyn Fn(&AudioCopies) + Sync)) {
        let (mut down, mut among, mut cursors) = (BTreeMap::new(), Vec::new(), Cursors::default());
        let (mut pass_due, mut sample_due) = (Instant::now(), Instant::now());
        let (mut known, mut retry_pause) = (AudioCopies::default(), RETRY_PAUSE);
        let mut was_store_failing = false;
        loop {
            sleep(TICK).await;
            let mut pass = self.next_pass(&mut down);
            let is_store_failing = self.inner.repair.locked().is_store_failing;
            if std::mem::replace(&mut was_store_failing, is_store_failing) != is_store_failing
                || pass.keepers != among
                || Instant::now() >= pass_due
            {
                among.clone_from(&pass.keepers);
                self.inner.repair.locked().fresh.clear();
                report(&AudioCopies { is_counting: true, ..known.clone() });
                match self.spread_all(&mut pass, &|_| ()).await {
                    Ok(()) => known = pass.found,
                    Err(error) => {
                        tracing::warn!(%error, "cannot check the copies of audio, retrying");
                        (known.is_counting, pass.has_failed) = (true, true);
                    }
                }
                report(&known);
                let is_done = !pass.has_failed && (known.single == 0 || among.len() == 1);
                pass_due = Instant::now() + if is_done { PASS_INTERVAL } else { retry_pause };
                retry_pause =
                    if is_done { RETRY_PAUSE } else { RETRY_PAUSE_MAX.min(retry_pause * 2) };
            } else if Instant::now() >= sample_due {
                let before = known.clone();
                if !self.sample(pass, &mut cursors, &mut known).await.unwrap_or(false) {
                    pass_due = pass_due.min(Instant::now() + retry_pause);
                }
                if known != before {
                    report(&known);
                }
            } else {
                continue;
            }
            sample_due = Instant::now() + SAMPLE_INTERVAL;
        }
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
            done += page.len() as u64;
            self.spread(pass, page).await?;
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
            self.spread(&mut pass, page.to_vec()).await?;
        }
        (*known, pass.has_copied) = (std::mem::take(&mut pass.found), false);
        let page = self.next_page(&mut cursors.sampled).await?;
        if page.len() < PAGE_SOUNDS {
            cursors.sampled.clear();
        }
        if !page.is_empty() {
            self.spread(&mut pass, page).await?;
        }
        self.scrub(cursors).await?;
        let has_single = known.single + pass.found.single > 0 && pass.keepers.len() > 1;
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
            let mut keepers = self.full_members();
            keepers.retain(|it| it.is_up && !it.is_draining && !self.is_local(it.node));
            let mut pass = Pass { keepers, ..Pass::default() };
            progress(0, total);
            self.spread_all(&mut pass, &|done| progress(done, total.max(done))).await?;
            left = pass.found.single;
            if !pass.has_failed {
                break;
            }
            sleep(TICK).await;
        }
        Ok(left)
    }

    /// While closed, for the end of a handover, this node refuses new audio.
    pub fn set_closed(&self, is_closed: bool) {
        self.inner.repair.locked().is_closed = is_closed;
    }
}
