//! Applies periods and orders to lines, documents and audio.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use fipple_callflow::GREGORIAN_1970_S;
use fipple_cluster::is_dated;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::lines::{Book, Line, mask, mask_pot};
use super::orders::{Order, Orders, fingerprint};
use super::periods::{Category, Periods};
use super::superseded::Superseded;
use crate::documents::ACCOUNT_DATABASE;
use crate::journal::{Sieve, day_of};

/// How long an erased account's charges stay as anonymous CDRs. Totals cover whole days, and taxes
/// arrive later than their calls.
const SETTLING_DAYS: u16 = 1;

/// The rules at one moment. Cloning is cheap.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    pub periods: Arc<Periods>,
    pub(super) orders: Arc<Orders>,
    pub(super) superseded: Arc<Superseded>,
    /// None while the clock is unconfirmed, or this node may lack the latest periods.
    pub now_ms: Option<u64>,
    pub record_days: u16,
}

/// What becomes of a line.
#[derive(Debug, Default)]
pub struct Fate<'a> {
    /// What may be kept now.
    pub rest: Option<Cow<'a, str>>,
    /// The day on which the rest expires, if it ever does.
    pub due: Option<u32>,
    /// Set if it has expired, and only waits for these totals.
    pub awaits: Option<Book>,
}

/// The document of a recording, a voicemail message or a fax.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Media {
    pvt_type: String,
    timestamp: Option<u64>,
    /// Set if its audio has arrived long after the timestamp.
    pub pvt_received_at_ms: Option<u64>,
    pub call: String,
    caller_number: String,
    dialled_number: String,
    callee_number: String,
    from_number: String,
    to_number: String,
}

impl Media {
    pub fn read(fields: &Map<String, Value>) -> Self {
        Self::deserialize(fields).unwrap_or_default()
    }

    /// None for other documents, such as greetings.
    pub fn category(&self) -> Option<Category> {
        match self.pvt_type.as_str() {
            "recording" => Some(Category::Recordings),
            "fax" => Some(Category::Faxes),
            "message" => Some(Category::Voicemail),
            _ => None,
        }
    }

    pub fn at_ms(&self) -> Option<u64> {
        Some(self.timestamp?.saturating_sub(GREGORIAN_1970_S).saturating_mul(1_000))
    }
}

impl Rules {
    /// Only these orders, and no periods.
    pub fn of(orders: BTreeMap<String, Order>) -> Self {
        Self { orders: Arc::new(Orders::new(orders)), ..Self::default() }
    }

    pub fn orders(&self) -> &BTreeMap<String, Order> {
        &self.orders.all
    }

    /// How many legs have CDRs that a later term has replaced.
    pub fn hidden_cdrs(&self) -> usize {
        self.superseded.cdrs.len()
    }

    /// Changes with the periods.
    pub fn version(&self) -> String {
        fingerprint(&[&json!([self.record_days, self.periods.set]).to_string()])
    }

    /// The first day on which anything of this day can expire.
    pub fn earliest_due(&self, day: u32) -> u32 {
        let days = self.periods.shortest(self.record_days);
        due(day, if self.orders.accounts.is_empty() { days } else { days.min(SETTLING_DAYS) })
    }

    pub fn is_due(&self, day: u32) -> bool {
        self.now_ms.is_some_and(|now_ms| day <= day_of(now_ms))
    }

    pub fn erases_account(&self, account: &str) -> bool {
        self.orders.accounts.contains(account)
    }

    /// When this audio was erased. A later document may name the same bytes again.
    pub fn audio_erased_ms(&self, account: &str, hash: &str) -> Option<u64> {
        self.orders.audio.get(&(account.to_owned(), hash.to_owned())).copied()
    }

    pub fn erases_audio(&self, database: &str, hash: &str) -> bool {
        database.strip_prefix(ACCOUNT_DATABASE).is_some_and(|account| {
            self.erases_account(account) || self.audio_erased_ms(account, hash).is_some()
        })
    }

    pub fn erases_document(&self, database: &str, fields: &Map<String, Value>) -> bool {
        let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { return false };
        let media = Media::read(fields);
        let callers = media.category().and_then(|_| self.orders.callers(account, media.at_ms()?));
        let Media { caller_number, dialled_number, callee_number, call, .. } = &media;
        let numbers =
            [caller_number, dialled_number, callee_number, &media.from_number, &media.to_number];
        self.erases_account(account)
            || callers.is_some_and(|callers| {
                callers.has_call(call) || numbers.iter().any(|it| callers.find(it).is_some())
            })
    }

