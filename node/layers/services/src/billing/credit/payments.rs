//! What people do with credit: payments, debits, charges for messages, and write-offs.

use fipple_base::Error;
use fipple_cluster::Role;
use fipple_cluster::planted::Planted;
use fipple_control::switch::scripts::Script;
use fipple_crdt::{Edit, Write};
use fipple_model::CreditEntry;
use fipple_protocol::inert;
use fipple_rates::Money;
use fipple_store::documents::database_of;
use fipple_store::journal::Kind;
use serde_json::{Map, Value};

use super::Credit;
use super::books::{AboutSwitch, Books, HOME, PAYMENT, Payment, WRITE_OFF, once, typed};
use super::moves::Want;
use super::pot::{Pot, TOTAL_MAX};
use super::reconciling::Round;

/// How often money is gathered for one charge. Another node can be dividing it at the same time.
const GATHER_ATTEMPTS: usize = 3;

/// Why money did not move.
#[derive(Debug, thiserror::Error)]
pub enum Refused {
    #[error("the account has no credit left")]
    NoCredit,
    #[error("there is no switch {0:?}")]
    UnknownSwitch(String),
    /// It would fail again.
    #[error("{0}")]
    Conflict(String),
    /// It can succeed later.
    #[error("{0}")]
    Unavailable(String),
    #[error(transparent)]
    Node(#[from] Error),
}

fn out_of_reach(switch: &str) -> Refused {
    Refused::Unavailable(format!("the pot on switch {switch} is out of reach: try again later"))
}

impl Credit {
    /// Records a payment or a debit, once for each source. Returns what was recorded: a debit takes
    /// no more than is free. `requester` is for the log of changes.
    ///
    /// # Errors
    /// [`Refused`]. Repeating the request is always safe.
    pub async fn record(
        &self,
        account: &str,
        mut payment: Payment,
        requester: Map<String, Value>,
    ) -> Result<Payment, Refused> {
        let books = self.books(account).await?;
        if let Some(earlier) = books.payments.iter().find(|one| one.source == payment.source) {
            let is_same = earlier.is_debit == payment.is_debit
                && (earlier.amount == payment.amount
                    || earlier.is_debit && earlier.amount < payment.amount);
            let reused = "this source.id belongs to another payment: use a new one for each";
            return if is_same {
                Ok(earlier.clone())
            } else {
                Err(Refused::Conflict(reused.into()))
            };
        }
        let id = payment.source.document();
        if payment.is_debit {
            payment.amount = self.withdraw(account, &id, payment.amount, &books).await?;
        } else if books.paid() + payment.amount.0 > TOTAL_MAX {
            let most = Money(TOTAL_MAX);
            return Err(Refused::Conflict(format!("all payments together may be {most} at most")));
        } else {
            self.prepare(account, &books, payment.switch.as_deref()).await?;
        }
        payment.at_ms = self.log.now_ms();
        let write = Write::new(database_of(account), id, Edit::Create(typed(PAYMENT, &payment)));
        once(self.documents.write(Write { requester: Some(requester), ..write }).await.map(drop))?;
        Ok(payment)
    }

    /// Checks that a payment can be spent, and gives the account a home switch if it has none.
    pub(super) async fn prepare(
        &self,
        account: &str,
        books: &Books,
        at: Option<&str>,
    ) -> Result<(), Refused> {
        let (members, switches) = (self.stewards.members(), self.stewards.switches());
        if let Some(switch) = at.filter(|at| !switches.contains(*at) || books.is_written_off(at)) {
            return Err(Refused::UnknownSwitch(switch.to_owned()));
        }
        if books.home.is_some() {
            return Ok(());
        }
        // An older node would let the account call for nothing. And every node has to choose the
        // same home, which it can only if it knows all switches.
        let unknown = members.all.values().find(|member| {
            member.is_steward.is_none() && (member.role == Role::Full || !member.version.is_empty())
        });
        if let Some(member) = unknown {
            return Err(Refused::Unavailable(format!(
                "node {} is silent or runs a release without prepaid credit: start, upgrade or \
                 remove it before an account's first payment",
                member.name
            )));
        }
        let home = switches.iter().min_by_key(|switch| self.stewards.is_of_edge(switch));
        let home = at.or(home.map(String::as_str));
        let none = || Refused::Conflict("the cluster has no switch for the money: add one".into());
        let switch = home.ok_or_else(none)?.to_owned();
        Ok(self.note(account, HOME, AboutSwitch { switch, ..Default::default() }).await?)
    }

    /// Takes money out of the pots. Two nodes know it when this returns.
    async fn withdraw(
        &self,
        account: &str,
        id: &str,
        amount: Money,
        books: &Books,
    ) -> Result<Money, Refused> {
        if let Some(booked) = self.booked(account, id).await? {
            return Ok(booked);
        }
        // Always the same pot, which knows a repeated ID.
        let seat = books.seat().ok_or(Refused::NoCredit)?;
        let pot = self.take_from((account, seat), (id, "debit", "-"), amount).await?;
        let taken = pot.booking(id).map(|booking| Money(booking.amount));
        if self.bugs.has(Planted::ForgetsDebits) {
            let (life, serial) = pot.version;
            self.ask((account, seat), Script::CREDIT.verb("stored"), &[&life, &serial]).await;
            return taken.ok_or(Refused::NoCredit);
        }
        self.store((account, seat), &pot).await?;
        taken.ok_or(Refused::NoCredit)
    }

