//! The keeper's own machine: it feeds [`Pair`], carries out its actions, and releases records.

use fipple_protocol::pair::{
    Action, Address, CLAIM_VALID_MS, COPY_VALID_MS, Claim, Custody, Pair, Sight,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::PairBug;
use super::machine::{Machine, Outside, Record, Takeover};
use super::replication::Session;
use super::switch::Leg;
use super::wire::{Calls, Wire};

/// How long FreeSWITCH may hang before it is killed.
const PATIENCE_MS: u64 = 5_000;

#[derive(Debug, Default)]
pub(super) struct Keeper {
    pub(super) is_running: bool,
    /// Since when a new keeper has waited for a switch that hangs.
    asks_since_ms: Option<u64>,
    pub(super) pair: Pair,
    pub(super) custody: Custody,
    /// With the time at which a switch last had them.
    pub(super) copy: Option<(Calls, u64)>,
    /// The partner's last claim, and when it came.
    pub(super) heard: Option<(Claim, u64)>,
    pub(super) session: Session,
    pub(super) wants_move: bool,
    address: Address,
}

impl Keeper {
    pub(super) fn partner(&self, now_ms: u64) -> Option<Claim> {
        self.heard.filter(|(_, at_ms)| now_ms < at_ms + CLAIM_VALID_MS).map(|(claim, _)| claim)
    }

    /// Whether its process runs, although it may not have begun its work.
    pub(super) fn is_alive(&self) -> bool {
        self.is_running || self.asks_since_ms.is_some()
    }

    pub(super) fn has_leg(&self, leg: &str) -> bool {
        self.copy.as_ref().is_some_and(|(calls, _)| calls.legs.contains_key(leg))
    }
}

/// What is left of a state machine after a restart.
fn reloaded<T: Default + Serialize + DeserializeOwned>(state: &T) -> T {
    serde_json::to_value(state).and_then(serde_json::from_value).unwrap_or_default()
}

impl Machine {
    pub(super) fn stop_keeper(&mut self, outside: &mut Outside) {
        let Keeper { pair, custody, copy, .. } = std::mem::take(&mut self.keeper);
        let now_ms = outside.now_ms;
        for (name, leg) in copy.unwrap_or_default().0.legs {
            if leg.term == pair.served() && !self.switch.calls.legs.contains_key(&name) {
                outside.phones.update(&name, |call| call.forget(self.index, now_ms));
            }
        }
        (self.keeper.pair, self.keeper.custody) = (reloaded(&pair), reloaded(&custody));
        outside.wire = Wire::default();
    }

    /// Only the switch can tell a new keeper its term. Until it does, or is killed, the keeper
    /// leaves its rank alone and does not talk to its partner.
    fn start_keeper(&mut self, outside: &mut Outside) {
        if self.switch.hangs_since_ms.is_some() {
            let since_ms = *self.keeper.asks_since_ms.get_or_insert(outside.now_ms);
            if outside.now_ms <= since_ms + PATIENCE_MS {
                return;
            }
            self.kill_switch(outside);
        }
        let keeper = &mut self.keeper;
        keeper.is_running = true;
        if let Some(term) = self.switch.term {
            keeper.pair.resume(term, self.rank);
        }
        let running = self.switch.calls.legs.iter().map(|(name, leg)| (name, leg.term));
        let held = self.disk.held.iter().map(|(name, record)| (name, record.term));
        for (leg, term) in running.chain(held) {
            keeper.custody.share(leg, term);
        }
        if !outside.has(PairBug::ClaimsLostLegs) {
            keeper.custody.give_up_lost();
        }
    }

    pub(super) fn run_keeper(&mut self, outside: &mut Outside) -> mlua::Result<()> {
        if !self.keeper.is_running {
            self.start_keeper(outside);
        }
        if !self.keeper.is_running {
            return Ok(());
        }
        self.watch_switch(outside);
        let is_routed = self.has_link && outside.has_router || outside.has(PairBug::NoRouterTest);
        self.keeper.address = match self.keeper.address {
            _ if !self.vrrp.is_master() => Address::Absent,
            Address::Absent => Address::Unconfirmed,
            _ if is_routed => Address::Confirmed,
            _ if outside.has(PairBug::NeedsRouter) => Address::Unconfirmed,
            _ => Address::CutOff,
        };
        self.listen(outside)?;
        self.step_pair(outside)?;
        let sight = self.sight(outside.now_ms);
        if self.keeper.pair.is_serving() && sight.is_fit && self.switch.term.is_none() {
            self.restore(outside)?;
        }
        self.speak(outside);
        self.rank = self.keeper.pair.rank(&sight);
        self.release_records(outside)
    }

    /// Restarts FreeSWITCH, and keeps the copy up to date.
    fn watch_switch(&mut self, outside: &mut Outside) {
        let now_ms = outside.now_ms;
        if self.switch.hangs_since_ms.is_some_and(|since_ms| now_ms > since_ms + PATIENCE_MS) {
            self.kill_switch(outside);
        }
        self.switch.ready_ms.get_or_insert_with(|| now_ms + outside.dice.in_range(1_000..=3_000));
        if self.keeper.pair.is_serving() && self.switch.works() {
            self.keeper.copy = Some((self.switch.calls.clone(), now_ms));
        } else if self.keeper.copy.as_ref().is_some_and(|(_, at_ms)| now_ms > at_ms + COPY_VALID_MS)
        {
            self.replace_copy(outside, None);
        }
        // A CDR file can be written after the last copy.
        if let Some((calls, _)) = self.keeper.copy.as_mut().filter(|_| self.disk.owns_pot) {
            calls.legs.retain(|leg, _| !self.disk.held.contains_key(leg));
        }
    }

    /// Writes the records of this machine's legs that nobody will restore.
    pub(super) fn replace_copy(&mut self, outside: &mut Outside, copy: Option<(Calls, u64)>) {
        let old = std::mem::replace(&mut self.keeper.copy, copy);
        for (name, Leg { term, .. }) in old.unwrap_or_default().0.legs {
            if term == self.keeper.pair.served() && !self.keeper.has_leg(&name) {
                outside.note(self.index, format_args!("records {name} from its copy"));
                self.disk.held.entry(name).or_insert(Record { term, written_ms: outside.now_ms });
            }
        }
    }

    pub(super) fn sight(&self, now_ms: u64) -> Sight {
        let Keeper { address, wants_move, ref copy, .. } = self.keeper;
        Sight {
            now_ms,
            address,
            is_fit: self.switch.ready_ms.is_some_and(|ready_ms| now_ms >= ready_ms),
            has_copy: copy.is_some(),
            partner: self.keeper.partner(now_ms),
            is_synced: self.is_synced(now_ms),
            is_first: self.index == 0,
            wants_move,
        }
    }

    pub(super) fn step_pair(&mut self, outside: &mut Outside) -> mlua::Result<()> {
        let sight = self.sight(outside.now_ms);
        let Some(action) = self.keeper.pair.step(&sight) else { return Ok(()) };
        outside.note(self.index, format_args!("{action:?}"));
        self.keeper.wants_move = false;
        match action {
            Action::TakeOver(term) => return self.take_over(outside, term),
            Action::Fence if outside.has(PairBug::NoKill) => {}
            Action::Fence => self.kill_switch(outside),
        }
        Ok(())
    }

    fn take_over(&mut self, outside: &mut Outside, term: u64) -> mlua::Result<()> {
        let (calls, _) = self.keeper.copy.get_or_insert_default();
        calls.legs.retain(|leg, _| !self.disk.held.contains_key(leg));
        self.keeper.custody.take(calls.legs.keys().cloned(), term);
        for (name, leg) in &mut calls.legs {
            leg.term = term;
            outside.phones.update(name, |call| {
                call.is_taken_twice |= call.taken_by.replace(self.index) == Some(1 - self.index);
                call.forgotten = None;
            });
        }
        self.keeper.session.has_told = false;
        self.disk.owns_pot = true;
        let is_blind = self.keeper.partner(outside.now_ms).is_none();
        outside.takeovers.push(Takeover { pot: self.disk.pot.totals(), is_blind });
        self.restore(outside)?;
        let aside = std::mem::take(&mut self.disk.aside);
        aside.iter().try_for_each(|pot| self.change_pot(outside, ("inherit", &*pot.0)))
    }

    fn restore(&mut self, outside: &mut Outside) -> mlua::Result<()> {
        let (calls, _) = self.keeper.copy.clone().unwrap_or_default();
        let legs: Vec<_> = calls.legs.keys().cloned().collect();
        outside.note(self.index, format_args!("restores {legs:?}"));
        self.switch.term = Some(self.keeper.pair.served());
        self.switch.shared = legs
            .iter()
            .chain(calls.ended.keys())
            .filter(|leg| self.keeper.custody.is_shared(leg))
            .cloned()
            .collect();
        self.switch.calls = calls;
        self.change_pot(outside, "renew")?;
        for leg in legs {
            if !self.has_link || outside.phones.calls[&leg].hangs_up_ms <= outside.now_ms {
                self.end_leg(outside, &leg)?;
            }
        }
        self.keeper.copy = Some((self.switch.calls.clone(), outside.now_ms));
        Ok(())
    }

    fn release_records(&mut self, outside: &mut Outside) -> mlua::Result<()> {
        let (custody, now_ms) = (&mut self.keeper.custody, outside.now_ms);
        let free =
            self.disk.held.extract_if(.., |leg, it| custody.release(leg, now_ms - it.written_ms));
        for (leg, Record { term, .. }) in free.collect::<Vec<_>>() {
            outside.note(self.index, format_args!("releases {leg} of term {term}"));
            self.switch.shared.remove(&leg);
            if self.switch.works() {
                self.settle_released(outside, &leg)?;
            }
            self.disk.released.push((leg, term));
        }
        Ok(())
    }
}
