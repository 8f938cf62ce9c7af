//! Prices, currencies and billing steps, as lists have them.

use std::str::FromStr;

use fipple_message::{Message, message};
use fipple_sheet::{quoted, whole_number};

use crate::Money;

/// The currencies that are recognized in a heading or beside a price. A column of currencies can
/// have any.
const CURRENCIES: [(&str, &str); 12] = [
    ("EUR", "€"),
    ("EUR", "EURO"),
    ("GBP", "£"),
    ("USD", "US$"),
    ("AUD", "AUD"),
    ("CAD", "CAD"),
    ("CHF", "CHF"),
    ("DKK", "DKK"),
    ("NOK", "NOK"),
    ("PLN", "PLN"),
    ("SEK", "SEK"),
    (DOLLAR, DOLLAR),
];

/// Many countries write their currency like this.
pub(super) const DOLLAR: &str = "$";

/// The longest minimum or increment, in seconds, as in Kazoo's rates.
const STEP_MAX_S: u16 = 3_600;

/// The currency that a heading or a cell names.
pub(super) fn currency_in(text: &str) -> Option<&'static str> {
    let text = text.to_uppercase();
    let has = |sign: &str| match sign.bytes().all(|byte| byte.is_ascii_alphabetic()) {
        true => text.split(|c: char| !c.is_alphabetic()).any(|word| word == sign),
        false => text.contains(sign),
    };
    CURRENCIES.iter().find(|(code, sign)| has(code) || has(sign)).map(|(code, _)| *code)
}

/// Whether a heading says that its prices are in hundredths.
pub(super) fn is_in_cents(heading: &str) -> bool {
    let heading = heading.to_lowercase();
    let hundredths = ["ct", "cent", "cents", "eurocent", "pence", "ppm", "cpm", "rp", "rappen"];
    let compact = heading.replace(' ', "");
    let is_unit = |unit: &str| {
        let per_minute = compact.split_once(&format!("{unit}/m"));
        compact.contains(&format!("({unit})"))
            || per_minute.is_some() && words(&heading).any(|word| word == unit)
    };
    heading.contains('¢')
        || words(&heading).any(|word| hundredths.contains(&word))
        || ["p", "c"].into_iter().any(is_unit)
}

pub(super) fn words(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty())
}

/// A price in a cell.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Amount {
    pub(super) money: Money,
    /// Its decimal point or comma, if it has one.
    pub(super) mark: Option<char>,
    pub(super) currency: Option<&'static str>,
}

/// Reads `0.0123`, `0,0123 €`, `$.5` or Excel's `5E-05`.
pub(super) fn read_amount(cell: &str, is_in_cents: bool) -> Result<Amount, Message> {
    let wrong = || message!("{0} is not a price", quoted(cell));
    let number = cell.trim_matches(|c: char| !c.is_ascii_digit() && !".,-".contains(c));
    let currency = if number == cell { None } else { Some(currency_in(cell).ok_or_else(wrong)?) };
    if number.contains('.') && number.contains(',') {
        return Err(message!(
            "{0} has a point and a comma: remove the thousands separator",
            quoted(cell)
        ));
    }
    let (digits, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let exponent = exponent.parse::<i8>().map_err(|_| wrong())?;
    let exponent = exponent.saturating_sub(if is_in_cents { 2 } else { 0 });
    let money = Money::scaled(&digits.replace(',', "."), exponent).ok_or_else(wrong)?;
    Ok(Amount { money, mark: digits.chars().find(|c| ".,".contains(*c)), currency })
}

/// How the seconds of a call are counted, such as `30/6`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Steps {
    pub(super) minimum_s: u16,
    pub(super) increment_s: u16,
}

impl FromStr for Steps {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::read(text).map_err(|why| why.value)
    }
}

impl Steps {
    /// One number is both.
    ///
    /// # Errors
    /// If the text is no minimum and increment.
    pub fn read(text: &str) -> Result<Self, Message> {
        let (minimum, increment) = text.split_once(['/', '+', '-']).unwrap_or((text, text));
        let seconds = |part: &str| {
            let number =
                whole_number(part.trim().trim_end_matches('s').trim_end()).parse::<u16>().ok();
            number.filter(|seconds| *seconds <= STEP_MAX_S)
        };
        let steps = seconds(minimum).zip(seconds(increment).filter(|seconds| *seconds > 0));
        steps.map(|(minimum_s, increment_s)| Self { minimum_s, increment_s }).ok_or_else(|| {
            message!(
                "{0} is no minimum and increment such as 60/60 or 30/6. A spreadsheet may \
                 have turned 1/1 into a date",
                quoted(text)
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prices_are_read_however_they_are_written() {
        for (cell, millionths, currency) in [
            ("0.0123", 12_300, None),
            ("0,0123 €", 12_300, Some("EUR")),
            ("US$ .5", 500_000, Some("USD")),
            ("$2", 2_000_000, Some("$")),
            ("5E-05", 50, None),
            ("0.012300000000000001", 12_300, None),
        ] {
            let amount = read_amount(cell, false).unwrap();
            assert_eq!((amount.money, amount.currency), (Money(millionths), currency), "{cell}");
        }
        assert_eq!(read_amount("1,9", is_in_cents("ct/Min.")).unwrap().money, Money(19_000));
        for wrong in ["", "n/a", "-0.01", "1,234.50", "2 ct", "#VALUE!"] {
            assert!(read_amount(wrong, false).is_err(), "{wrong}");
        }
    }
}
