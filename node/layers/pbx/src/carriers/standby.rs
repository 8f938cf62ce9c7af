//! When a standby switch takes a trunk's registration over, and when it hands it back.
//!
//! The first switch never stops trying to register, so two registrations overlap rather than leave
//! a gap. Either switch can take the calls meanwhile.

use std::time::Duration;

use tokio::time::Instant;

/// For how long no switch ahead may be able to register. Another node attaches sooner than this,
/// and FreeSWITCH restarts sooner.
const TAKE_OVER_AFTER: Duration = Duration::from_secs(15);

/// For how long one of them has to be back. It is short, because a carrier that refuses a second
/// registration keeps that switch from calling until then.
const HAND_BACK_AFTER: Duration = Duration::from_secs(20);

/// Such a carrier also refuses the standby until the dead switch's registration has expired, and
/// FreeSWITCH's own backoff would add minutes. These retries span one registration.
const RETRY_INTERVAL: Duration = Duration::from_secs(20);
const RETRIES: u32 = 6;

/// One standby switch's part in one trunk.
pub(super) struct Standby {
    pub(super) is_registering: bool,
    /// Since when it should have been doing the opposite.
    wrong_since: Option<Instant>,
    tried_at: Instant,
    retries_left: u32,
}

impl Standby {
    pub(super) fn new(is_registering: bool, now: Instant) -> Self {
        let retries_left = if is_registering { RETRIES } else { 0 };
        Self { is_registering, wrong_since: None, tried_at: now, retries_left }
    }

    /// `is_needed` says that no switch ahead of this one can register.
    pub(super) fn observe(&mut self, is_needed: bool, now: Instant) {
        let delay = if is_needed { TAKE_OVER_AFTER } else { HAND_BACK_AFTER };
        if is_needed == self.is_registering {
            self.wrong_since = None;
        } else if now >= *self.wrong_since.get_or_insert(now) + delay {
            *self = Self::new(is_needed, now);
        }
    }

    /// Whether to register again now, if the gateway is down.
    pub(super) fn takes_retry(&mut self, now: Instant) -> bool {
        let is_due = self.retries_left > 0 && now >= self.tried_at + RETRY_INTERVAL;
        if is_due {
            (self.tried_at, self.retries_left) = (now, self.retries_left - 1);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One character for every five seconds: `x` while the primary is down, `R` while registering.
    fn registrations(primary: &str) -> String {
        let mut now = Instant::now();
        let mut standby = Standby::new(false, now);
        let step = |state| {
            now += Duration::from_secs(5);
            standby.observe(state == 'x', now);
            if standby.is_registering { 'R' } else { '.' }
        };
        primary.chars().map(step).collect()
    }

    #[test]
    fn only_a_lasting_change_moves_the_registration() {
        assert_eq!(registrations(".xxx.xxx."), ".........");
        assert_eq!(registrations("xxxxx......"), "...RRRRRR..");
        assert_eq!(registrations("xxxx...x...x"), "...RRRRRRRRR");
    }

    #[test]
    fn retries_end_before_a_carrier_would_ban_the_switch() {
        let start = Instant::now();
        let mut standby = Standby::new(true, start);
        let due = (0..3_600).filter(|at| standby.takes_retry(start + Duration::from_secs(*at)));
        assert_eq!(due.collect::<Vec<_>>(), [20, 40, 60, 80, 100, 120]);
    }
}
