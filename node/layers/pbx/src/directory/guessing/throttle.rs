//! The limits on failed logins: leaky buckets per address, and per address and login.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use tokio::time::Instant;

/// For one login from one address. A phone with a wrong password retries about once a minute, and
/// so stays below the limit.
const PER_LOGIN: Limit = Limit { burst: 10, interval: Duration::from_secs(30) };

/// For all logins from one address. One or two logins cannot exhaust it, however fast they fail.
const PER_ADDRESS: Limit = Limit { burst: 30, interval: Duration::from_secs(10) };

/// How long a login stays uncached, and an address reported, after the last failure. By then both
/// buckets are empty.
const QUIET: Duration = Duration::from_secs(300);

/// An address gets at most one log line in this time.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// The size of each table that unauthenticated peers can fill: less than 1 MB.
const FAILURES_MAX: usize = 8_192;

/// Twice the phones of a large switch.
pub(super) const PHONES_MAX: usize = 100_000;

/// The hash of a name, so that long names take no more memory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Login([u8; 16]);

impl Login {
    pub(super) fn new(name: &str) -> Self {
        Self(md5::compute(name).0)
    }
}

/// A time for each key. When the table is full, it drops the half with the earliest times.
pub(super) struct Table<Key, const MAX: usize>(BTreeMap<Key, Instant>);

impl<Key, const MAX: usize> Default for Table<Key, MAX> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<Key: Ord, const MAX: usize> Table<Key, MAX> {
    pub(super) fn get(&self, key: &Key) -> Option<Instant> {
        self.0.get(key).copied()
    }

    pub(super) fn set(&mut self, key: Key, time: Instant) {
        if self.0.len() >= MAX {
            let mut times: Vec<_> = self.0.values().copied().collect();
            let median = *times.select_nth_unstable(MAX / 2).1;
            self.0.retain(|_, time| *time > median);
        }
        self.0.insert(key, time);
    }
}

/// Allows `burst` failures at once, then one per `interval`. A bucket's state is the time at which
/// it will be empty.
struct Limit {
    burst: u32,
    interval: Duration,
}

impl Limit {
    fn is_reached(&self, empty_at: Option<Instant>) -> bool {
        empty_at.is_some_and(|at| at > Instant::now() + self.interval * (self.burst - 1))
    }

    fn charge<Key: Ord>(&self, buckets: &mut Table<Key, FAILURES_MAX>, key: Key) {
        let (now, empty_at) = (Instant::now(), buckets.get(&key));
        if !self.is_reached(empty_at) {
            buckets.set(key, empty_at.unwrap_or(now).max(now) + self.interval);
        }
    }
}

/// An IPv6 host can choose any address in its /64.
fn origin(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address @ IpAddr::V4(_) => address,
    }
}

#[derive(Default)]
pub(super) struct Throttle {
    by_login: Table<(IpAddr, Login), FAILURES_MAX>,
    by_address: Table<IpAddr, FAILURES_MAX>,
    /// When each login last failed.
    watched: Table<Login, FAILURES_MAX>,
    /// When each address was last logged.
    logged: Table<IpAddr, FAILURES_MAX>,
    /// When each address last exceeded a limit, other than through an `outdated` phone.
    guessers: Table<IpAddr, FAILURES_MAX>,
    /// Phones whose password was right until it was changed. They have a notice of their own.
    outdated: Table<(IpAddr, Login, u16), FAILURES_MAX>,
    /// The address, login and port of phones whose last password was right.
    proven: Table<(IpAddr, Login, u16), PHONES_MAX>,
}

impl Throttle {
    /// A phone that has proven its password is exempt from its address's limit. On the same port it
    /// is exempt from both, so not even a guesser behind its own NAT locks it out.
    pub(super) fn is_throttled(&self, login: Login, source: SocketAddr) -> bool {
        let address = origin(source.ip());
        if self.proven.get(&(address, login, source.port())).is_some() {
            return false;
        }
        let mut ports = self.proven.0.range((address, login, 0)..=(address, login, u16::MAX));
        PER_LOGIN.is_reached(self.by_login.get(&(address, login)))
            || ports.next().is_none() && PER_ADDRESS.is_reached(self.by_address.get(&address))
    }

