//! What a keeper says to its partner, and does with what it hears.

use fipple_protocol::pair::{Claim, Overruled, Taken};

use super::PairBug;
use super::machine::{Machine, Outside};
use super::pot::Pot;
use super::wire::{Batch, Message};

const CLAIM_MS: u64 = 100;

/// What a keeper knows about one connection.
#[derive(Debug, Default)]
pub(super) struct Session {
    pub(super) has_told: bool,
    in_flight: Option<Batch>,
    acknowledged: Option<Batch>,
    /// The leader's claim in the last batch that was applied here.
    followed: Option<Claim>,
    wound_up: Vec<Pot>,
}

impl Machine {
    fn claim(&self, now_ms: u64) -> Claim {
        self.keeper.pair.claim(&self.sight(now_ms))
    }

    fn send(&self, outside: &mut Outside, message: Message) {
        outside.wire.send(1 - self.index, outside.now_ms, message, &mut outside.dice);
    }

    pub(super) fn is_synced(&self, now_ms: u64) -> bool {
        let Session { acknowledged, followed, .. } = &self.keeper.session;
        let role = |claim: Claim| (claim.term, claim.served, claim.is_serving);
        let is_current = |batch: &Batch| {
            let [sent, own] =
                [&batch.calls, &self.keeper.copy].map(|it| it.as_ref().map(|it| &it.0));
            sent == own && batch.pot == self.disk.pot
        };
        self.keeper.partner(now_ms).is_some_and(|partner| {
            followed.map(role) == Some(role(partner))
                || acknowledged.as_ref().is_some_and(is_current)
        })
    }

    pub(super) fn speak(&mut self, outside: &mut Outside) {
        if !outside.wire.is_connected() {
            return;
        }
        let (now_ms, claim) = (outside.now_ms, self.claim(outside.now_ms));
        if !std::mem::replace(&mut self.keeper.session.has_told, true)
            && !outside.has(PairBug::NoTerm)
        {
            self.send(outside, Message::Taken(claim, self.keeper.custody.taken().clone()));
        } else if now_ms.is_multiple_of(CLAIM_MS) {
            self.send(outside, Message::Claim(claim));
        }
        let leads = self.keeper.partner(now_ms).is_some_and(|partner| claim.leads(partner));
        if !leads || self.keeper.session.in_flight.is_some() {
            return;
        }
        let calls = self.keeper.copy.clone();
        let legs = calls.iter().flat_map(|(calls, _)| &calls.legs);
        for (name, leg) in legs.filter(|(_, leg)| leg.term == claim.served) {
            self.keeper.custody.share(name, leg.term);
            if self.switch.works() {
                self.switch.shared.insert(name.clone());
            }
        }
        let (pot, wound_up) = (self.disk.pot.clone(), self.keeper.session.wound_up.clone());
        let batch = Batch { claim, calls, pot, wound_up, sent_ms: now_ms };
        self.keeper.session.in_flight = Some(batch.clone());
        self.send(outside, Message::Batch(batch));
    }

    pub(super) fn listen(&mut self, outside: &mut Outside) -> mlua::Result<()> {
        while let Some(message) = outside.wire.receive(self.index, outside.now_ms) {
            match message {
                Message::Claim(claim) => self.keeper.heard = Some((claim, outside.now_ms)),
                Message::Taken(claim, taken) => {
                    self.keeper.heard = Some((claim, outside.now_ms));
                    // A standby must not take over with a copy that is about to be overruled.
                    if self.keeper.pair.is_serving() {
                        self.step_pair(outside)?;
                    }
                    self.overrule(outside, &taken);
                    self.send(outside, Message::Told(claim.served));
                }
                Message::Told(term) => self.keeper.custody.told(term),
                Message::Batch(batch) => self.follow(outside, batch),
                Message::Applied(aside) => self.agree(outside, aside)?,
                Message::Refused => self.keeper.session.in_flight = None,
            }
        }
        Ok(())
    }

    fn overrule(&mut self, outside: &mut Outside, taken: &Taken) {
        let Overruled { void, corrected } = self.keeper.custody.overrule(taken);
        outside.note(self.index, format_args!("voids {void:?}, corrects {corrected:?}"));
        for leg in &void {
            self.disk.held.remove(leg);
            self.switch.shared.remove(leg);
        }
        self.disk.corrected.extend(corrected);
        // Also the legs that it has only as a follower.
        if let Some((calls, _)) = &mut self.keeper.copy {
            calls.legs.retain(|name, leg| taken.get(name).is_none_or(|term| *term <= leg.term));
        }
        for leg in taken.keys() {
            outside.phones.update(leg, |call| _ = call.taken_by.take_if(|it| *it != self.index));
        }
    }

    fn follow(&mut self, outside: &mut Outside, batch: Batch) {
        if self.keeper.pair.is_serving() || !batch.claim.leads(self.claim(outside.now_ms)) {
            return self.send(outside, Message::Refused);
        }
        let own = std::mem::replace(&mut self.disk.pot, batch.pot);
        self.disk.aside.retain(|pot| !batch.wound_up.contains(pot));
        if std::mem::take(&mut self.disk.owns_pot) {
            outside.note(self.index, format_args!("follows, and sets aside {:?}", own.0));
            self.disk.aside.push(own);
        }
        self.replace_copy(outside, batch.calls);
        let keeper = &mut self.keeper;
        keeper.pair.followed(batch.claim.term);
        (keeper.session.followed, keeper.session.acknowledged) = (Some(batch.claim), None);
        keeper
            .custody
            .agree(|leg| keeper.copy.iter().any(|(calls, _)| calls.legs.contains_key(leg)));
        self.send(outside, Message::Applied(self.disk.aside.clone()));
    }

    fn agree(&mut self, outside: &mut Outside, aside: Vec<Pot>) -> mlua::Result<()> {
        let Some(batch) = self.keeper.session.in_flight.take() else { return Ok(()) };
        outside.contact_ms = outside.now_ms;
        let is_in_copy =
            |leg: &str| batch.calls.iter().any(|(calls, _)| calls.legs.contains_key(leg));
        let freed = self.keeper.custody.agree(is_in_copy);
        if self.keeper.pair.is_serving() && self.switch.works() {
            if aside.is_empty() && !freed.is_empty() {
                self.change_pot(outside, ("agree", batch.sent_ms / 1_000))?;
            }
            for pot in aside {
                if !self.keeper.session.wound_up.contains(&pot) {
                    self.change_pot(outside, ("inherit", &*pot.0))?;
                    outside.note(self.index, format_args!("winds up, to {:?}", self.disk.pot.0));
                    self.keeper.session.wound_up.push(pot);
                }
            }
        }
        (self.keeper.session.followed, self.keeper.session.acknowledged) = (None, Some(batch));
        Ok(())
    }
}
