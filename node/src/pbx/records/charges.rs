//! The price and the cost of a leg to a carrier. Their rates were fixed when it was dialled.

use fipple_callflow::{COST, PRICE, RATED_NUMBER};
use fipple_model::CdrVariables;
use fipple_rates::Tariff;

use super::Record;
use super::closed::{Amounts, Item};

/// Fills them in for a leg that was answered for so many seconds.
pub(super) fn read(record: &mut Record, seconds: u64, variables: CdrVariables<'_>) {
    if let Ok(Tariff { rate, currency, account, .. }) = variables.named(COST).parse() {
        record.cost = Some(rate.price(seconds));
        (record.cost_currency, record.seller) = (currency, account);
    }
    if let Ok(Tariff { rate, currency, account, source, name }) = variables.named(PRICE).parse() {
        // A prepaid leg that the switch has ended too late pays only what it had reserved.
        let paid = variables.named(&format!("fipple_paid_{}", record.account));
        let seconds = seconds.min(paid.parse().unwrap_or(u64::MAX));
        record.price = Some(rate.price(seconds));
        record.rate = Some(rate.per_minute);
        record.charged_seconds = Some(rate.charged_seconds(seconds));
        (record.currency, record.seller) = (currency, account);
        (record.ratedeck, record.rate_name) = (source, name);
    }
    if !record.seller.is_empty() {
        record.rated_number = variables.named(RATED_NUMBER).to_owned();
    }
}

impl Record {
    /// What it adds to which total.
    pub(crate) fn charge(&self) -> (Item, Amounts) {
        let [name, currency, cost_currency] =
            [&self.carrier, &self.currency, &self.cost_currency].map(String::clone);
        let [price, tax, cost] =
            [self.price, self.tax(), self.cost].map(|it| it.unwrap_or_default().0);
        (
            Item { name, currency, cost_currency, has_price: self.price.is_some() },
            Amounts([1, self.billing_seconds, price, tax, cost, self.charged_seconds.unwrap_or(0)]),
        )
    }

    /// Whether somebody has answered a leg that has a price or a cost.
    pub(crate) fn is_charged(&self) -> bool {
        !self.seller.is_empty() && self.answered_at_ms.is_some()
    }
}
