//! The ledger's entries for charges that it no longer lists, so that it adds up to the balance.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_pbx::records::closed::{self, Amounts, Booked, LEDGER};
use fipple_protocol::NodeId;
use fipple_rates::Money;
use fipple_rest::account::{LedgerEntry, LedgerSource};
use fipple_store::journal::{Kind, Search, day_of, start_of};
use serde::Deserialize;
use serde_json::json;

use super::Credit;
use super::ledger::{CALLS_SERVICE, SMS_SERVICE, usage};

/// The `source.service` of charges that have no totals: an earlier release has deleted them, or
/// they were lost with a switch or with a backup that had no ledger.
const OPENING_SERVICE: &str = "opening-balance";

/// How often the latest entries are read again because a call has ended meanwhile. After that, the
/// opening balance may lack that call's price.
const ATTEMPTS: usize = 5;

/// How far the time of a new entry can be from the present.
const RECENT_MS: u64 = 600_000;

/// Stands for many entries.
pub(super) struct Carried {
    pub(super) id: String,
    pub(super) service: &'static str,
    pub(super) at_ms: u64,
    pub(super) description: Message,
    amounts: Amounts,
}

impl Carried {
    pub(super) fn shown(&self) -> LedgerEntry {
        let [entries, seconds, amount, ..] = self.amounts.0;
        let start = self.at_ms / 1_000 + GREGORIAN_1970_S;
        LedgerEntry {
            id: self.id.clone(),
            source: LedgerSource { service: self.service.to_owned(), id: self.id.clone() },
            amount: 0.0 - Money(amount).to_number(),
            description: Some(self.description.value.clone()),
            usage: match self.service {
                CALLS_SERVICE => usage("voice", seconds, "sec"),
                SMS_SERVICE => usage("sms", entries, "message"),
                _ => usage("debit", 0, ""),
            },
            period: json!({ "start": start }),
            created: start,
            metadata: Some(json!({ "carried_forward": true })),
            account: None,
        }
    }
}

/// None for a debit, which has a document.
fn service_of(kind: &str) -> Option<&'static str> {
    match kind {
        "debit" => None,
        "sms" => Some(SMS_SERVICE),
        _ => Some(CALLS_SERVICE),
    }
}

/// The charges that the log still has.
#[derive(Default)]
struct Listed {
    sums: BTreeMap<(u32, &'static str), Amounts>,
    /// The IDs from `recent_ms` on, which are read several times.
    recent: BTreeSet<String>,
    recent_ms: u64,
    unanswered: BTreeSet<NodeId>,
}

fn amount(amounts: &Amounts) -> u64 {
    let [_, _, amount, ..] = amounts.0;
    amount
}

impl Credit {
    /// The monthly totals and, if `opened_ms` is given, the opening balance. Also returns the nodes
    /// that did not answer: what they have must not pass for an opening balance.
    pub(super) async fn carried(
        &self,
        account: &str,
        opened_ms: Option<u64>,
    ) -> Result<(Vec<Carried>, BTreeSet<NodeId>), Error> {
        let prefix = closed::prefix(&(account.to_owned(), LEDGER.to_owned()));
        let days = closed::read(&self.documents, &prefix, &|_| true).await?;
        if days.is_empty() && opened_ms.is_none() {
            return Ok(Default::default());
        }
        let recent_ms = self.log.now_ms().saturating_sub(RECENT_MS);
        let mut listed = Listed { recent_ms, ..Listed::default() };
        self.add_listed(account, 0, &mut listed).await?;
        let mut closed = BTreeMap::<_, Amounts>::new();
        for ((_, day), totals) in days {
            for (item, slots) in totals.0 {
                let Some(service) = service_of(&item.name) else { continue };
                let sum = closed.entry((day, service)).or_default();
                slots.into_values().for_each(|amounts| sum.include(amounts));
            }
        }
        let mut months = BTreeMap::new();
        for ((day, service), total) in closed {
            // A node with a longer `record_days` still lists its part of a closed day.
            let part = listed.sums.get(&(day, service)).copied().unwrap_or_default();
            let rest = Amounts(std::array::from_fn(|at| total.0[at].saturating_sub(part.0[at])));
            if rest == Amounts::default() {
                continue;
            }
            let month = closed::month_of(day);
            let carried = months.entry((month.clone(), service)).or_insert_with(|| Carried {
                id: format!("total-{month}-{service}"),
                service,
                at_ms: start_of(day),
                description: message!("Total for {0}", month),
                amounts: Amounts::default(),
            });
            carried.amounts.include(rest);
        }
        let mut all: Vec<_> = months.into_values().collect();
        if let Some(at_ms) = opened_ms {
            let carried = all.iter().map(|one| amount(&one.amounts)).sum();
            let rest = self.unlisted(account, carried, &mut listed).await?;
            all.extend((rest > 0 && listed.unanswered.is_empty()).then(|| Carried {
                id: OPENING_SERVICE.to_owned(),
                service: OPENING_SERVICE,
                at_ms,
                description: "Earlier charges".into(),
                amounts: Amounts([0, 0, rest, 0, 0, 0]),
            }));
        }
        Ok((all, listed.unanswered))
    }

    /// What the switches have booked beyond the entries and the totals.
    async fn unlisted(
        &self,
        account: &str,
        carried: u64,
        listed: &mut Listed,
    ) -> Result<u64, Error> {
        let (mut rest, mut before) = (0, None);
        for _ in 0..ATTEMPTS {
            let logged = self.balance(account).await?.logged;
            if before.replace(logged) == Some(logged) {
                break;
            }
            self.add_listed(account, listed.recent_ms, listed).await?;
            rest = logged.saturating_sub(carried + listed.sums.values().map(amount).sum::<u64>());
            if rest == 0 {
                break;
            }
        }
        Ok(rest)
    }

    async fn add_listed(&self, account: &str, since_ms: u64, to: &mut Listed) -> Result<(), Error> {
        let kind = Some(Kind::Booking.name().to_owned());
        let mut search = Search { kind, since_ms, ..Search::all(Some(account.to_owned())) };
        loop {
            let page = self.log.page(search.clone()).await?;
            for entry in page.entries() {
                let booked = Booked::deserialize(&entry.content).unwrap_or_default();
                if let Some(service) = service_of(&booked.kind)
                    && (entry.at_ms < to.recent_ms || to.recent.insert(entry.id))
                {
                    let sum = to.sums.entry((day_of(entry.at_ms), service)).or_default();
                    sum.include(booked.amounts());
                }
            }
            to.unanswered.extend(page.unanswered);
            let Some(next) = page.next else { return Ok(()) };
            search.before = next;
        }
    }
}
