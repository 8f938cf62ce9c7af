//! When a machine that serves claims the address with a gratuitous ARP. Pure.
//!
//! In a split, both machines have the address, and each resets the other's TCP connections. A phone
//! whose answer to the re-INVITE is lost that way hangs up. So a machine that loses its standby
//! keeps quiet until that has restored the calls.

use std::time::Duration;

use tokio::time::Instant;

/// While it restores calls. Ethernet switches can shut a port down at 15 ARP packets a second.
const OFTEN: Duration = Duration::from_millis(200);
const RESTORING_TIME: Duration = Duration::from_secs(15);

/// Without a standby: a machine that returns with the address would draw the audio to itself.
const STEADILY: Duration = Duration::from_secs(1);

/// Also the longest outage if the other machine has claimed the address, and then failed.
const QUIET_TIME: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Announcing {
    serves_since: Option<Instant>,
    alone_since: Option<Instant>,
    /// Whether it has had a standby since it took over, and so has no rival left.
    has_won: bool,
    last: Option<Instant>,
}

impl Announcing {
    /// True counts as an announcement.
    pub(super) fn is_due(&mut self, now: Instant, serves: bool, has_standby: bool) -> bool {
        self.serves_since = self.serves_since.or(Some(now)).filter(|_| serves);
        self.alone_since = self.alone_since.or(Some(now)).filter(|_| !has_standby);
        self.has_won = serves && (self.has_won || has_standby);
        let interval = match (self.serves_since, self.alone_since) {
            (Some(since), _) if !self.has_won && now - since < RESTORING_TIME => OFTEN,
            (Some(_), Some(since)) if now - since >= QUIET_TIME => STEADILY,
            _ => return false,
        };
        let is_due = self.last.is_none_or(|last| now - last >= interval);
        self.last = if is_due { Some(now) } else { self.last };
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_machine_that_takes_over_claims_the_address_at_first() {
        let (mut machine, mut now) = (Announcing::default(), Instant::now());
        let mut count = |seconds: u32, serves, has_standby| {
            let due = (0..seconds * 10).filter(|_| {
                now += Duration::from_millis(100);
                machine.is_due(now, serves, has_standby)
            });
            due.count()
        };
        assert_eq!(count(20, false, false), 0);
        assert_eq!(count(15, true, false), 75);
        assert_eq!(count(5, true, false), 5);
        assert_eq!(count(60, true, true), 0);
        assert_eq!(count(10, true, false), 0);
        assert_eq!(count(5, true, false), 5);
        // The next split follows at once.
        assert_eq!(count(1, false, false) + count(2, true, false), 10);
        assert_eq!(count(1, true, true) + count(10, true, false), 0);
    }
}
