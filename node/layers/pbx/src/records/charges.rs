//! The prices and the cost of a leg to a carrier. Their rates were fixed when it was dialled.

use fipple_callflow::{COST, PRICE, RATED_NUMBER, RESALE};
use fipple_model::CdrVariables;
use fipple_rates::{Money, Tariff};
use serde::{Deserialize, Serialize};

use super::Record;
use super::closed::{Amounts, Item, Parties};

/// What one account pays to the one above it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "ResalePrice"))]
#[serde(default)]
pub struct Level {
    pub(super) account: String,
    /// None if no rate deck applies to the account.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    price: Option<Money>,
    pub(super) currency: String,
    charged_seconds: u64,
}

/// Fills them in for a leg that was answered for so many seconds.
pub(super) fn read(record: &mut Record, seconds: u64, variables: CdrVariables<'_>) {
    // A prepaid leg that the switch has ended too late pays only what it had reserved.
    let paid_by = |account: &str| {
        seconds.min(variables.named(&format!("fipple_paid_{account}")).parse().unwrap_or(u64::MAX))
    };
    if let Ok(Tariff { rate, currency, account, .. }) = variables.named(COST).parse() {
        record.cost = Some(rate.price(seconds));
        (record.cost_currency, record.seller) = (currency, account);
    }
    if let Ok(Tariff { rate, currency, account, source, name }) = variables.named(PRICE).parse() {
        let seconds = paid_by(&record.account);
        record.price = Some(rate.price(seconds));
        record.rate = Some(rate.per_minute);
        record.charged_seconds = Some(rate.charged_seconds(seconds));
        (record.currency, record.seller) = (currency, account);
        (record.ratedeck, record.rate_name) = (source, name);
        for (account, tariff) in
            variables.named(RESALE).split('+').filter_map(|it| it.split_once('/'))
        {
            let mut level = Level { account: account.to_owned(), ..Level::default() };
            if let Ok(Tariff { rate, currency, .. }) = tariff.parse() {
                let seconds = paid_by(account);
                (level.price, level.currency) = (Some(rate.price(seconds)), currency);
                level.charged_seconds = rate.charged_seconds(seconds);
            }
            record.resale.push(level);
        }
    }
    if !record.seller.is_empty() {
        record.rated_number = variables.named(RATED_NUMBER).to_owned();
    }
}

impl Record {
    /// What it adds to which totals: first as a whole, and then as each sale if it was resold.
    pub fn charges(&self) -> Vec<(Parties, Item, Amounts)> {
        let own = Level {
            account: self.account.clone(),
            price: self.price,
            currency: self.currency.clone(),
            charged_seconds: self.charged_seconds.unwrap_or(0),
        };
        let seller = Level {
            account: self.seller.clone(),
            price: self.cost,
            currency: self.cost_currency.clone(),
            charged_seconds: 0,
        };
        let (parties, item, amounts) = self.sale(&seller, &own);
        let mut all = vec![(parties, Item { is_resold: !self.resale.is_empty(), ..item }, amounts)];
        if !self.resale.is_empty() {
            let line: Vec<_> = [&seller].into_iter().chain(&self.resale).chain([&own]).collect();
            for (vendor, buyer) in line.iter().zip(&line[1..]) {
                let (parties, item, amounts) = self.sale(vendor, buyer);
                all.push((parties, Item { caller: self.account.clone(), ..item }, amounts));
            }
        }
        all
    }

    /// What the vendor pays is its cost. Only the seller has a trunk, and only the caller taxes.
    fn sale(&self, vendor: &Level, buyer: &Level) -> (Parties, Item, Amounts) {
        let tax = self.tax().filter(|_| buyer.account == self.account);
        let [price, tax, cost] =
            [buyer.price, tax, vendor.price].map(|it| it.unwrap_or_default().0);
        let item = Item {
            name: if vendor.account == self.seller { self.carrier.clone() } else { String::new() },
            currency: buyer.currency.clone(),
            cost_currency: vendor.currency.clone(),
            has_price: buyer.price.is_some(),
            ..Item::default()
        };
        let amounts = Amounts([1, self.billing_seconds, price, tax, cost, buyer.charged_seconds]);
        ((buyer.account.clone(), vendor.account.clone()), item, amounts)
    }

    /// Whether somebody has answered a leg that has a price or a cost.
    pub(crate) fn is_charged(&self) -> bool {
        !self.seller.is_empty() && self.answered_at_ms.is_some()
    }
}
