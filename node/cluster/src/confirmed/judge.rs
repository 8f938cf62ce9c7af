//! Decides whether the time is known. Pure.

use minicbor::{Decode, Encode};

use crate::{EARLIEST_UNIX_MS, is_off};

pub(super) const HOUR_MS: u64 = 3_600_000;

/// How long a lone node believes that it was switched off. An office closes for a week at times.
const DOWNTIME_MAX_HOURS: u64 = 7 * 24;

/// For how long after a start a step of the clock counts as downtime. A machine without a battery
/// resumes at the time when it stopped, until NTP corrects that.
const SETTLING_MS: u64 = 300_000;

/// Why the time is not confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// This machine's clock has not been set.
    Unset,
    /// This machine's clock has jumped, and too few members can say whether it is right now.
    Jumped {
        /// How far it is ahead of the expected time.
        ahead_ms: i64,
    },
    /// Full members disagree, and no side has a majority.
    Disputed,
    /// Too few full members have been heard.
    Unwitnessed {
        /// How long the node has been running.
        uptime_ms: u64,
    },
}

/// What the clocks say at one moment. The lists include this node's.
#[derive(Default)]
pub(super) struct Readings {
    pub(super) own_ms: u64,
    pub(super) full: Vec<u64>,
    pub(super) edges: Vec<u64>,
    /// How many are enrolled, heard or not.
    pub(super) full_members: usize,
    pub(super) is_full: bool,
}

fn agree(one_ms: u64, other_ms: u64) -> bool {
    !is_off(one_ms.wrapping_sub(other_ms).cast_signed())
}

impl Readings {
    /// The time of most full members. An edge has no vote, but can second the only full member.
    fn majority_ms(&self) -> Option<u64> {
        let mut full = self.full.clone();
        full.sort_unstable();
        let median_ms = full[full.len().checked_sub(1)? / 2];
        let agreeing = |all: &[u64]| all.iter().filter(|ms| agree(**ms, median_ms)).count();
        let votes = agreeing(&full);
        let is_carried = votes > self.full_members / 2 && votes + agreeing(&self.edges) > 1;
        (is_carried && median_ms >= EARLIEST_UNIX_MS).then_some(median_ms)
    }

    fn is_disputed(&self) -> bool {
        self.full.iter().any(|ms| *ms >= EARLIEST_UNIX_MS && !agree(*ms, self.own_ms))
    }
}

/// What outlasts a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Saved {
    /// The expected time; 0 if the node has never known it.
    #[n(0)]
    pub(super) at_ms: u64,
    /// Less than usual after a jump, so that a restart does not pass the jump off as downtime.
    #[n(1)]
    pub(super) downtime_max_hours: u64,
    /// Whether the time goes back to a majority.
    #[n(2)]
    pub(super) is_witnessed: bool,
}

impl Saved {
    pub(super) fn at(at_ms: u64) -> Self {
        Self { at_ms, downtime_max_hours: DOWNTIME_MAX_HOURS, is_witnessed: false }
    }
}

pub(super) struct Judge {
    /// As of uptime 0. Adding the uptime gives a time that no step of the clock affects.
    base: Saved,
    is_confirmed: bool,
    /// The uptime until which a step counts as downtime.
    settled_at_ms: u64,
}

impl Judge {
    pub(super) fn new(base: Saved) -> Self {
        let settled_at_ms = if base.at_ms == 0 { 0 } else { u64::MAX };
        Self { base, is_confirmed: false, settled_at_ms }
    }

    fn expected_ms(&self, uptime_ms: u64) -> Option<u64> {
        (self.base.at_ms > 0).then(|| self.base.at_ms.saturating_add(uptime_ms))
    }

    pub(super) fn to_saved(&self, uptime_ms: u64) -> Saved {
        Saved { at_ms: self.expected_ms(uptime_ms).unwrap_or_default(), ..self.base }
    }

    /// The time that most members last confirmed, plus this node's uptime since.
    pub(super) fn witnessed_ms(&self, uptime_ms: u64) -> Option<u64> {
        self.expected_ms(uptime_ms).filter(|_| self.base.is_witnessed)
    }

    pub(super) fn earliest_ms(&self, uptime_ms: u64) -> u64 {
        let witnessed_ms = self.witnessed_ms(uptime_ms).unwrap_or_default();
        witnessed_ms.saturating_sub(HOUR_MS).max(EARLIEST_UNIX_MS)
    }

    pub(super) fn review(&mut self, uptime_ms: u64, readings: &Readings) -> Result<u64, Doubt> {
        if let Some(now_ms) = readings.majority_ms() {
            self.accept(uptime_ms, now_ms);
            self.base.is_witnessed = true;
            return Ok(now_ms);
        }
        let own_ms = readings.own_ms;
        if own_ms < EARLIEST_UNIX_MS {
            return Err(Doubt::Unset);
        }
        if readings.is_disputed() {
            self.is_confirmed = false;
            return Err(Doubt::Disputed);
        }
        let is_lone = readings.is_full && readings.full_members == 1;
        if !is_lone && !self.is_confirmed {
            return Err(Doubt::Unwitnessed { uptime_ms });
        }
        let expected_ms = self.expected_ms(uptime_ms).unwrap_or(own_ms);
        let is_steady = agree(own_ms, expected_ms);
        let ahead_hours = own_ms.checked_sub(expected_ms).map(|ms| ms / HOUR_MS);
        let was_off = is_lone
            && uptime_ms < self.settled_at_ms
            && ahead_hours.is_some_and(|hours| hours < self.base.downtime_max_hours);
        if is_steady && self.is_confirmed {
            // The base stays, so that many small steps add up to a jump.
            self.base.downtime_max_hours = DOWNTIME_MAX_HOURS;
        } else if is_steady || was_off {
            self.accept(uptime_ms, own_ms);
        } else {
            let below_jump = ahead_hours.unwrap_or(u64::MAX).saturating_sub(1);
            self.base.downtime_max_hours = self.base.downtime_max_hours.min(below_jump);
            return Err(Doubt::Jumped { ahead_ms: own_ms.wrapping_sub(expected_ms).cast_signed() });
        }
        Ok(own_ms)
    }

