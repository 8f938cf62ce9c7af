//! Amounts of money.

use std::fmt;
use std::iter::Sum;
use std::ops::Add;
use std::str::FromStr;

use minicbor::{Decode, Encode};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

const DECIMALS: usize = 6;
const UNIT: u64 = 1_000_000;

/// An amount in millionths of its currency. JSON has it as a text such as `"0.0123"`, so that no
/// program rounds it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(transparent)]
pub struct Money(#[n(0)] pub u64);

impl Money {
    /// The nearest amount to a JSON number, in which Kazoo's documents have prices.
    pub fn from_number(number: f64) -> Self {
        Self((number * UNIT as f64).round() as u64)
    }

    /// The amount as such a number.
    pub fn to_number(self) -> f64 {
        self.0 as f64 / UNIT as f64
    }

    /// Reads decimal digits that are to be multiplied by a power of ten. Rounds to the nearest
    /// millionth.
    pub(crate) fn scaled(text: &str, exponent: i8) -> Option<Self> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let digits = whole.bytes().chain(fraction.bytes());
        if whole.len() + fraction.len() == 0 || !digits.clone().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let Some(kept) = (whole.len() + DECIMALS).checked_add_signed(exponent.into()) else {
            return Some(Self(0));
        };
        let mut digits = digits.map(|byte| u64::from(byte - b'0')).chain(std::iter::repeat(0));
        let push = |sum: u64, digit: u64| sum.checked_mul(10)?.checked_add(digit);
        let millionths = digits.by_ref().take(kept).try_fold(0, push)?;
        millionths.checked_add(u64::from(digits.next() >= Some(5))).map(Self)
    }
}

impl FromStr for Money {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::scaled(text, 0).ok_or("write an amount such as 0.0123")
    }
}

impl fmt::Display for Money {
    /// With two decimals, or as many as it needs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fraction = format!("{:0DECIMALS$}", self.0 % UNIT);
        write!(f, "{}.{:0<2}", self.0 / UNIT, fraction.trim_end_matches('0'))
    }
}

impl Add for Money {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }
}

impl Sum for Money {
    fn sum<I: Iterator<Item = Self>>(amounts: I) -> Self {
        amounts.fold(Self(0), Add::add)
    }
}

impl Serialize for Money {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Money {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn decimals_are_exact_and_rounded_once() {
        for (text, millionths) in
            [("0.0123", 12_300), ("7", 7_000_000), (".5", 500_000), ("0.0000015", 2)]
        {
            assert_eq!(text.parse(), Ok(Money(millionths)), "{text}");
        }
        assert_eq!(Money::scaled("1.23", -2), Some(Money(12_300)));
        assert_eq!(Money::scaled("9", -90), Some(Money(0)));
        for wrong in ["", ".", "-1", "1.2.3", "1e3", "99999999999999999999"] {
            assert!(wrong.parse::<Money>().is_err(), "{wrong}");
        }
        let shown = [0, 1, 500_000].map(|millionths| Money(millionths).to_string());
        assert_eq!(shown, ["0.00", "0.000001", "0.50"]);
    }

    proptest! {
        #[test]
        fn an_amount_is_read_as_it_is_written(millionths: u64) {
            prop_assert_eq!(Money(millionths).to_string().parse(), Ok(Money(millionths)));
        }
    }
}
