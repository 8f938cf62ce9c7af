//! One machine's half of a pair. The rules are in [`fipple_protocol::pair`].
//!
//! This module feeds them, and carries out takeovers and fencing. The keepers talk over a `link`.
//! In each `session` one of them is the `mirror` of the other's calls and `files`, and `books`
//! passes on the CDRs and bookings that are settled between them.

pub(super) mod books;
mod files;
mod link;
mod mirror;
mod session;

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Mutex;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_cluster::net::activity::tcp_connections;
use fipple_pbx::catalog::PairMachine;
use fipple_protocol::pair::{Action, Address, CLAIM_VALID_MS, Claim, Custody, Pair, Sight};
use fipple_services::managed::folder::{File, Process};
use fipple_services::managed::pair::{PairReport, Readiness, Role, Vrrp};
use fipple_services::managed::problem::Problem;
use fipple_store::retention::fingerprint;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};

use super::Keeper;
use super::addresses::Interfaces;
use super::plan::Plan;
use super::recovery::State;

/// Each of these delays a takeover.
const ROUND: Duration = Duration::from_millis(40);

/// How long keepalived may take to give up the address.
const RELEASE_TIMEOUT: Duration = Duration::from_millis(250);

/// A standby whose copy is older lags.
const LAG_MAX: Duration = Duration::from_secs(5);

/// How long a standby may be missing without a notice: longer than a restart of FreeSWITCH.
const NOTICE_DELAY: Duration = Duration::from_secs(10);

/// How long a new keeper takes to read the legs that its predecessor may have shared, and the VRRP
/// process to reset connections after a takeover.
const SETTLING: Duration = Duration::from_secs(3);

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Memory {
    /// Identifies the switch that it is about. The terms of one that this machine had before would
    /// outrank its new partner's.
    switch: Option<String>,
    pair: Pair,
    custody: Custody,
    /// The last of its terms whose balances have been set aside.
    wound_up: u64,
}

impl File for Memory {
    const NAME: &str = "pair.json";
}

/// What the pair's tasks share.
#[derive(Default)]
pub(super) struct Half(Mutex<Shared>);

#[derive(Default)]
struct Shared {
    memory: Memory,
    /// Whether this keeper knows by now which of its predecessor's legs are left.
    has_settled: bool,
    sight: Sight,
    partner: Option<(Claim, Instant)>,
    /// The last moment of which both are known to have everything.
    synced_at: Option<Instant>,
    /// The same, if the standby has no balances of its own to hand over.
    agreed_at: Option<Instant>,
    /// Since when the pair has lacked a ready standby.
    exposed_since: Option<Instant>,
    problems: Vec<Problem>,
    /// Why the last session has ended, or none could begin.
    link_failure: Option<fipple_base::message::Message>,
}

impl Shared {
    fn claim(&self) -> Claim {
        self.memory.pair.claim(&self.sight)
    }

    fn may_claim_lost_legs(&self) -> bool {
        !self.has_settled && !self.memory.custody.taken().is_empty()
    }

    fn readiness(&self) -> Readiness {
        let Some((partner, _)) = self.partner.filter(|(_, at)| at.elapsed() < LAG_MAX) else {
            return Readiness::Missing;
        };
        let (own, is_current) =
            (self.claim(), self.synced_at.is_some_and(|at| at.elapsed() < LAG_MAX));
        let standby = if own.is_serving { partner } else { own };
        match own.is_serving != partner.is_serving && standby.is_fit && is_current {
            true => Readiness::Ready,
            false => Readiness::Lagging,
        }
    }
}

impl Half {
    /// The pair's state, and what is wrong with it.
    pub(super) fn report(&self, address: Ipv4Addr) -> (PairReport, Vec<Problem>) {
        let shared = self.0.locked();
        let (Claim { term, is_serving: is_active, .. }, standby) =
            (shared.claim(), shared.readiness());
        let is_due =
            is_active && shared.exposed_since.is_some_and(|it| it.elapsed() > NOTICE_DELAY);
        let mut problems = shared.problems.clone();
        problems.extend(is_due.then(|| Problem::no_standby(standby, shared.link_failure.as_ref())));
        (PairReport { address, is_active, term, standby }, problems)
    }
}