    pub(super) fn succeed(&mut self, login: Login, source: SocketAddr) {
        let address = origin(source.ip());
        self.proven.set((address, login, source.port()), Instant::now());
        // A phone may come back from another port.
        let ports = (address, login, 0)..=(address, login, u16::MAX);
        while let Some((&phone, _)) = self.outdated.0.range(ports.clone()).next() {
            self.outdated.0.remove(&phone);
        }
    }

    pub(super) fn is_outdated(&self, login: Login, source: SocketAddr) -> bool {
        self.is_watched(login)
            && self.outdated.get(&(origin(source.ip()), login, source.port())).is_some()
    }

    /// Counts a failure. True if it exceeds a limit and is to be logged.
    pub(super) fn fail(&mut self, login: Login, source: SocketAddr) -> bool {
        let (address, now) = (origin(source.ip()), Instant::now());
        let phone = (address, login, source.port());
        if self.proven.0.remove(&phone).is_some() {
            self.outdated.set(phone, now);
        }
        self.watched.set(login, now);
        if !self.is_throttled(login, source) {
            PER_LOGIN.charge(&mut self.by_login, (address, login));
            PER_ADDRESS.charge(&mut self.by_address, address);
            return false;
        }
        if self.outdated.get(&phone).is_none() {
            self.guessers.set(address, now);
        }
        let is_due = self.logged.get(&address).is_none_or(|at| at.elapsed() >= LOG_INTERVAL);
        if is_due {
            self.logged.set(address, now);
        }
        is_due
    }

    pub(super) fn is_watched(&self, login: Login) -> bool {
        self.watched.get(&login).is_some_and(|at| at.elapsed() < QUIET)
    }

    /// Whether any phone has authenticated from this address.
    pub(super) fn has_phones(&self, address: IpAddr) -> bool {
        let address = origin(address);
        let next = self.proven.0.range((address, Login::default(), 0)..).next();
        next.is_some_and(|((found, ..), _)| *found == address)
    }

    pub(super) fn guessers(&self) -> Vec<IpAddr> {
        let recent = self.guessers.0.iter().filter(|(_, at)| at.elapsed() < QUIET);
        recent.map(|(address, _)| *address).collect()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_guesser_gets_two_attempts_a_minute_and_is_forgotten_when_quiet() {
        let (mut throttle, login) = (Throttle::default(), Login::new("101"));
        let (mut checked, mut logged) = (0, 0);
        for second in 0..3_600 {
            let source = format!("[2001:db8::{second}]:{second}").parse().unwrap();
            checked += u32::from(!throttle.is_throttled(login, source));
            logged += u32::from(throttle.fail(login, source));
            advance(Duration::from_secs(1)).await;
        }
        assert_eq!(checked, PER_LOGIN.burst + 119);
        assert!((300..=360).contains(&logged), "{logged}");
        assert!(throttle.is_watched(login) && throttle.guessers().len() == 1);
        advance(QUIET).await;
        assert!(!throttle.is_watched(login) && throttle.guessers().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_flood_of_addresses_neither_fills_memory_nor_frees_a_guesser() {
        let (mut throttle, login) = (Throttle::default(), Login::new("101"));
        let guesser = "192.0.2.1:5060".parse().unwrap();
        for _ in 0..PER_LOGIN.burst {
            throttle.fail(login, guesser);
        }
        for number in 0..3 * FAILURES_MAX as u32 {
            throttle.fail(Login::new(&number.to_string()), (number.to_be_bytes(), 5060).into());
        }
        let sizes =
            [throttle.by_login.0.len(), throttle.by_address.0.len(), throttle.watched.0.len()];
        assert!(sizes.iter().all(|size| *size <= FAILURES_MAX), "{sizes:?}");
        assert!(throttle.is_throttled(login, guesser));
    }
}
