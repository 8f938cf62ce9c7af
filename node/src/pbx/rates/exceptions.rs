//! Kazoo's `rates`: single prices that apply instead of the price list.

use std::cmp::Reverse;

use fipple_rates::{Money, Price, Rate};
use serde_json::Value;

use super::{Fields, Rates, kept, text};
use crate::Error;
use crate::store::documents::{TYPE_INDEX, database_of};

/// The minimum and the increment of a rate that names none, in seconds, as in Kazoo.
const USUAL_STEP_S: u16 = 60;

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
            Some((rank(&fields, digits)?, entry.document.clone(), price(&fields)))
        });
        Ok(fitting.min().map(|(_, id, price)| (id, price)))
    }
}

/// Of the rates for a number, the one with the lowest rank applies. None if it is not for this one.
fn rank(rate: &Fields, digits: &str) -> Option<(Reverse<usize>, u64)> {
    let prefix = rate.get("prefix")?;
    let prefix = prefix.as_str().map_or_else(|| prefix.to_string(), str::to_owned);
    let directions = rate.get("direction").and_then(Value::as_array).filter(|all| !all.is_empty());
    let is_outbound = directions.is_none_or(|all| all.iter().any(|one| one == "outbound"));
    let weight = rate.get("weight").and_then(Value::as_u64).unwrap_or(u64::MAX);
    (is_outbound && digits.starts_with(&prefix)).then_some((Reverse(prefix.len()), weight))
}

fn price(fields: &Fields) -> Price {
    let money =
        |name: &str| Money::from_number(fields.get(name).and_then(Value::as_f64).unwrap_or(0.0));
    let seconds = |name: &str| fields.get(name)?.as_u64()?.try_into().ok();
    let rate = Rate {
        per_minute: money("rate_cost"),
        connection_fee: money("rate_surcharge"),
        minimum_seconds: seconds("rate_minimum").unwrap_or(USUAL_STEP_S),
        increment_seconds: seconds("rate_increment").unwrap_or(USUAL_STEP_S),
        free_seconds: seconds("rate_nocharge_time").unwrap_or(0),
    };
    let names = ["rate_name", "description"].map(|name| text(fields, name));
    Price { rate, name: names.into_iter().find(|name| !name.is_empty()).unwrap_or("").to_owned() }
}
