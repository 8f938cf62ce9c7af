//! Which machine of a pair serves, and whose copy of the calls counts.

use serde::{Deserialize, Serialize};

/// How long a partner's claim counts. It is shorter than VRRP needs to notice a death, so it delays
/// no takeover.
pub const CLAIM_VALID_MS: u64 = 700;

/// How old a copy may be when it is restored. By then people have hung up.
pub const COPY_VALID_MS: u64 = 120_000;

/// How long a standby that was cut off waits for its partner to speak up.
const RETURN_PAUSE_MS: u64 = 2_000;

/// After this long with the address while its partner serves, a standby concludes that VRRP does
/// not get through.
const RIVALRY_MAX_MS: u64 = 2_000;

/// How long it then stays out of VRRP. Each new attempt disturbs the calls for a moment.
const ABSTAIN_MS: u64 = 300_000;

/// What a machine tells its partner, several times a second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Claim {
    /// The term that its copy is from.
    pub term: u64,
    /// The last term in which it has served.
    pub served: u64,
    /// Whether it serves now.
    pub is_serving: bool,
    /// Whether it has a copy of the calls that is recent enough to be restored.
    pub has_copy: bool,
    /// Whether its FreeSWITCH is ready for calls.
    pub is_fit: bool,
}

impl Claim {
    /// Whether the copy goes from this machine to the other. In a tie it goes nowhere.
    pub fn leads(self, other: Self) -> bool {
        let order = |it: Self| (it.has_copy, it.term, it.served);
        order(self) > order(other)
    }

    fn highest(self) -> u64 {
        self.term.max(self.served)
    }
}

/// Whether VRRP has given a machine the address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Address {
    /// It has not.
    #[default]
    Absent,
    /// It has, and the router is being asked.
    Unconfirmed,
    /// It has, but the router does not answer: it is off, or this machine is cut off.
    CutOff,
    /// It has, and the router answers.
    Confirmed,
}

/// How much a machine wants the address. If both have it, the higher rank keeps it. A machine never
/// takes it from a partner that it hears.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Rank {
    /// It gives the address up.
    #[default]
    Unfit,
    /// It would take it.
    Standby,
    /// It serves.
    Serving,
    /// It has taken over, and its partner may not know that yet.
    Fresh,
}

/// What a machine knows at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sight {
    /// A clock that nobody sets.
    pub now_ms: u64,
    /// From VRRP.
    pub address: Address,
    /// Whether its FreeSWITCH is ready for calls.
    pub is_fit: bool,
    /// See [`Claim::has_copy`].
    pub has_copy: bool,
    /// None if no claim has come for [`CLAIM_VALID_MS`].
    pub partner: Option<Claim>,
    /// Whether both have the same copy, as far as this machine knows.
    pub is_synced: bool,
    /// Whether its own IP address is lower than its partner's. That one has the odd terms, so no
    /// term is taken twice.
    pub is_first: bool,
    /// Whether a planned move is due.
    pub wants_move: bool,
}

/// What a machine has to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Restore the copy in this term, and then admit nodes.
    TakeOver(u64),
    /// Kill FreeSWITCH. A clean stop would hang up and book calls that continue elsewhere.
    Fence,
}

/// One machine's role. What is serialized has to survive a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pair {
    term: u64,
    served: u64,
    /// The highest term that it has heard of.
    highest: u64,
    /// None on a standby.
    #[serde(skip)]
    serving: Option<Rank>,
    #[serde(skip)]
    waits_until_ms: u64,
    #[serde(skip)]
    rival_since_ms: Option<u64>,
    #[serde(skip)]
    abstains_until_ms: Option<u64>,
}

impl Pair {
    /// Continues the term in which an earlier keeper has left FreeSWITCH running.
    pub fn resume(&mut self, term: u64, rank: Rank) {
        (self.term, self.served, self.highest) = (term, term, self.highest.max(term));
        self.serving = Some(rank.max(Rank::Serving));
    }

    /// Notes that its copy has been replaced by the partner's.
    pub fn followed(&mut self, term: u64) {
        self.term = term;
    }

    /// Whether it serves.
    pub fn is_serving(&self) -> bool {
        self.serving.is_some()
    }

    /// See [`Claim::served`].
    pub fn served(&self) -> u64 {
        self.served
    }

    /// Whether it stays out of VRRP, because that does not reach it although its partner does.
    pub fn abstains(&self) -> bool {
        self.abstains_until_ms.is_some()
    }

    /// What to tell the partner.
    pub fn claim(&self, sight: &Sight) -> Claim {
        let (term, served, is_serving) = (self.term, self.served, self.is_serving());
        let (has_copy, is_fit) = (sight.has_copy || is_serving, sight.is_fit);
        Claim { term, served, is_serving, has_copy, is_fit }
    }

    /// What to tell VRRP.
    pub fn rank(&self, sight: &Sight) -> Rank {
        let standby = if sight.is_fit && !self.abstains() { Rank::Standby } else { Rank::Unfit };
        self.serving.unwrap_or(standby)
    }

    /// Call it whenever the sight changes, and several times a second.
    pub fn step(&mut self, sight: &Sight) -> Option<Action> {
        self.highest = self.highest.max(sight.partner.map_or(0, Claim::highest));
        if self.is_serving() { self.serve(sight) } else { self.stand_by(sight) }
    }

