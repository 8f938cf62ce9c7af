//! When a disk counts as failed, and when as healthy again. Pure.

use fipple_cluster::Storage;
use fipple_cluster::net::Room;

use super::watched::Tally;

/// With less free space, the next voicemail does not fit. On a router's small disk, 1 % applies.
const FULL_BYTES: u64 = 1 << 20;

/// The free space that a full disk needs to return, or 2 %: the node has to catch up first.
const RETURN_BYTES: u64 = 32 << 20;

/// For how long writes may hang. Linux gives a disk as long to answer.
const STALL_SECONDS: u32 = 30;

/// For how long a failed disk has to work. Its documents catch up in a few rounds of 5 s.
const PROBATION_SECONDS: u32 = 30;

/// Each relapse doubles the probation, up to 8 minutes: every handover delays callers.
const DOUBLINGS_MAX: u32 = 4;

/// A failure after this long is not a relapse.
const RELAPSE_SECONDS: u32 = 3_600;

#[derive(Default)]
pub(super) struct Verdict {
    storage: Storage,
    stalled_seconds: u32,
    good_seconds: u32,
    returns: u32,
}

impl Verdict {
    pub(super) fn storage(&self) -> Storage {
        self.storage
    }

    pub(super) fn after_a_second(&mut self, writes: Tally, room: Option<Room>) {
        let is_stalled = writes.pending > 0 && !writes.has_progress;
        self.stalled_seconds = if is_stalled { self.stalled_seconds + 1 } else { 0 };
        let is_full = room.is_some_and(|Room { free_bytes, total_bytes }| match self.storage {
            Storage::Full => free_bytes < RETURN_BYTES.min(total_bytes / 50),
            _ => free_bytes < FULL_BYTES.min(total_bytes / 100),
        });
        let hangs = (self.stalled_seconds >= STALL_SECONDS).then_some(Storage::Failing);
        if let Some(fault) = is_full.then_some(Storage::Full).or(writes.fault).or(hangs) {
            (self.storage, self.good_seconds) = (fault, 0);
            return;
        }
        self.good_seconds += u32::from(!is_stalled);
        if self.storage != Storage::Healthy
            && self.good_seconds >= PROBATION_SECONDS << self.returns
        {
            (self.storage, self.returns) = (Storage::Healthy, DOUBLINGS_MAX.min(self.returns + 1));
        } else if self.good_seconds >= RELAPSE_SECONDS {
            self.returns = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After how many such seconds the verdict changes; none if it lasts for two hours.
    fn changes_after(verdict: &mut Verdict, writes: Tally, free_mb: u64) -> Option<u32> {
        let before = verdict.storage();
        let room = Room { free_bytes: free_mb << 20, total_bytes: 100 << 30 };
        (1..7_200).find(|_| {
            verdict.after_a_second(writes, Some(room));
            verdict.storage() != before
        })
    }

    #[test]
    fn a_full_disk_returns_only_with_space_to_spare() {
        let mut verdict = Verdict::default();
        let changes = [5, 0, 5, 50].map(|mb| changes_after(&mut verdict, Tally::default(), mb));
        assert_eq!(changes, [None, Some(1), None, Some(30)]);
    }

    #[test]
    fn each_relapse_doubles_the_probation() {
        let mut verdict = Verdict::default();
        let refused = Tally { fault: Some(Storage::ReadOnly), ..Tally::default() };
        for _ in 0..2 {
            for seconds in [30, 60, 120, 240, 480, 480] {
                assert_eq!(changes_after(&mut verdict, refused, 50), Some(1));
                assert_eq!(changes_after(&mut verdict, Tally::default(), 50), Some(seconds));
            }
            assert_eq!(changes_after(&mut verdict, Tally::default(), 50), None);
        }
    }

    #[test]
    fn a_disk_that_hangs_has_failed_and_a_busy_one_has_not() {
        let (mut verdict, hung) = (Verdict::default(), Tally { pending: 1, ..Tally::default() });
        assert_eq!(changes_after(&mut verdict, Tally { has_progress: true, ..hung }, 50), None);
        assert_eq!(changes_after(&mut verdict, hung, 50), Some(STALL_SECONDS));
        assert_eq!(changes_after(&mut verdict, hung, 50), None);
    }
}
