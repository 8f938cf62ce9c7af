//! Brings the pots of an account in line with its payments and with each other. Any number of nodes
//! can do this at once, and each can die at any step.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_cluster::planted::Planted;
use fipple_control::switch::scripts::{Command, Script};
use fipple_protocol::inert::Part;
use futures_util::future::join_all;

use super::Credit;
use super::books::{Books, Source};
use super::moves::{Move, Want, bequeathed, divide, is_solvent, plan, shares};
use super::pot::{Pot, Pots};
use super::script::State;

/// One account while it is reconciled.
pub(super) struct Round<'a> {
    credit: &'a Credit,
    account: &'a str,
    pub(super) books: Books,
    /// The open pots within reach, as they last answered.
    pub(super) pots: Pots,
    /// Whether the pots on the switches of edges are believed; none until that matters.
    believes_edges: Option<bool>,
}

impl Credit {
    /// Opens closed pots, pays in, completes moves, and brings money to calls that wait for it.
    /// `asker` gets a pot if it has none. Without one, nobody is waiting, so the money is also
    /// divided between primary and backup.
    ///
    /// # Errors
    /// If the documents or the log cannot be used.
    pub(super) async fn reconcile<'a>(
        &'a self,
        account: &'a str,
        asker: Option<&str>,
    ) -> Result<Round<'a>, Error> {
        let mut books = self.books(account).await?;
        // An import brings a payment, but no home switch.
        if books.home.is_none()
            && books.payments.iter().any(|payment| payment.source == Source::import())
            && self.prepare(account, &books, None).await.is_ok()
        {
            books = self.books(account).await?;
        }
        let mut round =
            Round { credit: self, account, books, pots: Pots::new(), believes_edges: None };
        let zones = round.zones();
        let sharers = zones.iter().filter_map(|(switches, _)| switches.first().cloned());
        let pair = if asker.is_none() { round.primary_and_backup() } else { Vec::new() };
        round.open(sharers.chain(pair.clone()).chain(asker.map(str::to_owned)).collect()).await?;
        round.pay().await;
        round.complete_moves().await?;
        let needy = round.pots.iter().filter(|(_, pot)| pot.need > 0);
        let mut wants: Vec<_> =
            needy.map(|(at, pot)| (at.clone(), Want::AtLeast(pot.need))).collect();
        let is_calm = wants.is_empty();
        if is_calm {
            wants = shares(&round.pots, &zones);
        }
        round.bring(&wants).await?;
        if is_calm && !pair.is_empty() {
            // Money stays in a zone that has a share, which would only fetch it back.
            let zone = |switch: &String| zones.iter().position(|(all, _)| all.contains(switch));
            let is_near = |switch: &&String| zone(switch) == zone(&pair[0]);
            let near: Vec<_> = pair.iter().filter(is_near).cloned().collect();
            round.carry(divide(&round.pots, &near, round.books.seat().filter(is_near))).await?;
        }
        for (switch, pot) in &round.pots {
            self.store((account, switch), pot).await?;
            self.keep_checkpoint((account, switch), pot, &round.books).await?;
        }
        for (switch, checkpoint) in round.books.checkpoints.iter().filter(|_| asker.is_none()) {
            if !round.pots.contains_key(switch) && !round.books.is_written_off(switch) {
                self.keep_last_copy(account, checkpoint, &round.books).await?;
            }
        }
        Ok(round)
    }
}