    /// The operator vouches for this machine's clock. Returns whether that settles it.
    pub(super) fn confirm(&mut self, uptime_ms: u64, readings: &Readings) -> bool {
        match self.review(uptime_ms, readings) {
            Ok(now_ms) => agree(now_ms, readings.own_ms),
            Err(Doubt::Unset | Doubt::Disputed) => false,
            Err(Doubt::Jumped { .. } | Doubt::Unwitnessed { .. }) => {
                self.accept(uptime_ms, readings.own_ms);
                true
            }
        }
    }

    fn accept(&mut self, uptime_ms: u64, now_ms: u64) {
        self.base = Saved::at(now_ms.saturating_sub(uptime_ms));
        self.is_confirmed = true;
        self.settled_at_ms = self.settled_at_ms.min(uptime_ms + SETTLING_MS);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: u64 = 24 * HOUR_MS;
    const YEAR: u64 = 365 * DAY;
    const NOW: u64 = EARLIEST_UNIX_MS + 3 * YEAR;

    /// The clocks that a full member hears, its own first.
    fn of(full_members: usize, full: &[u64]) -> Readings {
        Readings { own_ms: full[0], full: full.into(), edges: vec![], full_members, is_full: true }
    }

    fn restarted() -> Judge {
        Judge::new(Saved::at(NOW))
    }

    fn jumped(ahead_ms: u64) -> Result<u64, Doubt> {
        Err(Doubt::Jumped { ahead_ms: ahead_ms.cast_signed() })
    }

    #[test]
    fn a_node_waits_for_a_majority_and_follows_it() {
        let (mut judge, wrong) = (restarted(), NOW + YEAR);
        let unwitnessed = Err(Doubt::Unwitnessed { uptime_ms: 0 });
        assert_eq!(judge.review(0, &of(3, &[wrong])), unwitnessed);
        assert_eq!(judge.review(0, &of(4, &[wrong, wrong])), unwitnessed);
        assert_eq!(judge.review(0, &of(3, &[wrong, NOW])), Err(Doubt::Disputed));
        assert_eq!(judge.review(0, &of(3, &[wrong, NOW, NOW])), Ok(NOW));
        assert!(!judge.confirm(0, &of(3, &[wrong, NOW, NOW])));
        assert_eq!(judge.review(0, &of(3, &[wrong])), jumped(YEAR));
        assert_eq!(judge.review(DAY, &of(3, &[NOW + DAY])), Ok(NOW + DAY), "cut off, but steady");
        assert_eq!(judge.earliest_ms(HOUR_MS), NOW);
    }

    #[test]
    fn a_founder_stops_trusting_its_clock_once_it_is_contradicted() {
        let (mut judge, wrong) = (Judge::new(Saved::at(0)), NOW + YEAR);
        assert_eq!(judge.review(0, &of(1, &[wrong])), Ok(wrong));
        assert!(!judge.confirm(0, &of(2, &[wrong, NOW])));
        assert!(judge.review(0, &of(2, &[wrong])).is_err());
    }

    #[test]
    fn a_weekend_switched_off_is_ordinary_with_or_without_a_battery() {
        let monday = NOW + 3 * DAY;
        for at_boot in [monday, NOW, 0] {
            let mut judge = restarted();
            assert_eq!(judge.review(0, &of(1, &[at_boot])).is_ok(), at_boot > 0);
            assert_eq!(judge.review(9_000, &of(1, &[monday])), Ok(monday));
        }
    }

    #[test]
    fn a_lone_nodes_jump_outlasts_a_restart_until_it_is_undone_or_confirmed() {
        for jump in [2 * DAY, YEAR] {
            let (mut judge, wrong) = (restarted(), of(1, &[NOW + DAY + jump]));
            assert_eq!(judge.review(0, &of(1, &[NOW])), Ok(NOW));
            assert_eq!(judge.review(DAY, &wrong), jumped(jump));
            let saved = judge.to_saved(DAY);
            assert!(Judge::new(saved).review(0, &of(1, &[NOW + 2 * DAY])).is_ok());
            let mut judge = Judge::new(saved);
            assert_eq!(judge.review(0, &wrong), jumped(jump));
            assert!(judge.confirm(0, &wrong));
            assert_eq!(judge.review(0, &wrong), Ok(wrong.own_ms));
        }
    }

    #[test]
    fn edges_can_second_the_only_full_member_but_not_outvote_it() {
        let later = NOW + YEAR;
        let with_edges = |own_ms| Readings { edges: vec![later; 3], ..of(1, &[own_ms]) };
        assert_eq!(restarted().review(0, &with_edges(NOW)), Ok(NOW));
        assert_eq!(restarted().review(0, &with_edges(later)), Ok(later));
        let at_edge = Readings { own_ms: NOW, edges: vec![NOW], is_full: false, ..of(1, &[later]) };
        assert_eq!(restarted().review(0, &at_edge), Err(Doubt::Disputed));
    }
}