    /// Takes the price of a text message from the pot on a switch, or on any switch within reach.
    /// Charging the same message again on the same switch changes nothing.
    ///
    /// # Errors
    /// [`Refused`]
    pub(crate) async fn charge(
        &self,
        (account, switch): (&str, Option<&str>),
        (message, number): (&str, &str),
        price: Money,
    ) -> Result<(), Refused> {
        let books = self.books(account).await?;
        let others = books.switches().into_iter().filter(|switch| !books.is_written_off(switch));
        let mut all = books.seat().cloned().into_iter().chain(others);
        let any = all.find(|switch| self.stewards.is_reachable(switch));
        let Some(switch) = switch.or(any.as_deref()) else {
            return Err(books.seat().map_or(Refused::NoCredit, |seat| out_of_reach(seat)));
        };
        let pot = self.take_from((account, switch), (message, "sms", number), price).await?;
        self.store((account, switch), &pot).await?;
        pot.booking(message).map(drop).ok_or(Refused::NoCredit)
    }

    /// What the ledger has under an ID. Fails if that is unknown, so that nothing is debited twice.
    pub(crate) async fn booked(&self, account: &str, id: &str) -> Result<Option<Money>, Error> {
        let entry = self.log.get(account, Kind::Booking, id).await?.known()?;
        Ok(entry.and_then(|entry| CreditEntry(&entry.content).amount()?.parse().ok()))
    }

    /// Gathers an amount in one pot and charges it there. The pot says whether that has worked.
    async fn take_from(
        &self,
        place: (&str, &str),
        (id, kind, number): (&str, &str, &str),
        Money(amount): Money,
    ) -> Result<Pot, Refused> {
        let mut attempts = 0;
        loop {
            attempts += 1;
            let found = self.gather(place, (id, kind), amount).await?;
            let least = if attempts < GATHER_ATTEMPTS { found } else { 0 };
            let arguments = inert!("{} {} {} {} {}", id, kind, number, amount, least);
            let charged = self.change(place, Script::CREDIT.verb("charge"), &[&arguments]).await;
            let pot = charged.ok_or_else(|| out_of_reach(place.1))?;
            if least == 0 || pot.booking(id).is_some() {
                return Ok(pot);
            }
        }
    }

    /// Brings the money for a charge to a pot. Returns how much the charge should get.
    async fn gather(
        &self,
        place: (&str, &str),
        (id, kind): (&str, &str),
        amount: u64,
    ) -> Result<u64, Refused> {
        let (account, switch) = place;
        let is_enough = |pot: Pot| pot.free() >= amount || pot.booking(id).is_some();
        if self.change(place, Script::CREDIT.verb("read"), &[]).await.is_some_and(is_enough) {
            return Ok(amount);
        }
        let mut round = self.reconcile(account, Some(switch)).await?;
        let pot = round.pots.get(switch).ok_or_else(|| out_of_reach(switch))?;
        let lack = amount.saturating_sub(pot.free());
        let found = amount.min(round.pots.values().map(Pot::free).sum());
        let want = match kind {
            "debit" => Want::UpTo(lack),
            _ if found < amount => return Ok(0),
            _ => Want::AtLeast(lack),
        };
        round.bring(&[(switch.to_owned(), want)]).await?;
        Ok(found)
    }

    /// Moves the money of a switch that will never come back to another one. What it has spent
    /// since its last copy is lost.
    ///
    /// # Errors
    /// [`Refused`] if the switch is running, or another pot is out of reach: that one may have
    /// money which the copy does not know about.
    pub async fn write_off(&self, account: &str, switch: &str) -> Result<(), Refused> {
        if self.stewards.is_reachable(switch) {
            let running = format!("switch {switch} is running: stop it for good first");
            return Err(Refused::Conflict(running));
        }
        let stewards = &self.stewards;
        let spare = stewards.switches().into_iter().filter(|other| stewards.is_reachable(other));
        let spare = spare.min_by_key(|other| stewards.is_of_edge(other));
        let Round { books, pots, .. } = self.reconcile(account, spare.as_deref()).await?;
        if books.is_written_off(switch) || !books.switches().contains(switch) {
            return Ok(());
        }
        let is_missing = |other: &String| {
            other != switch && !pots.contains_key(other) && !books.is_written_off(other)
        };
        // Switches that are gone together, as after a restore, must not wait for each other.
        let mut gone = Vec::new();
        for missing in books.switches().into_iter().filter(is_missing) {
            if stewards.switches().contains(&missing) {
                return Err(out_of_reach(&missing));
            }
            gone.push((self.copy((account, &missing), &books).await?.pot, missing));
        }
        let copy = self.copy((account, switch), &books).await?;
        let heir = books.seat().filter(|seat| pots.contains_key(*seat)).or(pots.keys().next());
        let Some(heir) = heir.filter(|_| !copy.is_doubtful).cloned() else {
            let missing = "this needs another switch, and all full members but one: start them";
            return Err(Refused::Unavailable(missing.into()));
        };
        let mut pot = copy.pot;
        pot.release_unanswered();
        if stewards.is_of_edge(switch) {
            // The others say what they have given to it.
            pot.taken.clear();
        }
        for (other, known) in &pots {
            pot.given.insert(other.clone(), pot.given_to(other).max(known.taken_from(switch)));
        }
        for (last, other) in gone {
            pot.given.insert(other.clone(), pot.given_to(&other).max(last.taken_from(switch)));
        }
        let lost =
            AboutSwitch { switch: switch.to_owned(), pot: pot.text(), heir, ..Default::default() };
        self.note(account, WRITE_OFF, lost).await?;
        Ok(self.reconcile(account, None).await.map(drop)?)
    }
}
