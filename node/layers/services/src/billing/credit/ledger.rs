//! What people read about credit: the balance, and the ledger in Kazoo's form.

use fipple_base::Error;
use fipple_base::message::{Coded, Codes};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_control::switch::scripts::Script;
use fipple_pbx::records::closed::Booked;
use fipple_protocol::NodeId;
use fipple_rates::Money;
use fipple_rest::account::{self as rest, LedgerEntry, LedgerSource, SwitchBalance};
use fipple_store::journal::{Entry, Key, Kind, Search, Term};
use futures_util::future::join_all;
use serde::Deserialize;
use serde_json::{Value, json};

use super::Credit;
use super::books::{Books, PAYMENT, Payment, Source, typed};
use super::pot::Pot;

/// The `source.service` of calls, which is Kazoo's, and that of text messages.
pub const CALLS_SERVICE: &str = "per-minute-voip";
pub const SMS_SERVICE: &str = "sms";

/// An account's money.
#[derive(Debug, Default)]
pub struct Balance {
    /// Payments less everything that was booked. Running calls are not booked yet.
    pub balance: Money,
    /// The part of it that running calls have reserved.
    reserved: Money,
    paid: Money,
    spent: Money,
    withdrawn: Money,
    home_switch: Option<String>,
    pots: Vec<SwitchBalance>,
    /// The part of `spent` that nodes have fetched from the switches, in millionths.
    pub(super) logged: u64,
}

impl Balance {
    /// As REST shows it.
    pub fn shown(self, prepaid: bool, currency: String) -> rest::Credit {
        let Self { balance, reserved, paid, spent, withdrawn, home_switch, pots, .. } = self;
        rest::Credit {
            prepaid,
            currency,
            balance,
            reserved,
            paid,
            spent,
            withdrawn,
            home_switch,
            pots,
        }
    }

    /// What each switch within reach can spend by itself, in millionths.
    pub(crate) fn free_by_switch(&self) -> std::collections::BTreeMap<String, u64> {
        let open = self.pots.iter().filter(|pot| pot.state == "open");
        open.map(|pot| (pot.switch.clone(), pot.free.0)).collect()
    }

    /// The single document that represents the whole ledger in an export, if there is any money.
    pub fn exported(&self, now_ms: u64) -> Option<Value> {
        let source = Source::import();
        let (id, description) = (source.document(), "The balance at the export".to_owned());
        let amount = Money(self.balance.0.saturating_sub(self.reserved.0));
        let payment = Payment { amount, source, description, at_ms: now_ms, ..Payment::default() };
        (amount.0 > 0).then(|| json!({ "id": id, "fields": typed(PAYMENT, &payment) }))
    }
}

impl Payment {
    /// As an entry of Kazoo's ledger.
    pub fn shown(&self) -> LedgerEntry {
        let (amount, created) = (self.amount.to_number(), self.at_ms / 1_000 + GREGORIAN_1970_S);
        let kind = if self.is_debit { "debit" } else { "credit" };
        let Source { service, id } = self.source.clone();
        let details = Details::deserialize(&self.details).unwrap_or_default();
        LedgerEntry {
            id: self.source.document(),
            source: LedgerSource { service, id },
            amount: if self.is_debit { -amount } else { amount },
            description: Some(self.description.clone()),
            usage: details.usage.unwrap_or_else(|| usage(kind, 0, "")),
            period: details.period.unwrap_or_else(|| json!({ "start": created })),
            created,
            metadata: details.metadata,
            account: None,
        }
    }
}

/// The objects that a client may send with a payment.
#[derive(Default, Deserialize)]
struct Details {
    usage: Option<Value>,
    period: Option<Value>,
    metadata: Option<Value>,
}

/// An entry's `usage`.
pub(super) fn usage(kind: &str, quantity: u64, unit: &str) -> Value {
    json!({ "type": kind, "quantity": quantity, "unit": unit })
}

fn shown(Entry { id, at_ms, content, .. }: &Entry) -> LedgerEntry {
    let Booked { kind, number, seconds, amount } = Booked::deserialize(content).unwrap_or_default();
    let end = at_ms / 1_000 + GREGORIAN_1970_S;
    let (service, usage) = match kind.as_str() {
        "sms" => (SMS_SERVICE, usage("sms", 1, "message")),
        _ => (CALLS_SERVICE, usage("voice", seconds, "sec")),
    };
    LedgerEntry {
        id: id.clone(),
        source: LedgerSource { service: service.to_owned(), id: id.clone() },
        amount: 0.0 - amount.to_number(),
        usage,
        period: json!({ "start": end.saturating_sub(seconds), "end": end }),
        created: end,
        metadata: Some(json!({ "to": number, "lost_with_switch": kind == "lost" })),
        description: number,
        account: None,
    }
}

