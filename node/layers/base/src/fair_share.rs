//! Hands out places: what only some can have at a time, such as a turn at converting sound.
//!
//! One rule holds everywhere: **a tenant gets another place while it has fewer than are free beyond
//! the reserve.** A single tenant gets half of them, two get a third each, eight a ninth each, and
//! there is always a place for the next one. Nobody has to guess what a tenant may need. Switches
//! and the operator get any free place. Network switches share their buffers in the same way
//! (Choudhury and Hahne, "Dynamic queue length thresholds").

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Mutex, MutexGuard};

use fipple_cluster::net::Locked;
use fipple_protocol::peer::Refusal;
use tokio::sync::oneshot;

/// Who wants a place.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Who {
    /// A switch. Phones and callers wait for its answer.
    Switch,
    /// The operator, who has to get in when everything is busy.
    Operator,
    /// An account, by its ID.
    Account(String),
    /// A client that has not authenticated: see [`Who::at`].
    Address(IpAddr),
}

impl Who {
    /// The sender at this address. With IPv6, a site has a whole /64 network.
    pub fn at(address: IpAddr) -> Self {
        Self::Address(match address.to_canonical() {
            IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits() >> 64 << 64).into(),
            ip => ip,
        })
    }

    fn is_tenant(&self) -> bool {
        matches!(self, Self::Account(_) | Self::Address(_))
    }
}

/// The places of one kind. Cloning is cheap: clones are the same places.
#[derive(Clone)]
pub struct Shares {
    inner: Arc<Inner>,
}

struct Inner {
    /// What a place is for, as in "all 4 places for uploads are taken".
    purpose: &'static str,
    places: usize,
    reserve: usize,
    taken: Mutex<Taken>,
}

#[derive(Default)]
struct Taken {
    all: usize,
    by_whom: BTreeMap<Who, usize>,
    /// Who waits, the next one first. Callers limit this: each waiting one is a request.
    waiting: VecDeque<Waiting>,
}

/// One of those who wait, with all places that it waits for.
struct Waiting {
    who: Who,
    turns: VecDeque<oneshot::Sender<Share>>,
}

/// A place, until it is dropped.
#[must_use]
pub struct Share {
    shares: Shares,
    who: Who,
}

impl Shares {
    /// `purpose` is what follows "places for" in errors. Tenants never get the last `reserve`
    /// places.
    pub fn new(purpose: &'static str, places: usize, reserve: usize) -> Self {
        Self { inner: Arc::new(Inner { purpose, places, reserve, taken: Mutex::default() }) }
    }

    /// Takes a place at once.
    ///
    /// # Errors
    /// [`Refusal::Overloaded`] if there is none for this one at the moment. REST turns it into 429
    /// with `Retry-After`.
    pub fn take(&self, who: Who) -> Result<Share, Refusal> {
        self.give(&mut self.taken(), &who)?;
        Ok(Share { shares: self.clone(), who })
    }

    /// Waits for a place. Those who wait take turns, however many places each of them waits for.
    pub async fn turn(&self, who: Who) -> Share {
        loop {
            let turn = {
                let mut taken = self.taken();
                if self.give(&mut taken, &who).is_ok() {
                    return Share { shares: self.clone(), who };
                }
                taken.wait(&who)
            };
            // The other end is only dropped with a place.
            if let Ok(share) = turn.await {
                return share;
            }
        }
    }

    fn taken(&self) -> MutexGuard<'_, Taken> {
        self.inner.taken.locked()
    }

    /// The rule.
    fn has_place(&self, taken: &Taken, who: &Who) -> bool {
        let free = self.inner.places - taken.all;
        match who.is_tenant() {
            true => taken.of(who) < free.saturating_sub(self.inner.reserve),
            false => free > 0,
        }
    }

    fn give(&self, taken: &mut Taken, who: &Who) -> Result<(), Refusal> {
        let Inner { purpose, places, .. } = *self.inner;
        if self.has_place(taken, who) {
            taken.add(who);
            return Ok(());
        }
        let detail = match taken.of(who) {
            0 => format!("all {places} places for {purpose} are taken at this node"),
            own => format!(
                "you have {own} of the {places} places for {purpose} at this node, and others need \
                 the rest"
            ),
        };
        Err(Refusal::Overloaded { detail })
    }

    /// Gives free places to those who wait.
    fn go_on(&self) {
        while let Some((turn, who)) = self.next() {
            // If the waiter has just given up, the share is dropped and goes to the next one.
            drop(turn.send(Share { shares: self.clone(), who }));
        }
    }

    /// Takes a place for the next one who waits and can have it.
    fn next(&self) -> Option<(oneshot::Sender<Share>, Who)> {
        let mut taken = self.taken();
        taken.forget_gone();
        let at = taken.waiting.iter().position(|one| self.has_place(&taken, &one.who))?;
        let mut next = taken.waiting.remove(at)?;
        let (turn, who) = (next.turns.pop_front()?, next.who.clone());
        if !next.turns.is_empty() {
            taken.line_up(next);
        }
        self.give(&mut taken, &who).ok()?;
        Some((turn, who))
    }
}