    fn serve(&mut self, sight: &Sight) -> Option<Action> {
        let follower = sight.partner.filter(|it| !it.is_serving && it.term == self.term);
        if follower.is_some() {
            self.serving = Some(Rank::Serving);
        }
        let is_overtaken = sight.partner.is_some_and(|partner| partner.highest() > self.term);
        let has_successor = follower.is_some_and(|it| it.is_fit && it.has_copy);
        let hands_over = has_successor && (!sight.is_fit || sight.wants_move && sight.is_synced);
        (sight.address == Address::Absent || is_overtaken || hands_over).then(|| {
            self.serving = None;
            Action::Fence
        })
    }

    fn stand_by(&mut self, sight: &Sight) -> Option<Action> {
        let Sight { now_ms, address, partner, .. } = *sight;
        let is_served = partner.is_some_and(|partner| partner.is_serving);
        let is_rival = is_served && address != Address::Absent;
        self.rival_since_ms = is_rival.then(|| self.rival_since_ms.unwrap_or(now_ms));
        if self.rival_since_ms.is_some_and(|since_ms| now_ms > since_ms + RIVALRY_MAX_MS) {
            self.abstains_until_ms = Some(now_ms + ABSTAIN_MS);
        }
        self.abstains_until_ms.take_if(|until_ms| !is_served || now_ms > *until_ms);
        // The router only tells a dead partner from a cut cable. With a partner that is heard,
        // there is no split to guard against.
        if address == Address::CutOff && partner.is_none() {
            self.waits_until_ms = now_ms + RETURN_PAUSE_MS;
        }
        let is_behind = !sight.is_synced && partner.is_some_and(|it| it.leads(self.claim(sight)));
        let has_address = matches!(address, Address::Confirmed | Address::CutOff)
            && now_ms >= self.waits_until_ms;
        (has_address && sight.is_fit && !is_served && !is_behind).then(|| {
            let next = self.highest.max(self.term) + 1;
            self.resume(next + u64::from((next % 2 == 1) != sight.is_first), Rank::Fresh);
            Action::TakeOver(self.term)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const READY: Sight = Sight {
        now_ms: 10_000,
        address: Address::Confirmed,
        is_fit: true,
        has_copy: true,
        partner: None,
        is_synced: true,
        is_first: true,
        wants_move: false,
    };

    fn serving(term: u64) -> Pair {
        let mut pair = Pair::default();
        pair.resume(term, Rank::Fresh);
        pair
    }

    fn follower(term: u64) -> Option<Claim> {
        Some(Claim { term, has_copy: true, is_fit: true, ..Claim::default() })
    }

    #[test]
    fn machines_that_do_not_see_each_other_take_different_terms() {
        for (is_first, term) in [(true, 5), (false, 4)] {
            let mut pair = Pair::default();
            pair.followed(3);
            assert_eq!(pair.step(&Sight { is_first, ..READY }), Some(Action::TakeOver(term)));
        }
    }

    #[test]
    fn a_standby_that_was_cut_off_lets_its_partner_speak_first() {
        let mut pair = Pair::default();
        assert_eq!(pair.step(&Sight { address: Address::CutOff, ..READY }), None);
        assert_eq!(pair.step(&Sight { now_ms: 11_000, ..READY }), None);
        assert_eq!(pair.step(&Sight { now_ms: 12_000, ..READY }), Some(Action::TakeOver(1)));
    }

    #[test]
    fn without_a_router_a_standby_takes_over_only_if_it_hears_that_its_partner_does_not_serve() {
        let active = Some(serving(1).claim(&READY));
        for (partner, action) in
            [(None, None), (active, None), (follower(0), Some(Action::TakeOver(1)))]
        {
            let sight = Sight { address: Address::CutOff, partner, ..READY };
            assert_eq!(Pair::default().step(&sight), action);
        }
    }

    #[test]
    fn a_standby_gives_up_the_address_while_it_hears_its_partner_serve() {
        let (mut pair, partner) = (Pair::default(), Some(serving(1).claim(&READY)));
        for now_ms in [0, 3_000] {
            assert_eq!(pair.step(&Sight { now_ms, partner, ..READY }), None);
        }
        assert_eq!(pair.rank(&READY), Rank::Unfit);
        pair.step(&Sight { address: Address::Absent, ..READY });
        assert_eq!(pair.rank(&READY), Rank::Standby);
    }

    #[test]
    fn a_dead_switch_is_handed_over_only_to_a_partner_that_can_take_it() {
        let crashed = Sight { is_fit: false, ..READY };
        let unfit = follower(1).map(|it| Claim { is_fit: false, ..it });
        for (partner, action) in
            [(None, None), (unfit, None), (follower(0), None), (follower(1), Some(Action::Fence))]
        {
            assert_eq!(serving(1).step(&Sight { partner, ..crashed }), action);
        }
    }

    #[test]
    fn the_lower_term_yields_and_a_followed_one_no_longer_outranks() {
        let (mut old, mut new) = (serving(1), serving(2));
        assert_eq!(new.step(&Sight { partner: Some(old.claim(&READY)), ..READY }), None);
        assert_eq!(new.rank(&READY), Rank::Fresh);
        let partner = Some(new.claim(&READY));
        assert_eq!(old.step(&Sight { partner, ..READY }), Some(Action::Fence));
        new.step(&Sight { partner: follower(2), ..READY });
        assert_eq!(new.rank(&READY), Rank::Serving);
    }
}
