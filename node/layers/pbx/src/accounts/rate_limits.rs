//! Limits how many requests an account can send, and how often a client can guess passwords.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::MutexGuard;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_crdt::Entry;
use fipple_store::documents::database_of;
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep};

use super::{Accounts, Caller, Place, Rejection, Session};

/// How many requests an account can send at once.
pub const ACCOUNT_REQUESTS_BURST: f64 = 2_000.0;

/// How many requests per second an account can send in the long run: a tenth of what one core can
/// handle, so that no account slows down the others.
pub const ACCOUNT_REQUESTS_PER_SECOND: f64 = 1_000.0;

/// Documents up to this size count as requests alone. The largest callflows have some tens of
/// kilobytes.
pub const LARGE_DOCUMENT_BYTES: usize = 64 * 1024;

/// With a longer history, some 800 edits, a document counts as large. This slows down a program
/// that edits one continuously, so that all members catch up and the history can be compacted.
const LONG_HISTORY_BYTES: usize = 256 * 1024;

/// How many bytes of larger documents an account can write at once: two of the largest.
pub const ACCOUNT_LARGE_BYTES_BURST: f64 = 500_000.0;

/// How many per second in the long run: the largest document every 26 seconds. Each node receives
/// and stores all of them, and calls wait a few milliseconds meanwhile.
pub const ACCOUNT_LARGE_BYTES_PER_SECOND: f64 = 10_000.0;

/// How many bytes an account can add to its documents at once: 2 KB for each of 50,000 phones. In
/// the long run it gets [`ACCOUNT_LARGE_BYTES_PER_SECOND`], which is less than 1 GB a day.
const GROWTH_BYTES_BURST: f64 = 100_000_000.0;

/// How many wrong passwords an address can try at once for an account.
pub const LOGIN_FAILURES_BURST: f64 = 10.0;

/// How many per second in the long run: 8,640 per day.
pub const LOGIN_FAILURES_PER_SECOND: f64 = 0.1;

/// How often an attempt to log in looks whether it may go on, and the pause in between. A login
/// takes a few milliseconds.
const LOGIN_LOOKS: usize = 5;
const LOGIN_PAUSE: Duration = Duration::from_millis(100);

/// How many accounts and addresses are tracked.
pub const RATES_KEPT: usize = 16_384;

/// What each account and address has left, by its name.
#[derive(Default)]
pub(super) struct Rates(BTreeMap<String, Left>);

/// How much was left at a moment. It grows back over time.
struct Left {
    count: f64,
    at: Instant,
    rate: Rate,
}

impl Left {
    fn count_at(&self, now: Instant) -> f64 {
        let grown = now.duration_since(self.at).as_secs_f64() * self.rate.per_second;
        (self.count + grown).min(self.rate.burst)
    }
}

/// How much is allowed at once, and per second in the long run.
#[derive(Clone, Copy)]
struct Rate {
    burst: f64,
    per_second: f64,
}

const REQUESTS: Rate =
    Rate { burst: ACCOUNT_REQUESTS_BURST, per_second: ACCOUNT_REQUESTS_PER_SECOND };
const LARGE_BYTES: Rate =
    Rate { burst: ACCOUNT_LARGE_BYTES_BURST, per_second: ACCOUNT_LARGE_BYTES_PER_SECOND };
const GROWTH: Rate = Rate { burst: GROWTH_BYTES_BURST, per_second: ACCOUNT_LARGE_BYTES_PER_SECOND };
/// A minute between logouts lets all members catch up, so that the history can be compacted.
const LOGOUTS: Rate = Rate { burst: 10.0, per_second: 1.0 / 60.0 };
const FAILURES: Rate = Rate { burst: LOGIN_FAILURES_BURST, per_second: LOGIN_FAILURES_PER_SECOND };

/// Wrong codes for one login, from any address: a year of guessing at one node has a chance of one
/// in ten, and needs the password.
const GUESSES: Rate = Rate { burst: 10.0, per_second: 1.0 / 900.0 };

