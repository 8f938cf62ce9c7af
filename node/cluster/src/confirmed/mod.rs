//! The confirmed time, which is the only one by which anything is deleted.
//!
//! `judge` has the rules. This file gives it the clocks, and keeps its state across restarts.

mod judge;

use tokio::time::Instant;

use self::judge::{Judge, Readings, Saved};
use crate::compat::last_active_ms;
use crate::net::{Host, Locked};
use crate::peers::Peers;
use crate::planted::Planted;
use crate::saved_file::SavedFile;
use crate::{CLOCK_TOLERANCE_MS, Cluster, Role, encode};

pub use judge::Doubt;

const FILE: &str = "clock";

/// How far the saved time may lag. Each write wears a router's flash.
const SAVE_INTERVAL_MS: u64 = 6 * 3_600_000;

/// 2001-01-01. Clocks without a battery start in 1970, 1980 or 2000.
const DATED_FROM_MS: u64 = 978_307_200_000;

/// False for a timestamp from a clock that was never set. It says nothing about the data's age.
pub fn is_dated(stamp_ms: u64) -> bool {
    stamp_ms >= DATED_FROM_MS
}

/// Whether new data is dated over a week ago. Its source's clock may be behind, so its age should
/// count from now.
pub fn is_late(stamp_ms: u64, now_ms: u64) -> bool {
    now_ms.saturating_sub(stamp_ms) > 7 * 24 * judge::HOUR_MS
}

pub(super) struct Confirmation {
    judge: Judge,
    started: Instant,
    saved: Option<Saved>,
    file: SavedFile,
}

impl Confirmation {
    /// Call it before this start is recorded.
    pub(super) fn load(host: &Host) -> Self {
        let bytes = host.disk.read(FILE).ok().flatten().unwrap_or_default();
        let saved = minicbor::decode(&bytes).ok();
        let known = saved.unwrap_or_else(|| Saved::at(last_active_ms(host)));
        let (started, file) = (Instant::now(), SavedFile::new(FILE));
        let mut this = Self { judge: Judge::new(known), started, saved, file };
        // At once, or the next start would take this one's clock for evidence.
        if let Some(bytes) = this.unsaved() {
            let _retried = this.file.save(host, bytes);
        }
        this
    }

    fn uptime_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    /// The file's next content, if it is due.
    fn unsaved(&mut self) -> Option<Vec<u8>> {
        let new = self.judge.to_saved(self.uptime_ms());
        let is_current = self.saved.is_some_and(|old| {
            old.at_ms.abs_diff(new.at_ms) < SAVE_INTERVAL_MS
                && old.at_ms <= new.at_ms.saturating_add(judge::HOUR_MS)
                && new == Saved { at_ms: new.at_ms, ..old }
        });
        (!is_current).then(|| encode(&*self.saved.insert(new)))
    }

    /// A clock that reads less than this cannot be right.
    pub(super) fn earliest_ms(&self) -> u64 {
        self.judge.earliest_ms(self.uptime_ms())
    }
}

impl Peers {
    fn readings(&self) -> Readings {
        let registry = self.trust().registry().borrow().clone();
        let own_ms = self.endpoint().time().clock_ms();
        let (mut readings, table) = (Readings { own_ms, ..Readings::default() }, self.lock());
        for (node, member) in registry.members() {
            let is_own = node == self.local();
            let reading = if is_own { Some(own_ms) } else { table.clocks.reading_ms(node) };
            if member.role == Role::Full {
                readings.full.extend(reading);
                readings.full_members += 1;
                readings.is_full |= is_own;
            } else {
                readings.edges.extend(reading);
            }
        }
        readings
    }

    /// Judges the clocks anew each time, because this one may have just jumped.
    fn confirmed_time(&self) -> Result<u64, Doubt> {
        let readings = self.readings();
        if self.endpoint().host().bugs().has(Planted::TrustsOwnClock) {
            return Ok(readings.own_ms);
        }
        let mut state = self.confirmation.locked();
        let uptime_ms = state.uptime_ms();
        state.judge.review(uptime_ms, &readings)
    }

    /// Call it regularly.
    pub(super) fn save_time(&self) {
        let _verdict = self.confirmed_time();
        let (host, mut state) = (self.endpoint().host(), self.confirmation.locked());
        if let Some(bytes) = state.unsaved() {
            state.file.save_soon(host, bytes);
        }
    }

    /// Writes what a full disk has not taken.
    pub(super) fn retry_saving_time(&self) {
        self.confirmation.locked().file.retry(self.endpoint().host());
    }
}

impl Cluster {
    /// The time by which data may be deleted, in Unix milliseconds.
    ///
    /// # Errors
    /// Why there is none. Nothing expires then.
    pub fn confirmed_time(&self) -> Result<u64, Doubt> {
        self.inner.peers.confirmed_time()
    }

    /// [`Cluster::confirmed_time`], without the reason.
    pub fn confirmed_ms(&self) -> Option<u64> {
        self.confirmed_time().ok()
    }

    /// The best guess of the time, for timestamps.
    pub fn agreed_ms(&self) -> u64 {
        let clock_ms = self.inner.peers.endpoint().time().clock_ms();
        clock_ms.saturating_add_signed(self.clock_correction_ms())
    }

    /// The time for opening hours: this machine's, unless it is an edge whose clock is off. A full
    /// member keeps its own, because of two clocks the other one may be the wrong one.
    pub fn wall_ms(&self) -> u64 {
        let clock_ms = self.inner.peers.endpoint().time().clock_ms();
        let ahead_ms = (!self.is_full(self.local())).then(|| self.agreed_ahead_ms()).flatten();
        let ahead_ms = ahead_ms.filter(|ahead_ms| ahead_ms.unsigned_abs() > CLOCK_TOLERANCE_MS);
        clock_ms.saturating_add_signed(ahead_ms.unwrap_or_default())
    }

    /// What to add to this machine's clock for a timestamp. A node that is alone with a clock far
    /// behind continues from the last confirmed time, or its new data would expire at once.
    pub fn clock_correction_ms(&self) -> i64 {
        self.agreed_ahead_ms().unwrap_or_else(|| {
            let clock_ms = self.inner.peers.endpoint().time().clock_ms();
            let state = self.inner.peers.confirmation.locked();
            let known_ms = state.judge.witnessed_ms(state.uptime_ms());
            let known_ms = known_ms.filter(|_| clock_ms < state.earliest_ms());
            known_ms.map_or(0, |known_ms| known_ms.saturating_sub(clock_ms) as i64)
        })
    }

    /// Takes the operator's word that this machine's clock is right. Returns false if the clock is
    /// not set, or other full members contradict it.
    pub fn confirm_clock(&self) -> bool {
        let peers = &self.inner.peers;
        let readings = peers.readings();
        let mut state = peers.confirmation.locked();
        let uptime_ms = state.uptime_ms();
        let is_accepted = state.judge.confirm(uptime_ms, &readings);
        drop(state);
        peers.save_time();
        is_accepted
    }
}