impl Taken {
    fn of(&self, who: &Who) -> usize {
        self.by_whom.get(who).copied().unwrap_or_default()
    }

    fn add(&mut self, who: &Who) {
        self.all += 1;
        *self.by_whom.entry(who.clone()).or_default() += 1;
    }

    fn remove(&mut self, who: &Who) {
        self.all -= 1;
        if let Some(own) = self.by_whom.get_mut(who) {
            *own -= 1;
            if *own == 0 {
                self.by_whom.remove(who);
            }
        }
        // It has just had a turn.
        if let Some(at) = self.waiting.iter().position(|one| one.who == *who)
            && let Some(one) = self.waiting.remove(at)
        {
            self.line_up(one);
        }
    }

    fn wait(&mut self, who: &Who) -> oneshot::Receiver<Share> {
        self.forget_gone();
        let (turn, its_turn) = oneshot::channel();
        match self.waiting.iter_mut().find(|one| one.who == *who) {
            Some(one) => one.turns.push_back(turn),
            None => self.line_up(Waiting { who: who.clone(), turns: [turn].into() }),
        }
        its_turn
    }

    /// Tenants queue up. Nobody else has to.
    fn line_up(&mut self, one: Waiting) {
        match one.who.is_tenant() {
            true => self.waiting.push_back(one),
            false => self.waiting.push_front(one),
        }
    }

    /// Forgets who does not wait any longer.
    fn forget_gone(&mut self) {
        self.waiting.retain_mut(|one| {
            one.turns.retain(|turn| !turn.is_closed());
            !one.turns.is_empty()
        });
    }
}

impl Share {
    /// Lets the place count for somebody else, when a client has said who it is.
    ///
    /// # Errors
    /// As for [`Shares::take`]. The place then counts as before.
    pub fn pass_to(&mut self, who: Who) -> Result<(), Refusal> {
        if who == self.who {
            return Ok(());
        }
        let mut taken = self.shares.taken();
        taken.remove(&self.who);
        let given = self.shares.give(&mut taken, &who);
        match given {
            Ok(()) => self.who = who,
            Err(_) => taken.add(&self.who),
        }
        drop(taken);
        self.shares.go_on();
        given
    }

    /// Whether somebody else waits for a place of its kind.
    pub fn is_wanted(&self) -> bool {
        let mut taken = self.shares.taken();
        taken.forget_gone();
        taken.waiting.iter().any(|one| one.who != self.who)
    }