impl Credit {
    /// The balance by the pots within reach, and the last copies of the others.
    ///
    /// # Errors
    /// If the documents or the log cannot be read.
    pub async fn balance(&self, account: &str) -> Result<Balance, Error> {
        let books = self.books(account).await?;
        let pots = books.switches().into_iter().map(|switch| self.look(account, switch, &books));
        let (paid, home_switch) = (Money(books.paid()), books.home.clone());
        let mut all = Balance { paid, home_switch, ..Balance::default() };
        for found in join_all(pots).await {
            let (pot, shown) = found?;
            // Legs that ran on a switch that is written off have used what they held.
            let lost = pot.held - shown.reserved.0;
            all.spent = all.spent + Money(pot.spent + lost);
            let new = pot.bookings.iter().filter(|it| it.serial > pot.stored && it.kind != "debit");
            all.logged += (pot.spent + lost).saturating_sub(new.map(|it| it.amount).sum());
            all.withdrawn = all.withdrawn + Money(pot.withdrawn);
            all.reserved = all.reserved + shown.reserved;
            all.pots.push(shown);
        }
        all.balance = Money(paid.0.saturating_sub((all.spent + all.withdrawn).0));
        Ok(all)
    }

    async fn look(
        &self,
        account: &str,
        switch: String,
        books: &Books,
    ) -> Result<(Pot, SwitchBalance), Error> {
        if let Some(lost) = books.write_offs.iter().find(|lost| lost.switch == switch) {
            let (free, reserved, as_of_ms) = (Money(0), Money(0), lost.at_ms);
            let state = "written_off".to_owned();
            return Ok((lost.pot(), SwitchBalance { switch, state, free, reserved, as_of_ms }));
        }
        let (mut pot, state, as_of_ms) =
            match self.change((account, &switch), Script::CREDIT.verb("read"), &[]).await {
                Some(pot) => (pot, "open", self.log.now_ms()),
                None => {
                    let copy = self.copy((account, &switch), books).await?;
                    (copy.pot, "out_of_reach", copy.at_ms)
                }
            };
        pot.paid = books.paid_to(&switch);
        let (state, free, reserved) = (state.to_owned(), Money(pot.free()), Money(pot.held));
        Ok((pot, SwitchBalance { switch, state, free, reserved, as_of_ms }))
    }

    /// A page of payments and bookings, the latest first, of one service or of all. Also returns
    /// where the next page starts, and the nodes that did not answer. The totals of expired entries
    /// up to `until_ms` come last.
    ///
    /// # Errors
    /// If the documents or the log cannot be read.
    pub async fn ledger(
        &self,
        mut search: Search,
        service: Option<&str>,
        until_ms: u64,
    ) -> Result<(Coded<Vec<LedgerEntry>>, Option<Key>, Vec<NodeId>), Error> {
        let account = search.account.clone().unwrap_or_default();
        let kinds = [("call", CALLS_SERVICE), ("lost", CALLS_SERVICE), ("sms", SMS_SERVICE)];
        let kinds = kinds.into_iter().filter(|(_, own)| service.is_none_or(|it| it == *own));
        search.kind = Some(Kind::Booking.name().to_owned());
        search.terms = vec![kinds.map(|(kind, _)| Term::whole(format!("b{kind}"))).collect()];
        let (mut entries, mut next, mut unanswered) = (Vec::new(), None, Vec::new());
        if !search.terms[0].is_empty() {
            let page = self.log.page(search.clone()).await?;
            let key = |entry: &Entry| Key { at_ms: entry.at_ms, id: entry.id.clone() };
            entries.extend(page.entries().map(|entry| (key(&entry), shown(&entry))));
            (next, unanswered) = (page.next, page.unanswered);
        }
        let payments = self.all::<Payment>(&account, PAYMENT).await?;
        let opened_ms = payments.iter().map(|payment| payment.at_ms).min();
        for payment in payments {
            let key = Key { at_ms: payment.at_ms, id: payment.source.document() };
            let is_wanted = service.is_none_or(|service| service == payment.source.service)
                && key.at_ms >= search.since_ms
                && key < search.before
                && next.as_ref().is_none_or(|next| key >= *next);
            entries.extend(is_wanted.then(|| (key, payment.shown())));
        }
        let limit = search.limit.max(1) as usize;
        let mut codes = Codes::default();
        if next.is_none() && entries.len() <= limit {
            let times = search.since_ms..until_ms;
            let opened_ms = opened_ms.filter(|at_ms| service.is_none() && times.contains(at_ms));
            let (carried, silent) = self.carried(&account, opened_ms).await?;
            unanswered.retain(|node| !silent.contains(node));
            unanswered.extend(silent);
            for one in carried {
                let key = Key { at_ms: 0, id: one.id.clone() };
                let is_wanted = service.is_none_or(|service| service == one.service)
                    && times.contains(&one.at_ms)
                    && key < search.before;
                entries.extend(is_wanted.then(|| (key, one.shown())));
                codes.include(&one.description.codes);
            }
        }
        entries.sort_by(|one, other| other.0.cmp(&one.0));
        if entries.len() > limit {
            entries.truncate(limit);
            next = entries.last().map(|(key, _)| key.clone());
        }
        let value = entries.into_iter().map(|(_, entry)| entry).collect();
        Ok((Coded { value, codes }, next, unanswered))
    }
}
