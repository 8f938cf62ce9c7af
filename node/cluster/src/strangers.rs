//! Rate limits for peers that have not yet proved their membership.
//!
//! A handshake costs two signatures and some memory, a request at the door more. Each source has an
//! allowance that refills over time. Members are refunded at once, so that a whole site behind one
//! address is not throttled. All unknown sources together get a share of the node's time: the same
//! thread runs calls, and members' probes wait in the same socket.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use std::time::Duration;
use tokio::time::Instant;

/// Connections with strangers at a time, from their first packet until QUIC has forgotten them.
/// Each costs 64 KB at most, so all of them 8 MB. Further packets are ignored, and QUIC repeats
/// them.
pub const QUIC_HANDSHAKES: usize = 128;

/// Extra slots for connections from members' addresses, so that strangers cannot lock them out.
pub const QUIC_HANDSHAKES_KNOWN: usize = 32;

/// With this many strangers or more, a new one must first validate its address.
pub const QUIC_HANDSHAKES_UNVALIDATED: usize = 32;

/// Handshakes, and questions at the door, that strangers of one address (in IPv6: of one site) may
/// begin at once: half of all places. What turns out to be a member does not count.
pub const STRANGER_BURST: u32 = 64;

/// How long it takes until they may begin another: a handshake costs a router 25 ms, and so a fifth
/// of its time at most.
pub const STRANGER_INTERVAL: Duration = Duration::from_millis(125);

/// Most source addresses tracked separately; further ones share one allowance. They are forgotten
/// within 8 s.
pub const STRANGER_SOURCES: usize = 1_024;

/// Answering the hellos of unknown sources may take one part in this many of the node's time. The
/// rest of their handshakes costs about as much again.
const TIME_SHARE: u32 = 10;

/// How much of that time they may use at once: well within `PROBE_CHECK_MS`.
const TIME_BURST: Duration = Duration::from_millis(100);

/// The decision on an incoming handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Admission {
    /// It begins.
    Begin,
    /// The peer must validate its address first, which costs this node nothing.
    Prove,
    /// It gets no answer. QUIC asks again by itself.
    Ignore,
}

/// Where strangers come from: an IPv4 address, or what a site has of IPv6, 64 bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    V4(u32),
    V6(u64),
    /// All sources that do not fit into the table.
    Others,
}

impl Source {
    fn of(address: SocketAddr) -> Self {
        match address.ip().to_canonical() {
            IpAddr::V4(address) => Self::V4(address.to_bits()),
            IpAddr::V6(address) => Self::V6((address.to_bits() >> 64) as u64),
        }
    }
}

/// Whether two addresses count as one source.
pub(super) fn is_one_source(one: SocketAddr, other: SocketAddr) -> bool {
    Source::of(one) == Source::of(other)
}

/// What each source has cost lately.
#[derive(Debug, Default)]
pub(super) struct Strangers {
    /// When each source's allowance is full again, kept separately for validated and unvalidated
    /// addresses. Spoofing an address only uses up its unvalidated allowance.
    costs: BTreeMap<(Source, bool), Instant>,
    /// When the time spent on hellos is paid off.
    spent_until: Option<Instant>,
}

impl Strangers {
    /// Decides on a handshake, given how many strangers are being served. `is_known` means that a
    /// member was seen at that address, so it may use the reserved slots.
    pub(super) fn admit(
        &mut self,
        now: Instant,
        from: SocketAddr,
        is_proved: bool,
        is_known: bool,
        crowd: usize,
    ) -> Admission {
        let room = QUIC_HANDSHAKES + if is_known { QUIC_HANDSHAKES_KNOWN } else { 0 };
        let is_spent = self.spent_until.is_some_and(|until| until > now + TIME_BURST * TIME_SHARE);
        match is_proved {
            _ if crowd >= room => Admission::Ignore,
            false if is_spent || crowd >= QUIC_HANDSHAKES_UNVALIDATED => Admission::Prove,
            true if is_spent && !is_known => Admission::Ignore,
            false if !self.charge(now, from, false, is_known) => Admission::Prove,
            true if !self.charge(now, from, true, is_known) => Admission::Ignore,
            _ => Admission::Begin,
        }
    }

    /// Notes how long the answer to a hello took.
    pub(super) fn spend(&mut self, began: Instant, took: Duration) {
        // Any longer, and the node was frozen.
        let cost = took.min(TIME_BURST) * TIME_SHARE;
        self.spent_until = Some(self.spent_until.map_or(began, |until| until.max(began)) + cost);
    }

    /// Whether this source may make a request at the door.
    pub(super) fn may_ask(&mut self, now: Instant, from: SocketAddr) -> bool {
        self.charge(now, from, true, false)
    }

    /// Refunds the cost of a peer that turned out to be a member.
    pub(super) fn forgive(&mut self, from: SocketAddr) {
        for is_proved in [false, true] {
            if let Some(until) = self.costs.get_mut(&(Source::of(from), is_proved)) {
                *until = until.checked_sub(STRANGER_INTERVAL).unwrap_or(*until);
            }
        }
    }