    /// Whether more than a third of the places of its kind are taken.
    pub fn is_scarce(&self) -> bool {
        3 * self.shares.taken().all > self.shares.inner.places
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.shares.taken().remove(&self.who);
        self.shares.go_on();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn account(name: impl ToString) -> Who {
        Who::Account(name.to_string())
    }

    /// How many places each of these gets if all take as many as they can, one after the other.
    fn greedy(shares: &Shares, tenants: usize) -> (Vec<usize>, Vec<Share>) {
        let (mut counts, mut taken) = (vec![0; tenants], Vec::new());
        loop {
            let before = taken.len();
            for (tenant, count) in counts.iter_mut().enumerate() {
                if let Ok(share) = shares.take(account(tenant)) {
                    taken.push(share);
                    *count += 1;
                }
            }
            if taken.len() == before {
                return (counts, taken);
            }
        }
    }

    #[test]
    fn greedy_tenants_have_equal_shares_and_leave_one_for_the_next() {
        for (tenants, each) in [(1, 45), (2, 30), (8, 10)] {
            let shares = Shares::new("tests", 100, 10);
            let (counts, _taken) = greedy(&shares, tenants);
            assert_eq!(counts, vec![each; tenants]);
            let next = shares.take(account("next"));
            assert!(next.is_ok());
            assert!(shares.take(account(0)).is_err());
        }
    }

    #[test]
    fn the_reserve_is_for_switches_and_the_operator() {
        let shares = Shares::new("tests", 8, 2);
        let (counts, taken) = greedy(&shares, 6);
        assert_eq!(counts, [1; 6]);
        let refusal = shares.take(account("next")).err().unwrap().to_string();
        assert!(refusal.contains("all 8 places for tests"), "{refusal}");
        let refusal = shares.take(account(0)).err().unwrap().to_string();
        assert!(refusal.contains("you have 1 of the 8 places for tests"), "{refusal}");
        let reserved = [Who::Switch, Who::Operator].map(|who| shares.take(who).unwrap());
        assert!(shares.take(Who::Switch).is_err());
        drop((taken, reserved));
        assert_eq!(greedy(&shares, 1).0, [3]);
    }

    #[tokio::test]
    async fn who_waits_for_much_delays_nobody() {
        let shares = Shares::new("tests", 1, 0);
        let mut held = Some(shares.turn(account("a")).await);
        // In this order, and some have several wishes.
        let wishes = ["a", "a", "a", "b", "b", "c"].map(account);
        let mut waiting: Vec<_> =
            wishes.iter().map(|who| Box::pin(shares.turn(who.clone()))).collect();
        let mut switch = Box::pin(shares.turn(Who::Switch));
        assert!(waiting.iter_mut().all(|one| one.now_or_never().is_none()));
        assert!((&mut switch).now_or_never().is_none());
        drop(held.take());
        held = switch.now_or_never();
        assert!(held.is_some(), "a switch does not queue up");
        let mut order = Vec::new();
        while !waiting.is_empty() {
            drop(held.take());
            waiting.retain_mut(|one| match one.now_or_never() {
                None => true,
                Some(share) => {
                    order.push(share.who.clone());
                    held = Some(share);
                    false
                }
            });
            assert!(held.is_some(), "the place is lost");
        }
        assert_eq!(order, ["b", "c", "a", "b", "a", "a"].map(account));
    }

    #[tokio::test]
    async fn a_place_is_not_lost_when_who_waits_gives_up() {
        let shares = Shares::new("tests", 1, 0);
        let held = shares.turn(account("a")).await;
        let mut waiting = ["b", "c", "d"].map(|who| Box::pin(shares.turn(account(who))));
        assert!(waiting.iter_mut().all(|one| one.now_or_never().is_none()));
        let [given_up, has_its_turn, last] = waiting;
        drop(given_up);
        drop(held);
        // It was given its place, and does not take it.
        drop(has_its_turn);
        assert_eq!(last.now_or_never().unwrap().who, account("d"));
        assert!(shares.take(account("a")).is_ok(), "all have given their places back");
    }

    #[test]
    fn a_place_counts_for_whoever_the_client_turns_out_to_be() {
        let shares = Shares::new("tests", 4, 0);
        let site = Who::at("192.0.2.7".parse().unwrap());
        let mut first = shares.take(site.clone()).unwrap();
        first.pass_to(account("a")).unwrap();
        let _second = shares.take(account("a")).unwrap();
        assert!(shares.take(account("a")).is_err());
        let mut third = shares.take(site.clone()).unwrap();
        assert!(third.pass_to(account("a")).is_err());
        assert_eq!(third.who, site, "it still has its place");
        drop((first, third));
        assert_eq!(shares.taken().all, 1);
    }

    #[test]
    fn a_site_with_ipv6_is_one_client() {
        let at = |address: &str| Who::at(address.parse().unwrap());
        assert_eq!(at("2001:db8::1"), at("2001:db8::7:1"));
        assert_ne!(at("2001:db8::1"), at("2001:db8:0:1::1"));
        assert_eq!(at("::ffff:192.0.2.1"), at("192.0.2.1"));
        assert_ne!(at("192.0.2.1"), at("192.0.2.2"));
    }
}