impl Round<'_> {
    /// The switches of each zone that has a share, and that share.
    fn zones(&self) -> Vec<(Vec<String>, u64)> {
        let members = self.credit.stewards.members();
        let switches = |zone: &String| {
            let facts = members.all.values().flat_map(|member| &member.switches);
            let own = facts.filter(|fact| fact.zone == *zone).map(|fact| fact.name.clone());
            own.collect::<BTreeSet<_>>().into_iter().collect()
        };
        self.books.shares.iter().map(|(zone, percent)| (switches(zone), *percent)).collect()
    }

    /// The switches that the account's phones use, if it has money to divide between them.
    fn primary_and_backup(&self) -> Vec<String> {
        let preference = self.credit.stewards.catalog.preference(self.account);
        let mut pair = preference.for_phones(None);
        if let [primary] = pair[..] {
            // Phones can also have a backup whose address fipple does not know.
            let mut all = preference.order(None).into_iter();
            pair.extend(all.find(|it| it.zone == primary.zone && it.name != primary.name));
        }
        let pair = pair.into_iter().map(|switch| switch.name.clone());
        pair.filter(|switch| self.books.paid() > 0 && !self.books.is_written_off(switch)).collect()
    }

    /// Reads the pots that the books know and these, and opens those that are closed.
    async fn open(&mut self, mut switches: BTreeSet<String>) -> Result<(), Error> {
        let (credit, account) = (self.credit, self.account);
        let (known, books) = (self.books.switches(), &self.books);
        switches.extend(known.iter().cloned());
        let asked = switches.into_iter().map(async |switch| {
            let may_open = known.contains(&switch) || credit.stewards.may_serve(&switch, account);
            if may_open && !books.is_written_off(&switch) {
                return Some((
                    credit.ask((account, &switch), Script::CREDIT.verb("read"), &[]).await?,
                    switch,
                ));
            }
            if credit.ask((account, &switch), Script::CREDIT.verb("close"), &[]).await.is_some() {
                tracing::warn!(
                    switch,
                    account,
                    "the switch gets no credit: it is written off, or of an edge that does not \
                     keep the account"
                );
            }
            None
        });
        let mut closed = Vec::new();
        for (state, switch) in join_all(asked).await.into_iter().flatten() {
            match state {
                State::Open(pot) => drop(self.pots.insert(switch, pot)),
                State::Closed(file) => closed.push((switch, file)),
            }
        }
        for (switch, file) in closed {
            if let Some(pot) = self.reopen(&switch, file.is_some()).await? {
                self.pots.insert(switch, pot);
            }
        }
        Ok(())
    }

    /// A missing file does not mean an empty pot: that would get all payments a second time.
    async fn reopen(&self, switch: &str, has_file: bool) -> Result<Option<Pot>, Error> {
        let (credit, place) = (self.credit, (self.account, switch));
        let copy = credit.copy(place, &self.books).await?;
        let has_existed = self.books.checkpoints.contains_key(switch)
            || copy.pot != Pot::default()
            || self.pots.values().any(|pot| pot.given_to(switch) + pot.taken_from(switch) > 0);
        if !has_file && has_existed && copy.is_doubtful {
            tracing::warn!(
                switch,
                account = self.account,
                "the switch has lost a pot, which stays closed while a full member hangs or more \
                 than one is down: start or remove them"
            );
            return Ok(None);
        }
        // First, so that no node takes this pot for a new one later.
        credit.keep_checkpoint(place, &copy.pot, &self.books).await?;
        if credit.bugs.has(if has_file { Planted::TrustsOldPots } else { Planted::OpensEmptyPots })
        {
            return Ok(credit.confirm(place, &Pot::default()).await);
        }
        Ok(credit.confirm(place, &copy.pot).await)
    }

    /// Changes an open pot. One that does not answer is left out from then on.
    pub(super) async fn change(
        &mut self,
        switch: &str,
        command: Command,
        arguments: &[&(dyn Part + Sync)],
    ) {
        match self.credit.change((self.account, switch), command, arguments).await {
            Some(pot) => self.pots.insert(switch.to_owned(), pot),
            None => self.pots.remove(switch),
        };
    }

    async fn pay(&mut self) {
        for (switch, pot) in self.pots.clone() {
            let total = if self.credit.bugs.has(Planted::PaysEverywhere) {
                self.books.paid()
            } else {
                self.books.paid_to(&switch)
            };
            if total > pot.paid {
                self.change(&switch, Script::CREDIT.verb("pay"), &[&total]).await;
            }
        }
    }

    /// These pots, and those of the switches that are written off.
    fn with_written_off(&self, mut pots: Pots) -> Pots {
        for lost in &self.books.write_offs {
            let none = Pots::new();
            let others =
                if self.credit.bugs.has(Planted::LosesMoneyInTransit) { &none } else { &pots };
            let pot = bequeathed(lost, &self.books, others);
            pots.insert(lost.switch.clone(), pot);
        }
        pots
    }

    /// Delivers money that was given and not taken, because a node died or a switch was away.
    async fn complete_moves(&mut self) -> Result<(), Error> {
        let all = self.with_written_off(self.pots.clone());
        for (from, giver) in &all {
            for to in all.keys() {
                let Some(taken) = self.pots.get(to).map(|pot| pot.taken_from(from)) else {
                    continue;
                };
                if giver.given_to(to) > taken {
                    self.deliver(from, to, giver).await?;
                } else if giver.given_to(to) < taken
                    && self.pots.contains_key(from)
                    && !self.credit.stewards.is_of_edge(to)
                {
                    self.change(from, Script::CREDIT.verb("owe"), &[&to, &taken]).await;
                }
            }
        }
        Ok(())
    }

    /// Lets a pot take what another has given. Two nodes know it first, because the giver can lose
    /// its file.
    async fn deliver(&mut self, from: &str, to: &str, giver: &Pot) -> Result<(), Error> {
        if !self.books.is_written_off(from) {
            if self.credit.stewards.is_of_edge(from) && !self.believes_edges().await? {
                return Ok(());
            }
            self.credit.store((self.account, from), giver).await?;
            self.pots.entry(from.to_owned()).and_modify(|pot| {
                pot.stored = pot.stored.max(giver.version.1);
            });
        }
        self.change(to, Script::CREDIT.verb("take"), &[&from, &giver.given_to(to)]).await;
        Ok(())
    }

    /// Whether no pot of an edge claims to have given more than it got. One edge can name several
    /// switches that vouch for each other, so one such pot discredits all.
    async fn believes_edges(&mut self) -> Result<bool, Error> {
        if let Some(believes) = self.believes_edges {
            return Ok(believes);
        }
        let mut all = self.pots.clone();
        for switch in self.books.switches() {
            if !all.contains_key(&switch) && !self.books.is_written_off(&switch) {
                let copy = self.credit.copy((self.account, &switch), &self.books).await?;
                all.insert(switch, copy.pot);
            }
        }
        let all = self.with_written_off(all);
        let is_false = |switch: &&String| {
            self.credit.stewards.is_of_edge(switch) && !is_solvent(switch, &self.books, &all)
        };
        let liar = all.keys().find(is_false);
        if let Some(switch) = liar {
            let account = self.account;
            tracing::warn!(
                switch,
                account,
                "a pot has given more than it got, and is not believed"
            );
        }
        self.believes_edges = Some(liar.is_none());
        Ok(liar.is_none())
    }

    /// Moves money to the pots that want it.
    ///
    /// # Errors
    /// If the log takes no copy.
    pub(super) async fn bring(&mut self, wants: &[(String, Want)]) -> Result<(), Error> {
        self.carry(plan(&self.pots, wants)).await
    }

    async fn carry(&mut self, moves: Vec<Move>) -> Result<(), Error> {
        for Move { from, to, amount } in moves {
            let Some(had) = self.pots.get(&from).map(|pot| pot.given_to(&to)) else { continue };
            self.change(&from, Script::CREDIT.verb("give"), &[&to, &(had + amount)]).await;
            if let Some(giver) = self.pots.get(&from).cloned() {
                self.believes_edges = None;
                self.deliver(&from, &to, &giver).await?;
            }
        }
        Ok(())
    }
}
