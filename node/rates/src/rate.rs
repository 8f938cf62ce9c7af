//! What a call costs, by its length.

use minicbor::{Decode, Encode};
use serde::Serialize;

use crate::Money;

/// The length of the call by which rates are compared, in seconds. Prices per minute mislead,
/// because increments and connection fees differ.
const TYPICAL_CALL_S: u64 = 180;

/// What a call costs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode, Serialize)]
pub struct Rate {
    /// The price of a minute.
    #[n(0)]
    pub per_minute: Money,
    /// The fee for each call that is charged.
    #[n(1)]
    pub connection_fee: Money,
    /// The fewest seconds that are charged.
    #[n(2)]
    pub minimum_seconds: u16,
    /// In how many seconds at a time the rest is charged.
    #[n(3)]
    pub increment_seconds: u16,
    /// Calls of up to so many seconds cost nothing.
    #[n(4)]
    pub free_seconds: u16,
}

impl Rate {
    /// The seconds that are charged for a call: the minimum, and each increment that has begun.
    pub fn charged_seconds(&self, seconds: u64) -> u64 {
        if seconds <= self.free_seconds.into() {
            return 0;
        }
        let (minimum, increment) = (self.minimum_seconds.into(), self.increment_seconds.max(1));
        let increments = seconds.saturating_sub(minimum).div_ceil(increment.into());
        increments.saturating_mul(increment.into()).saturating_add(minimum)
    }

    /// The price of a call, rounded up once.
    pub fn price(&self, seconds: u64) -> Money {
        match self.charged_seconds(seconds) {
            0 => Money(0),
            charged => {
                self.connection_fee + Money(self.per_minute.0.saturating_mul(charged).div_ceil(60))
            }
        }
    }

    /// The price of a call of three minutes, by which rates are compared.
    pub fn typical_price(&self) -> Money {
        self.price(TYPICAL_CALL_S)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn thirty_seconds_are_charged_at_once_and_then_six_at_a_time() {
        let rate = Rate {
            per_minute: Money(60_000),
            connection_fee: Money(0),
            minimum_seconds: 30,
            increment_seconds: 6,
            free_seconds: 0,
        };
        let prices = [0, 1, 29, 30, 31, 36, 37].map(|seconds| rate.price(seconds).to_string());
        assert_eq!(prices, ["0.00", "0.03", "0.03", "0.03", "0.036", "0.036", "0.042"]);
        // The cheapest call is not free.
        assert_eq!(Rate { per_minute: Money(1), ..rate }.price(1), Money(1));
    }

    proptest! {
        #[test]
        fn the_price_is_that_of_a_meter_that_ticks(
            per_minute in 0..5_000_000_u64,
            fee in 0..100_000_u64,
            minimum_seconds in 0..121_u16,
            increment_seconds in 1..121_u16,
            free_seconds in 0..5_u16,
            seconds in 0..4_000_u64,
        ) {
            let mut paid_seconds = u64::from(minimum_seconds);
            while paid_seconds < seconds {
                paid_seconds += u64::from(increment_seconds);
            }
            let (mut price, mut sixtieths) = (fee, 0);
            for _ in 0..paid_seconds {
                sixtieths += per_minute;
                price += sixtieths / 60;
                sixtieths %= 60;
            }
            price += u64::from(sixtieths > 0);
            let expected = if seconds <= free_seconds.into() { 0 } else { price };

            let (per_minute, connection_fee) = (Money(per_minute), Money(fee));
            let rate = Rate {
                per_minute, connection_fee, minimum_seconds, increment_seconds, free_seconds,
            };
            prop_assert_eq!(rate.price(seconds), Money(expected));
        }
    }

    #[test]
    fn prices_match_the_shared_vectors() {
        for case in crate::vectors::cases::<7>("prices") {
            let [per_minute, fee, minimum, increment, free, seconds, price] = &case;
            let rate = Rate {
                per_minute: Money(per_minute.parse().unwrap()),
                connection_fee: Money(fee.parse().unwrap()),
                minimum_seconds: minimum.parse().unwrap(),
                increment_seconds: increment.parse().unwrap(),
                free_seconds: free.parse().unwrap(),
            };
            assert_eq!(rate.price(seconds.parse().unwrap()).0.to_string(), *price, "{case:?}");
        }
    }
}