pub(super) async fn run(keeper: &Keeper<'_>) -> Infallible {
    let Some(address) = keeper.machine.pair else { match books::release_all(keeper).await {} };
    let identity = loop {
        match link::Identity::load_or_create(keeper.folder) {
            Ok(identity) => break identity,
            Err(error) => keeper.half.0.locked().problems = vec![Problem::not_applied(error)],
        }
        sleep(super::ROUND).await;
    };
    // Terms start anew if the file is damaged, and the partner's claim corrects that.
    let known = keeper.folder.read::<Memory>().ok().flatten();
    let switch = Some(fingerprint(&[&keeper.machine.password]));
    let known = known.filter(|known| known.switch.is_none() || known.switch == switch);
    keeper.half.0.locked().memory = Memory { switch, ..known.unwrap_or_default() };
    let role = keeper.folder.read().ok().flatten().unwrap_or_default();
    let (began, certificate) = (Instant::now(), identity.certificate_pem.clone());
    let mut driver = Driver { keeper, address, certificate, began, role, saved: None };
    books::adopt_held(keeper);
    let talking = async {
        // A session begins with the legs that this machine has taken over, and the partner deletes
        // its CDRs of them. It must not hear of one that the restart has lost.
        while keeper.half.0.locked().may_claim_lost_legs() {
            sleep(ROUND).await;
        }
        link::run(keeper, address, &identity).await
    };
    tokio::select! {
        biased;
        never = driver.run() => never,
        never = Box::pin(talking) => never,
        never = books::run(keeper) => never,
    }
}

struct Driver<'a> {
    keeper: &'a Keeper<'a>,
    address: Ipv4Addr,
    certificate: String,
    began: Instant,
    role: Role,
    /// What the files have.
    saved: Option<(Memory, Role)>,
}