impl Rates {
    /// Takes this many if there is one left. What is missing has to grow back first.
    fn take(&mut self, who: &str, count: f64, rate: Rate, now: Instant) -> bool {
        if self.0.len() >= RATES_KEPT && !self.0.contains_key(who) {
            self.make_room(now);
        }
        let left =
            self.0.entry(who.to_owned()).or_insert(Left { count: rate.burst, at: now, rate });
        *left = Left { count: left.count_at(now), at: now, rate };
        let is_enough = left.count >= 1.0;
        if is_enough {
            left.count -= count;
        }
        is_enough
    }

    /// Forgets the eighth that has most left. Clients choose the names, so a flood of new ones must
    /// not free those that have used up their share.
    fn make_room(&mut self, now: Instant) {
        let part = |left: &Left| left.count_at(now) / left.rate.burst;
        let mut all: Vec<_> = self.0.iter().map(|(who, left)| (part(left), who.clone())).collect();
        all.sort_by(|(one, _), (other, _)| other.total_cmp(one));
        for (_, who) in all.into_iter().take(RATES_KEPT / 8) {
            self.0.remove(&who);
        }
    }

    /// Gives one back.
    fn put_back(&mut self, who: &str) {
        if let Some(left) = self.0.get_mut(who) {
            left.count += 1.0;
        }
    }
}

/// The length of a document's JSON.
pub(super) fn size_bytes(fields: &Map<String, Value>) -> usize {
    serde_json::to_string(fields).map_or(0, |json| json.len())
}

/// The part of an address that identifies a site: an IPv6 site has a whole /64 network.
pub(super) fn source(address: &str) -> String {
    match address.parse::<IpAddr>().map(|ip| ip.to_canonical()) {
        Ok(IpAddr::V6(ip)) => format!("{:x?}", &ip.segments()[..4]),
        _ => address.to_owned(),
    }
}

/// An attempt to log in. It counts as a failure until it has succeeded, so that many attempts at
/// the same time are not more than the limit allows.
pub(super) struct Attempt<'a> {
    accounts: &'a Accounts,
    who: &'a str,
}

impl Attempt<'_> {
    /// The login was right, or nobody could check it.
    pub(super) fn forgive(self) {
        self.accounts.rates().put_back(self.who);
    }
}

