//! Adds up prices, taxes and costs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fipple_base::Error;
use fipple_callflow::{GREGORIAN_1970_S, local_time};
use fipple_rates::Money;
use fipple_rest::account::StoredTotal;
use fipple_store::documents::Documents;
use fipple_store::journal::day_of;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Record;
use super::closed::{self, Amounts, Item};

/// What the calls of a sum have in common. Amounts in different currencies are never added.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Group {
    /// In which the calls ended, such as `2026-12`.
    pub month: String,
    pub account_id: String,
    /// Whose calls the account has resold; empty for its own.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub calling_account_id: String,
    /// The account that has the trunk, or a reseller.
    pub seller_id: String,
    pub resource_id: String,
    pub currency: String,
    pub cost_currency: String,
}

impl Group {
    pub fn of(slot: &Slot, timezone: &str) -> Self {
        let time = local_time(slot.at_ms / 1_000 + GREGORIAN_1970_S, timezone);
        // A gateway is named by its account, its carrier and its number, unless the operator has
        // chosen the name.
        let own = slot
            .item
            .name
            .strip_prefix(&slot.seller)
            .and_then(|rest| Some(rest.strip_prefix('-')?.rsplit_once('-')?.0));
        Self {
            month: time.chars().take("2026-12".len()).collect(),
            account_id: slot.account.clone(),
            calling_account_id: Some(slot.item.caller.clone())
                .filter(|caller| *caller != slot.account)
                .unwrap_or_default(),
            seller_id: slot.seller.clone(),
            resource_id: own.unwrap_or(&slot.item.name).to_owned(),
            currency: slot.item.currency.clone(),
            cost_currency: slot.item.cost_currency.clone(),
        }
    }
}

/// The sums of some calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Total {
    pub calls: u64,
    /// How long people have talked.
    pub seconds: u64,
    /// What the prices are for, with minimums and increments.
    pub charged_seconds: u64,
    pub price: Money,
    pub tax: Money,
    pub cost: Money,
}

impl Total {
    /// The fields of a group and of its sums, in one object.
    pub fn with(self, group: &Group) -> Value {
        #[derive(Serialize)]
        struct Both<'a> {
            #[serde(flatten)]
            group: &'a Group,
            #[serde(flatten)]
            total: Total,
        }
        json!(Both { group, total: self })
    }
}

/// The sums of each group.
#[derive(Debug, Default)]
pub struct Totals(pub BTreeMap<Group, Total>);

impl Totals {
    pub fn add(&mut self, group: Group, amounts: Amounts) {
        let (total, [calls, seconds, price, tax, cost, charged_seconds]) =
            (self.0.entry(group).or_default(), amounts.0);
        total.calls += calls;
        total.seconds += seconds;
        total.charged_seconds += charged_seconds;
        total.price = total.price + Money(price);
        total.tax = total.tax + Money(tax);
        total.cost = total.cost + Money(cost);
    }
}

/// The calls of one [`closed::slot`] with the same parties and carrier.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Slot {
    pub(super) at_ms: u64,
    pub account: String,
    pub seller: String,
    pub item: Item,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Subtotal {
    pub slot: Slot,
    pub amounts: Amounts,
}

impl From<Subtotal> for StoredTotal {
    fn from(Subtotal { slot, amounts: Amounts(amounts) }: Subtotal) -> Self {
        let Slot { at_ms, account, seller, item } = slot;
        let Item { name, currency, cost_currency, has_price, .. } = item;
        let [amounts @ .., charged_seconds] = amounts;
        Self {
            at_ms,
            account,
            seller,
            name,
            currency,
            cost_currency,
            has_price,
            amounts,
            charged_seconds,
        }
    }
}

impl From<StoredTotal> for Subtotal {
    fn from(total: StoredTotal) -> Self {
        let StoredTotal { at_ms, account, seller, name, currency, cost_currency, .. } = total;
        let item =
            Item { name, currency, cost_currency, has_price: total.has_price, ..Item::default() };
        let amounts = [&total.amounts[..], &[total.charged_seconds]].concat().into();
        Self { slot: Slot { at_ms, account, seller, item }, amounts }
    }
}

/// The sums of the CDRs that still exist.
#[derive(Debug, Default)]
pub struct Subtotals(BTreeMap<Slot, Amounts>);

impl Subtotals {
    pub fn add(&mut self, record: &Record) {
        if !record.is_charged() {
            return;
        }
        let at_ms = closed::slot(record.ended_at_ms).start;
        for ((account, seller), item, amounts) in record.charges() {
            self.0.entry(Slot { at_ms, account, seller, item }).or_default().include(amounts);
        }
    }

    pub fn extend(&mut self, more: impl IntoIterator<Item = Subtotal>) {
        more.into_iter().for_each(|one| self.0.entry(one.slot).or_default().include(one.amounts));
    }

    /// Those that are not stored. Read the stored ones last: CDRs may expire while they are added.
    pub fn except(self, stored: &[Subtotal]) -> Vec<Subtotal> {
        let closed: BTreeSet<_> = stored.iter().map(|one| &one.slot).collect();
        let open = self.0.into_iter().filter(|(slot, _)| !closed.contains(slot));
        open.map(|(slot, amounts)| Subtotal { slot, amounts }).collect()
    }
}

/// The stored totals within a time, of the calls that `party` pays or sells, or of all.
pub async fn stored(
    documents: &Documents,
    party: Option<&str>,
    times: Range<u64>,
) -> Result<Vec<Subtotal>, Error> {
    /// Later years would not sort as text.
    const LAST_DAY: u32 = 2_900_000;
    let [first, last] =
        [times.start, times.end].map(|ms| closed::month_of(day_of(ms).min(LAST_DAY)));
    let (party, ledger) = (party.map(closed::tag), closed::tag(closed::LEDGER));
    let is_wanted = |[account, seller, month]: [&str; 3]| {
        seller != ledger
            && (first.as_str()..=last.as_str()).contains(&month)
            && party.as_ref().is_none_or(|party| party == account || party == seller)
    };
    let mut all = Vec::new();
    for (((account, seller), _), day) in closed::read(documents, "", &is_wanted).await? {
        for (item, slots) in day.0 {
            let seller = closed::seller_in(&seller).to_owned();
            let slot = Slot { at_ms: 0, account: account.clone(), seller, item };
            for (&at_ms, &amounts) in slots.range(times.start..) {
                if closed::slot(at_ms).end <= times.end {
                    all.push(Subtotal { slot: Slot { at_ms, ..slot.clone() }, amounts });
                }
            }
        }
    }
    Ok(all)
}