impl Driver<'_> {
    async fn run(&mut self) -> Infallible {
        let Keeper { recovery, half, .. } = self.keeper;
        // Until then the rank stays as the last keeper has left it.
        let _closed =
            recovery.state.subscribe().wait_for(|state| *state != State::Unknown).await.is_err();
        if let State::Serving(term @ 1..) = *recovery.state.borrow() {
            half.0.locked().memory.pair.resume(term, self.role.rank);
            recovery.term.send_replace(Some(term));
        }
        let (mut listed_at, mut abandoned) = (self.began, None);
        loop {
            let action = self.step();
            let is_replaced = half.0.locked().sight.partner.is_some_and(|it| it.is_serving);
            if recovery.awaits_phones.swap(false, Relaxed) {
                (listed_at, self.role.resets) =
                    (Instant::now(), Vec::from_iter(self.connections()));
                self.role.farewells = std::mem::take(&mut recovery.farewells.locked());
            } else if let Some(own) = abandoned.take_if(|_| is_replaced) {
                // After a split, the winner does not know which phones have connected here.
                (listed_at, self.role.resets) = (Instant::now(), own);
            } else if listed_at.elapsed() > SETTLING {
                self.role.resets.clear();
                self.role.farewells.clear();
            }
            if let Err(error) = self.save() {
                half.0.locked().problems.push(Problem::not_applied(error));
            }
            match action {
                Some(Action::TakeOver(term)) => {
                    tracing::warn!(term, address = %self.address, "taking over the switch");
                    recovery.term.send_replace(Some(term));
                }
                Some(Action::Fence) => abandoned = Some(self.fence().await),
                None => sleep(ROUND).await,
            }
        }
    }

    /// Returns the connections that die unnoticed.
    async fn fence(&self) -> Vec<(u16, SocketAddr)> {
        let Keeper { folder, recovery, .. } = self.keeper;
        let mut abandoned = self.connections();
        recovery.term.send_replace(None);
        // A phone whose connection closes here would reconnect at once, be refused, and wait for a
        // minute. Without the address, it is the new machine that closes it.
        let released = async {
            while !Interfaces::now().is_ok_and(|own| !own.has(self.address.into())) {
                sleep(ROUND / 4).await;
            }
        };
        let _elapsed = timeout(RELEASE_TIMEOUT, released).await;
        // A phone that has connected to a hung switch has no registration to show for it, and would
        // wait for its TLS handshake for minutes.
        let open = tcp_connections().unwrap_or_default().into_iter();
        let shared = open.filter(|(own, _)| own.ip() == self.address);
        abandoned.extend(shared.map(|(own, peer)| (own.port(), peer)));
        let killed = folder.kill(Process::Switch).await;
        tracing::warn!(?killed, "leaving the switch to the other machine");
        recovery.copy.locked().moves_since = None;
        if recovery.state.send_replace(State::Down) != State::Down {
            recovery.died.notify_one();
        }
        abandoned.into_iter().collect()
    }

    fn step(&mut self) -> Option<Action> {
        let Keeper { folder, recovery, half, .. } = self.keeper;
        // Not knowing is no reason to give up the calls. The supervisor reports it.
        let interfaces = Interfaces::now().ok()?;
        let own = interfaces.beside(self.address).map(|(own, _)| own);
        let runs = matches!(folder.pid(Process::Vrrp), Ok(Some(_)));
        let vrrp = runs.then(|| folder.read::<Vrrp>().ok().flatten()).flatten();
        let failure = vrrp.as_ref().map_or(Some("it is not running"), |it| it.failure.as_deref());
        let address = match vrrp.as_ref().map(|vrrp| vrrp.address) {
            _ if !interfaces.has(self.address.into()) => Address::Absent,
            Some(known @ (Address::Confirmed | Address::CutOff)) => known,
            _ => Address::Unconfirmed,
        };
        let other = self.keeper.partner().map(|partner| partner.address);
        let (mut copy, mut shared) = (recovery.copy.locked(), half.0.locked());
        let is_valid =
            |(_, at): &(Claim, Instant)| at.elapsed().as_millis() < CLAIM_VALID_MS.into();
        let partner = shared.partner.filter(is_valid).map(|(claim, _)| claim);
        let is_fit = match *recovery.state.borrow() {
            State::Standby => failure.is_none() || shared.memory.pair.is_serving(),
            State::Serving(term) => term > 0 && !recovery.is_hung.load(Relaxed),
            State::Unknown | State::Down => false,
        };
        let sight = Sight {
            now_ms: self.began.elapsed().as_millis() as u64,
            address,
            is_fit,
            has_copy: copy.is_recent(),
            partner,
            is_synced: shared.synced_at.is_some_and(|at| Some(at) >= copy.moves_since)
                && partner.is_some_and(|partner| partner.term == shared.claim().term),
            is_first: other.is_none_or(|other| own < Some(other)),
            wants_move: copy.moves_since.is_some(),
        };
        shared.sight = sight;
        let settles_now = self.began.elapsed() >= SETTLING && !shared.has_settled;
        shared.has_settled |= settles_now;
        let Memory { pair, custody, .. } = &mut shared.memory;
        let action = pair.step(&sight);
        // If the whole machine has gone, the calls are not to blame.
        if matches!(action, Some(Action::TakeOver(_))) && copy.is_foreign && partner.is_none() {
            copy.failures = 0;
        }
        let legs = copy.legs.keys();
        match action {
            Some(Action::TakeOver(term)) if sight.has_copy => custody.take(legs.cloned(), term),
            _ if pair.is_serving() && self.began.elapsed() < SETTLING => {
                legs.for_each(|leg| _ = custody.share(leg, pair.served()));
            }
            _ => {}
        }
        if settles_now {
            custody.give_up_lost();
        }
        let (rank, term, abstains) = (pair.rank(&sight), pair.served(), pair.abstains());
        let is_ready = shared.readiness() == Readiness::Ready;
        shared.exposed_since = shared.exposed_since.or(Some(Instant::now())).filter(|_| !is_ready);
        let problems = [
            failure.filter(|_| self.began.elapsed() > SETTLING).map(Problem::vrrp_fails),
            abstains.then(Problem::vrrp_blocked),
            (address == Address::CutOff && !shared.claim().is_serving).then(Problem::no_router),
        ];
        shared.problems = problems.into_iter().flatten().collect();
        // A switch without settings is not in the cluster yet, and may still get another name.
        let machine = own.filter(|_| self.keeper.desired.borrow().is_some());
        let machine =
            machine.map(|address| PairMachine { address, certificate: self.certificate.clone() });
        self.role.machine = machine.or(self.role.machine.take());
        (self.role.rank, self.role.term, self.role.has_standby) = (rank, term, is_ready);
        action
    }

    /// The connections to the machine that had the address.
    fn connections(&self) -> BTreeSet<(u16, SocketAddr)> {
        let plan = self.keeper.folder.read::<Plan>().ok().flatten();
        let listeners = plan.map(|plan| plan.listeners).unwrap_or_default();
        self.keeper.recovery.copy.locked().connections(&listeners)
    }

    fn save(&mut self) -> Result<(), Error> {
        let shared = self.keeper.half.0.locked();
        if self.saved.as_ref().is_none_or(|it| (&it.0, &it.1) != (&shared.memory, &self.role)) {
            let folder = self.keeper.folder;
            folder.write(&self.role).and(folder.write(&shared.memory))?;
            self.saved = Some((shared.memory.clone(), self.role.clone()));
        }
        Ok(())
    }
}