impl Accounts {
    fn rates(&self) -> MutexGuard<'_, Rates> {
        self.inner.rates.locked()
    }

    fn take(&self, who: &str, count: f64, rate: Rate) -> Result<(), Rejection> {
        let is_taken = self.rates().take(who, count, rate, Instant::now());
        is_taken.then_some(()).ok_or(Rejection::TooManyRequests)
    }

    /// Counts an attempt at a second factor.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`].
    pub(super) fn guess<'a>(&'a self, who: &'a str) -> Result<Attempt<'a>, Rejection> {
        self.take(who, 1.0, GUESSES).map(|()| Attempt { accounts: self, who })
    }

    /// Counts a request from an account.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`].
    pub(super) fn count_request(&self, account: &str) -> Result<(), Rejection> {
        self.take(account, 1.0, REQUESTS)
    }

    /// Counts the fields that a client wants to write, if they are large.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`].
    pub(super) fn count_large(
        &self,
        caller: &Caller,
        fields: &Map<String, Value>,
    ) -> Result<(), Rejection> {
        let Caller::Member(session) = caller else { return Ok(()) };
        match size_bytes(fields) {
            0..=LARGE_DOCUMENT_BYTES => Ok(()),
            size_bytes => self.take_bytes(&session.account, size_bytes),
        }
    }

    /// Counts bytes that a client wants to add to the disks.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`].
    pub(super) fn count_growth(&self, caller: &Caller, size_bytes: usize) -> Result<(), Rejection> {
        let Caller::Member(session) = caller else { return Ok(()) };
        self.take(&format!("{} growth", session.account), size_bytes as f64, GROWTH)
    }

    /// Counts a logout, if the account's list of them has a long history.
    pub(super) fn count_logout(&self, account: &str, subject: &str, history_bytes: usize) {
        if history_bytes > LONG_HISTORY_BYTES {
            // A logout always works. The next login has to wait instead.
            let _ = self.take(&format!("{account} {subject} logouts"), 1.0, LOGOUTS);
        }
    }

    /// Refuses the login of a user or program that keeps logging out.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`].
    pub(super) fn check_logouts(&self, account: &str, subject: &str) -> Result<(), Rejection> {
        self.take(&format!("{account} {subject} logouts"), 0.0, LOGOUTS)
    }

    /// Counts the history of a document that a client wants to change, if it is long.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`], or if the disk cannot be read.
    pub(super) async fn count_history(
        &self,
        caller: &Caller,
        place: Place<'_>,
        entry: &Entry,
    ) -> Result<(), Error> {
        let Caller::Member(session) = caller else { return Ok(()) };
        let all = self.documents().history_bytes(&database_of(place.account), place.id).await?;
        match all.saturating_sub(entry.json.len()) {
            0..=LONG_HISTORY_BYTES => Ok(()),
            size_bytes => Ok(self.take_bytes(&session.account, size_bytes)?),
        }
    }

    /// Counts a price list that a client imports.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`].
    pub fn count_list(&self, caller: &Caller, size_bytes: usize) -> Result<(), Rejection> {
        let Caller::Member(session) = caller else { return Ok(()) };
        self.take_bytes(&session.account, size_bytes)
    }

    fn take_bytes(&self, account: &str, size_bytes: usize) -> Result<(), Rejection> {
        self.take(&format!("{account} large"), size_bytes as f64, LARGE_BYTES)
    }

    /// Begins an attempt to log in. `who` is the account and the client's address.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`] after too many failures.
    pub(super) async fn attempt<'a>(&'a self, who: &'a str) -> Result<Attempt<'a>, Rejection> {
        for _ in 0..LOGIN_LOOKS {
            if self.take(who, 1.0, FAILURES).is_ok() {
                return Ok(Attempt { accounts: self, who });
            }
            // Others of the same site may be logging in at this moment, and succeed.
            sleep(LOGIN_PAUSE).await;
        }
        Err(Rejection::TooManyRequests)
    }

    /// Each change of one's own login sends an email, so it is limited like a wrong password.
    pub fn count_login_change(&self, session: &Session) -> Result<(), Rejection> {
        self.take(&format!("own login {} {}", session.account, session.subject), 1.0, FAILURES)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_address_in_the_same_network_allows_no_more_guesses() {
        let sources = ["2001:db8::1", "2001:db8::7:1", "2001:db8:0:1::1", "192.0.2.1"].map(source);
        assert!(sources[0] == sources[1] && sources[0] != sources[2] && sources[3] == "192.0.2.1");
    }

    #[test]
    fn a_flood_of_new_names_frees_nobody_and_leaves_nobody_unlimited() {
        let (mut rates, now) = (Rates::default(), Instant::now());
        let guesses = |rates: &mut Rates, who| {
            (0..100).filter(|_| rates.take(who, 1.0, FAILURES, now)).count()
        };
        assert_eq!(guesses(&mut rates, "before"), 10);
        for number in 0..2 * RATES_KEPT {
            rates.take(&number.to_string(), 1.0, FAILURES, now);
        }
        assert_eq!([guesses(&mut rates, "before"), guesses(&mut rates, "after")], [0, 10]);
        assert!(rates.0.len() <= RATES_KEPT);
    }

    #[test]
    fn what_was_taken_grows_back() {
        let (mut rates, rate) = (Rates::default(), Rate { burst: 3.0, per_second: 2.0 });
        let now = Instant::now();
        let mut take =
            |after_ms, who| rates.take(who, 1.0, rate, now + Duration::from_millis(after_ms));
        assert_eq!(
            [0, 0, 0, 0, 400, 500, 500].map(|at| take(at, "a")),
            [true, true, true, false, false, true, false]
        );
        assert!(take(500, "b"), "each has its own share");
    }

    #[test]
    fn what_is_more_than_the_share_is_taken_once_and_then_grows_back() {
        let (mut rates, rate) = (Rates::default(), Rate { burst: 3.0, per_second: 2.0 });
        let now = Instant::now();
        let mut take = |after_ms| rates.take("a", 7.0, rate, now + Duration::from_millis(after_ms));
        assert_eq!([0, 0, 2_000, 2_500].map(&mut take), [true, false, false, true]);
    }
}
