//! The time used for certificates: never impossibly early, and tolerant of the members' clock skew.

use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use rustls::pki_types::UnixTime;

use crate::Error;
use crate::net::{Clock, Host, Locked};

/// No clock reads earlier than this, 2026-01-01: it is older than any release, and a router that
/// boots in 1970 would find every certificate not yet valid.
pub const EARLIEST_UNIX_MS: u64 = 1_767_225_600_000;

/// How far the clock may be behind the node's last start without a warning, in milliseconds: as
/// long as `CERTIFICATE_BACKDATE` makes good.
pub const CLOCK_BEHIND_MS: u64 = 3_600_000;

/// Holds the latest time at which a node of this data directory was started, in Unix milliseconds.
const STARTED_FILE: &str = "started";

/// The machine's clock, held above what is certainly past. A router without a battery boots in
/// 1970, where no certificate is valid yet.
///
/// A clock may also be a month ahead, or be stuck because this node once started with a future
/// date. So the other members' clocks are tracked too, and a certificate is judged by whichever is
/// more favourable. The registry keeps excluded nodes out; no member should be locked out by its
/// clock or ours.
#[derive(Clone)]
pub(super) struct Time {
    clock: Arc<dyn Clock>,
    not_before_ms: u64,
    /// How far the others' clocks are ahead of this machine's, in milliseconds; none until one of
    /// them has reported its time.
    others_ahead_ms: Arc<Mutex<Option<i64>>>,
}

impl Time {
    /// The time of a host on which no node has run yet.
    pub(super) fn of(host: &Host) -> Self {
        Self::not_before(host, EARLIEST_UNIX_MS)
    }

    fn not_before(host: &Host, not_before_ms: u64) -> Self {
        Self { clock: host.clock.clone(), not_before_ms, others_ahead_ms: Arc::default() }
    }

    /// Records the start of a node, and returns the start time and the clock to use. The start time
    /// is later than all earlier ones whatever the clock says, because peers use it as the node's
    /// incarnation.
    pub(super) fn start(host: &Host) -> Result<(u64, Self), Error> {
        let last = last_start_ms(host)?;
        let now = Self::of(host).unix_ms();
        if last > now.saturating_add(CLOCK_BEHIND_MS) {
            tracing::warn!(
                "the clock is {} hours behind the time when this node last started: it is wrong \
                 now, or was wrong then. The node uses the other members' clocks instead",
                (last - now) / 3_600_000
            );
        }
        let started_ms = now.max(last.saturating_add(1));
        // A full disk must keep no node from taking calls.
        if let Err(error) = host.disk.replace(STARTED_FILE, format!("{started_ms}\n").as_bytes()) {
            tracing::warn!(
                %error,
                "cannot write the file {STARTED_FILE}: the next start has to rely on this \
                 machine's clock"
            );
        }
        Ok((started_ms, Self::not_before(host, started_ms)))
    }

    /// Milliseconds since 1970.
    pub(super) fn unix_ms(&self) -> u64 {
        self.clock.unix_ms().max(self.not_before_ms)
    }

    /// What the machine's clock says, whatever it says.
    pub(super) fn clock_ms(&self) -> u64 {
        self.clock.unix_ms()
    }

    /// Takes note of how far the other members' clocks are ahead of this one.
    pub(super) fn compare(&self, others_ahead_ms: i64) {
        *self.others_ahead_ms.locked() = Some(others_ahead_ms);
    }

    /// How far this machine's clock is ahead of the other members', in milliseconds.
    pub(super) fn skew_ms(&self) -> Option<i64> {
        self.others_ahead_ms.locked().map(i64::wrapping_neg)
    }

    /// The time according to the other members; this node's until one has reported its time.
    pub(super) fn by_others_ms(&self) -> u64 {
        match self.skew_ms() {
            Some(skew_ms) => self.clock_ms().saturating_add_signed(skew_ms.wrapping_neg()),
            None => self.unix_ms(),
        }
    }

    /// The earlier of this node's time and the others': whatever has ended then has ended for all.
    pub(super) fn earliest_ms(&self) -> u64 {
        self.unix_ms().min(self.by_others_ms())
    }

    /// The later of the two: whatever is good for a time from then on is so for all.
    pub(super) fn latest_ms(&self) -> u64 {
        self.unix_ms().max(self.by_others_ms())
    }

    fn since_1970(&self) -> Duration {
        Duration::from_millis(self.unix_ms())
    }
}

/// When a node of this data directory was last started; 0 if never.
pub(super) fn last_start_ms(host: &Host) -> Result<u64, Error> {
    let bytes = host.disk.read(STARTED_FILE).map_err(Error::file("read", &STARTED_FILE))?;
    // A damaged file only costs what it protects from; refusing to start would cost the node.
    let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
    Ok(text.and_then(|text| text.trim().parse().ok()).unwrap_or_default())
}

impl std::fmt::Debug for Time {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Time({} ms)", self.unix_ms())
    }
}

impl rustls::time_provider::TimeProvider for Time {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(self.since_1970()))
    }
}

impl quinn::TimeSource for Time {
    fn now(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + self.since_1970()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::tests::TestDirectory;

    pub(crate) struct Fixed(pub(crate) u64);
    impl Clock for Fixed {
        fn unix_ms(&self) -> u64 {
            self.0
        }
    }

    #[tokio::test]
    async fn every_start_is_later_than_the_last_whatever_the_clock_says() {
        let directory = TestDirectory::new("time");
        let mut host = directory.host();
        host.clock = Arc::new(Fixed(EARLIEST_UNIX_MS + 5_000));
        let (first, time) = Time::start(&host).unwrap();
        assert_eq!((first, time.unix_ms()), (EARLIEST_UNIX_MS + 5_000, EARLIEST_UNIX_MS + 5_000));
        host.clock = Arc::new(Fixed(0));
        assert_eq!(Time::of(&host).unix_ms(), EARLIEST_UNIX_MS);
        let (second, time) = Time::start(&host).unwrap();
        assert_eq!((second, time.unix_ms()), (first + 1, first + 1));
    }

    #[tokio::test]
    async fn a_clock_that_is_wrong_is_held_against_the_others() {
        let directory = TestDirectory::new("time-others");
        let mut host = directory.host();
        let (now_ms, month_ms) = (EARLIEST_UNIX_MS + 90 * 86_400_000, 30 * 86_400_000);
        host.clock = Arc::new(Fixed(now_ms + month_ms));
        let (_, ahead) = Time::start(&host).unwrap();
        assert_eq!((ahead.skew_ms(), ahead.earliest_ms()), (None, now_ms + month_ms));
        ahead.compare(-(month_ms as i64));
        assert_eq!((ahead.earliest_ms(), ahead.latest_ms()), (now_ms, now_ms + month_ms));
        // The clock has been set since, but the node was started in the future and cannot go back.
        host.clock = Arc::new(Fixed(now_ms));
        let (_, still) = Time::start(&host).unwrap();
        still.compare(0);
        assert_eq!((still.skew_ms(), still.earliest_ms()), (Some(0), now_ms));
        // In 1970 the others know better.
        host.clock = Arc::new(Fixed(0));
        let behind = Time::of(&host);
        behind.compare(now_ms as i64);
        assert_eq!((behind.by_others_ms(), behind.latest_ms()), (now_ms, now_ms));
    }
}
