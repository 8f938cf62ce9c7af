//! Adds up prices, taxes and costs.

use std::collections::BTreeMap;

use fipple_callflow::{GREGORIAN_1970_S, local_time};
use fipple_rates::Money;
use serde::Serialize;
use serde_json::{Value, json};

use super::Record;

/// What the calls of a sum have in common. Amounts in different currencies are never added.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct Group {
    /// In which the calls ended, such as `2026-12`.
    pub(crate) month: String,
    pub(crate) account_id: String,
    /// The account that has the carrier.
    pub(crate) seller_id: String,
    pub(crate) resource_id: String,
    pub(crate) currency: String,
    pub(crate) cost_currency: String,
}

impl Group {
    pub(crate) fn of(record: &Record, timezone: &str) -> Self {
        let time = local_time(record.ended_at_ms / 1_000 + GREGORIAN_1970_S, timezone);
        // A gateway is named by its account, its carrier and its number, unless the operator has
        // chosen the name.
        let own = record
            .carrier
            .strip_prefix(&record.seller)
            .and_then(|rest| Some(rest.strip_prefix('-')?.rsplit_once('-')?.0));
        Self {
            month: time.chars().take("2026-12".len()).collect(),
            account_id: record.account.clone(),
            seller_id: record.seller.clone(),
            resource_id: own.unwrap_or(&record.carrier).to_owned(),
            currency: record.currency.clone(),
            cost_currency: record.cost_currency.clone(),
        }
    }
}

/// The sums of some calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Total {
    pub(crate) calls: u64,
    /// How long people have talked.
    pub(crate) seconds: u64,
    pub(crate) price: Money,
    pub(crate) tax: Money,
    pub(crate) cost: Money,
}

impl Total {
    /// The fields of a group and of its sums, in one object.
    pub(crate) fn with(self, group: &Group) -> Value {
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
pub(crate) struct Totals(pub(crate) BTreeMap<Group, Total>);

impl Totals {
    pub(crate) fn add(&mut self, group: Group, record: &Record) {
        let total = self.0.entry(group).or_default();
        total.calls += 1;
        total.seconds += record.billing_seconds;
        total.price = total.price + record.price.unwrap_or_default();
        total.tax = total.tax + record.tax().unwrap_or_default();
        total.cost = total.cost + record.cost.unwrap_or_default();
    }
}
