//! What a call costs, and who pays.

use fipple_model::{Fields, Trunk, view};
use fipple_protocol::{Inert, inert};
use fipple_rates::Tariff;

use super::Reason;
use super::destination::Destination;
use crate::carriers::{COST, PRICE, RATED_NUMBER, RESALE};
use crate::number::Class;
use crate::text::{is_plain, number, words};

view! {
    /// One entry of the answer to [`Wanted::Tariffs`](crate::engine::Wanted::Tariffs).
    pub struct Quote {
        /// The tariff as text.
        written: &'a str = "tariff";
        /// The prepaid accounts that pay, as `fipple_credit.lua` reads them.
        payers: &'a str = "payers";
        /// The value of [`RESALE`].
        resale: &'a str = "resale";
    }
}

impl Quote<'_> {
    /// None if the rate deck lacks the number.
    pub fn tariff(self) -> Option<Tariff> {
        self.written().parse().ok()
    }
}

/// The answer to [`Wanted::Tariffs`](crate::engine::Wanted::Tariffs).
#[derive(Clone, Copy, Debug)]
pub(super) struct Rates<'a>(pub(super) &'a [(String, Fields)]);

/// The terms of a call on one trunk. The default is a free call.
#[derive(Clone, Debug, Default)]
pub(super) struct Charge<'a> {
    pub(super) price: Option<Tariff>,
    pub(super) cost: Option<Tariff>,
    /// The prepaid accounts that pay, each with its rate, as `fipple_credit.lua` reads them.
    payers: &'a str,
    resale: &'a str,
}

impl<'a> Rates<'a> {
    pub(super) fn charge(self, to: &Destination, trunk: Trunk<'_>) -> Result<Charge<'a>, Reason> {
        let deck =
            |key: &str| self.0.iter().find(|(id, _)| id == key).map(|(_, found)| Quote(found));
        let (prices, costs) = (deck(""), deck(trunk.id));
        let (price, cost) = (prices.and_then(Quote::tariff), costs.and_then(Quote::tariff));
        if prices.is_some() && price.is_none() && !to.may_be_unrated() {
            return Err(Reason::NoPrice);
        }
        // Carriers rarely list short codes.
        if costs.is_some() && cost.is_none() && !to.may_be_unrated() && !to.is_short() {
            return Err(Reason::NoCost(trunk.name().to_owned()));
        }
        let payers = prices.map_or("", Quote::payers);
        if to.class() == Class::TollFree && !payers.is_empty() {
            // The call needs no credit, so its CDR must not show a price.
            return Ok(Charge { cost, ..Charge::default() });
        }
        let charge = Charge { price, cost, payers, resale: prices.map_or("", Quote::resale) };
        if trunk.required_margin().is_some_and(|percent| !charge.leaves_margin(percent)) {
            return Err(Reason::NoMargin(trunk.name().to_owned()));
        }
        Ok(charge)
    }
}

impl Charge<'_> {
    /// Amounts in different currencies cannot be compared, and pass.
    fn leaves_margin(&self, percent: u64) -> bool {
        // The seller earns what the highest reseller pays.
        let highest = self.resale.split('+').next().and_then(|level| level.split_once('/'));
        let price = highest.map_or(self.price.clone(), |(_, tariff)| tariff.parse().ok());
        let (Some(price), Some(cost)) = (&price, &self.cost) else { return true };
        let amount = |tariff: &Tariff| u128::from(tariff.rate.typical_price().0);
        !price.currency.is_empty() && price.currency != cost.currency
            || 100 * amount(price) >= (100 + u128::from(percent)).saturating_mul(amount(cost))
    }

    /// The leg's variables for its CDR and for prepaid credit.
    pub(super) fn variables(&self, to: &Destination) -> Vec<Inert> {
        let tariffs = [(PRICE, &self.price), (COST, &self.cost)].into_iter();
        let known = tariffs.filter_map(|(name, tariff)| Some((name, tariff.as_ref()?)));
        let mut variables: Vec<_> =
            known.map(|(name, one)| inert!("{}={}", name, words(&one.to_string()))).collect();
        if !variables.is_empty() {
            variables.push(inert!("{}={}", RATED_NUMBER, number(&to.rated_number())));
        }
        if is_plain(self.resale, "-_./+~") {
            variables.push(inert!("{}={}", RESALE, self.resale));
        }
        if is_plain(self.payers, "-_/+") {
            variables.push(inert!("fipple_credit={}", self.payers));
        }
        variables
    }
}