    /// Whether any order is about this account's documents.
    pub fn concerns(&self, account: &str) -> bool {
        self.erases_account(account) || self.orders.callers(account, 0).is_some()
    }

    /// Whether a value of this time has an erased caller's number anywhere.
    pub fn mentions(&self, account: &str, at_ms: u64, mut value: Value) -> bool {
        if let Some(pot) = value["pot"].as_str() {
            return self.masked_pot(account, at_ms, pot).is_some();
        }
        self.orders.callers(account, at_ms).is_some_and(|callers| mask(&mut value, &callers))
    }

    /// The copy of a prepaid balance without erased callers; none if it has none.
    pub fn masked_pot(&self, account: &str, at_ms: u64, pot: &str) -> Option<String> {
        Some(mask_pot(pot, &self.orders.callers(account, at_ms)?)).filter(|masked| masked != pot)
    }

    /// The fate of a line on this node's own disk, whose age counts from `day`.
    pub fn fate<'a>(&self, text: &'a str, day: u32) -> Fate<'a> {
        self.judge(text, Some(day), Some(self.record_days))
    }

    fn judge<'a>(&self, text: &'a str, day: Option<u32>, usual: Option<u16>) -> Fate<'a> {
        // What a power failure has left of a line could be about anybody.
        let line = Line::read(text).filter(|_| !self.superseded.has(text));
        let Some(line) = line else { return Fate::default() };
        let (book, is_erased) = (line.book(), self.erases_account(&line.account));
        let days = match (line.category(), &book) {
            (_, None | Some(Book::Ledger(_))) if is_erased => return Fate::default(),
            _ if is_erased => Some(SETTLING_DAYS),
            // Taxes do not say whose call they belong to.
            (Some(category), Some(Book::Sales(_))) => self.periods.longest(category, usual),
            (Some(category), _) => self.periods.days(&line.account, category, usual),
            (None, _) => usual.filter(|_| !line.is_queued()),
        };
        let day = line.received_at_ms.map(day_of).or(day);
        let day = day.or_else(|| is_dated(line.at_ms()).then(|| day_of(line.at_ms())));
        // The copy of a balance is still needed after the ledger's period, but its numbers are not.
        let numbers = day.filter(|_| line.is_pot()).and_then(|day| {
            Some(due(day, self.periods.days(&line.account, Category::Ledger, usual)?))
        });
        let due = day.zip(days).map(|(day, days)| due(day, days));
        let is_expired = due.is_some_and(|due| self.is_due(due));
        let rest = if is_expired && book.is_none() {
            None
        } else if is_expired || is_erased || numbers.is_some_and(|due| self.is_due(due)) {
            edited(text, |value| {
                line.anonymize(value);
                Some(())
            })
        } else if let Some(callers) = self.orders.callers(&line.account, line.at_ms()) {
            edited(text, |value| line.erase(value, &callers))
        } else {
            Some(text.into())
        };
        let due =
            due.into_iter().chain(numbers).filter(|due| !is_expired && !self.is_due(*due)).min();
        Fate { rest, due, awaits: book.filter(|_| is_expired) }
    }
}

/// A period counts from the end of the day.
fn due(day: u32, days: u16) -> u32 {
    day.saturating_add(u32::from(days) + 1)
}

fn edited(text: &str, edit: impl FnOnce(&mut Value) -> Option<()>) -> Option<Cow<'_, str>> {
    let before = Value::Object(serde_json::from_str(text).ok()?);
    let mut after = before.clone();
    edit(&mut after)?;
    Some(if after == before { text.into() } else { after.to_string().into() })
}

impl Sieve for Rules {
    fn is_active(&self) -> bool {
        !self.orders.all.is_empty() || !self.periods.set.is_empty() || !self.superseded.is_empty()
    }

    fn sift(&self, line: String) -> Option<String> {
        // `record_days` is about this node's disk: another node may keep the line for longer.
        self.judge(&line, None, None).rest.map(Cow::into_owned)
    }

    fn is_outdated(&self, line: &str) -> bool {
        let fate = self.judge(line, None, Some(self.record_days));
        fate.rest.is_none() || fate.awaits.is_some()
    }
}
