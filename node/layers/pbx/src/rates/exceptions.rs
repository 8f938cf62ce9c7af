//! Kazoo's `rates`: single prices that apply instead of the price list.

use std::cmp::Reverse;

use fipple_base::Error;
use fipple_model::RateOverride;
use fipple_rates::{Money, Price, Rate};
use fipple_store::documents::{TYPE_INDEX, database_of};

use super::{Rates, kept};

impl Rates {
    /// The ID and the price of an account's rate with the longest prefix for a number.
    pub(super) async fn exception(
        &self,
        account: &str,
        number: &str,
    ) -> Result<Option<(String, Price)>, Error> {
        let Some(digits) = number.strip_prefix('+') else { return Ok(None) };
        let database = database_of(account);
        let rates = kept(self.inner.documents.find_all(&database, TYPE_INDEX, "rate").await)?;
        let fitting = rates.iter().filter_map(|entry| {
            let fields = entry.fields();
            let rate = RateOverride(&fields);
            Some((rank(rate, digits)?, entry.document.clone(), price(rate)))
        });
        Ok(fitting.min().map(|(_, id, price)| (id, price)))
    }
}

/// Of the rates for a number, the one with the lowest rank applies. None if it is not for this one.
fn rank(rate: RateOverride<'_>, digits: &str) -> Option<(Reverse<usize>, u64)> {
    let prefix = rate.prefix().filter(|prefix| rate.is_outbound() && digits.starts_with(prefix))?;
    Some((Reverse(prefix.len()), rate.weight().unwrap_or(u64::MAX)))
}

fn price(own: RateOverride<'_>) -> Price {
    let rate = Rate {
        per_minute: Money::from_number(own.per_minute()),
        connection_fee: Money::from_number(own.connection_fee()),
        minimum_seconds: own.minimum_seconds(),
        increment_seconds: own.increment_seconds(),
        free_seconds: own.free_seconds(),
    };
    Price { rate, name: own.name().unwrap_or(own.description()).to_owned() }
}