    fn charge(&mut self, now: Instant, from: SocketAddr, is_proved: bool, is_known: bool) -> bool {
        let mut source = (Source::of(from), is_proved);
        if self.costs.len() >= STRANGER_SOURCES && !self.costs.contains_key(&source) {
            self.costs.retain(|_, until| *until > now);
            if self.costs.len() >= STRANGER_SOURCES && !is_known {
                source.0 = Source::Others;
            }
        }
        let until = self.costs.get(&source).copied().unwrap_or(now).max(now) + STRANGER_INTERVAL;
        let is_allowed = until <= now + STRANGER_INTERVAL * STRANGER_BURST;
        if is_allowed {
            self.costs.insert(source, until);
        }
        is_allowed
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn address(text: &str) -> SocketAddr {
        SocketAddr::new(text.parse().unwrap(), 4_000)
    }

    /// How many handshakes begin of so many at once.
    fn begun(
        strangers: &mut Strangers,
        now: Instant,
        from: &str,
        is_proved: bool,
        count: u32,
    ) -> u32 {
        let from = address(from);
        let admit = |_: &u32| strangers.admit(now, from, is_proved, false, 0) == Admission::Begin;
        (0..count).filter(admit).count() as u32
    }

    #[tokio::test(start_paused = true)]
    async fn each_source_has_an_allowance_that_comes_back() {
        let (mut strangers, now) = (Strangers::default(), Instant::now());
        assert_eq!(begun(&mut strangers, now, "192.0.2.1", true, 10_000), STRANGER_BURST);
        assert_eq!(begun(&mut strangers, now, "::ffff:192.0.2.1", true, 1), 0, "the same address");
        assert_eq!(begun(&mut strangers, now, "192.0.2.2", true, 1), 1);
        assert_eq!(begun(&mut strangers, now, "2001:db8::1", true, 10_000), STRANGER_BURST);
        assert_eq!(begun(&mut strangers, now, "2001:db8::ffff:1", true, 1), 0, "the same site");
        assert_eq!(begun(&mut strangers, now, "2001:db8:0:1::1", true, 1), 1);
        let later = now + STRANGER_INTERVAL * 3;
        assert_eq!(begun(&mut strangers, later, "192.0.2.1", true, 10), 3);
    }

    #[tokio::test(start_paused = true)]
    async fn many_sources_together_get_a_share_of_the_time_on_any_machine() {
        for hello in [1, 25].map(Duration::from_millis) {
            let (mut strangers, start) = (Strangers::default(), Instant::now());
            let (mut now, mut spent) = (start, Duration::ZERO);
            for number in 0..10_000 {
                let from = address(&format!("192.0.2.{}", number % 250));
                if strangers.admit(now, from, true, false, 0) == Admission::Begin {
                    strangers.spend(now, hello);
                    spent += hello;
                }
                let member = address("198.51.100.1");
                assert_eq!(strangers.admit(now, member, true, true, 0), Admission::Begin);
                strangers.forgive(member);
                now += hello;
            }
            let share = (now - start) / TIME_SHARE;
            assert!((share..=share + TIME_BURST + hello).contains(&spent), "{spent:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_forged_address_costs_its_owner_a_proof_and_no_more() {
        let (mut strangers, now, victim) =
            (Strangers::default(), Instant::now(), address("192.0.2.1"));
        begun(&mut strangers, now, "192.0.2.1", false, 10_000);
        assert_eq!(strangers.admit(now, victim, false, false, 0), Admission::Prove);
        assert_eq!(strangers.admit(now, victim, true, false, 0), Admission::Begin);
        assert_eq!(
            strangers.admit(now, victim, false, false, QUIC_HANDSHAKES_UNVALIDATED),
            Admission::Prove
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_site_of_members_behind_one_address_is_not_held_up() {
        let (mut strangers, now, site) =
            (Strangers::default(), Instant::now(), address("192.0.2.1"));
        for _ in 0..1_000 {
            assert_eq!(strangers.admit(now, site, true, false, 0), Admission::Begin);
            strangers.forgive(site);
        }
        // Strangers have taken all places, but for those that are kept for members.
        assert_eq!(strangers.admit(now, site, true, false, QUIC_HANDSHAKES), Admission::Ignore);
        assert_eq!(strangers.admit(now, site, true, true, QUIC_HANDSHAKES), Admission::Begin);
    }

    #[tokio::test(start_paused = true)]
    async fn sources_are_bounded_and_a_known_one_keeps_its_own_allowance() {
        let (mut strangers, now) = (Strangers::default(), Instant::now());
        for n in 0..20_000_u32 {
            let from = SocketAddr::new(IpAddr::V4(std::net::Ipv4Addr::from_bits(n)), 1);
            strangers.admit(now, from, true, false, 0);
        }
        assert!(strangers.costs.len() <= STRANGER_SOURCES + 2, "{}", strangers.costs.len());
        assert_eq!(strangers.admit(now, address("192.0.2.1"), true, false, 0), Admission::Ignore);
        assert_eq!(strangers.admit(now, address("192.0.2.1"), true, true, 0), Admission::Begin);
        let later = now + Duration::from_secs(60);
        assert_eq!(strangers.admit(later, address("192.0.2.2"), true, false, 0), Admission::Begin);
        assert_eq!(strangers.costs.len(), 1, "what is over is forgotten");
    }
}
