//! The rate that applies to one call.

use std::fmt;
use std::str::FromStr;

use crate::Rate;

/// How many letters of a name travel with a call. It is in every step that dials a carrier.
const TEXT_MAX: usize = 64;

/// The rate that applies to one call, and where it is from. Its text travels in a variable of the
/// leg, so a list that changes during the call does not change the price.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tariff {
    /// What the call costs.
    pub rate: Rate,
    /// Such as `EUR`; empty if no list names one.
    pub currency: String,
    /// The ID of the account that has the list.
    pub account: String,
    /// The ID of the list, or of the `rates` document.
    pub source: String,
    /// The destination, such as `Germany Mobile`.
    pub name: String,
}

impl fmt::Display for Tariff {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rate, currency, account, source, name } = self;
        let Rate { per_minute, connection_fee, minimum_seconds, increment_seconds, .. } = rate;
        write!(f, "{per_minute}/{connection_fee}/{minimum_seconds}/{increment_seconds}")?;
        write!(f, "/{}", rate.free_seconds)?;
        [currency, account, source, name]
            .into_iter()
            .try_for_each(|text| write!(f, "/{}", escaped(text)))
    }
}

/// Carriers choose the names in their lists, and signs have a meaning in a dial string. So each
/// becomes `~` and its code.
fn escaped(text: &str) -> String {
    let letters = text.trim().chars().filter(|letter| !letter.is_control()).take(TEXT_MAX);
    let written = letters.map(|letter| match letter.is_ascii_punctuation() && letter != '-' {
        true => format!("~{:02x}", u32::from(letter)),
        false => letter.to_string(),
    });
    written.collect()
}

fn unescaped(text: &str) -> Result<String, ()> {
    let mut parts = text.split('~');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (code, rest) = part.split_at_checked(2).ok_or(())?;
        plain.push(u8::from_str_radix(code, 16).map_err(drop)?.into());
        plain.push_str(rest);
    }
    Ok(plain)
}

impl FromStr for Tariff {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let mut parts = text.split('/');
        let mut next = || parts.next().ok_or(());
        let rate = Rate {
            per_minute: next()?.parse().map_err(drop)?,
            connection_fee: next()?.parse().map_err(drop)?,
            minimum_seconds: next()?.parse().map_err(drop)?,
            increment_seconds: next()?.parse().map_err(drop)?,
            free_seconds: next()?.parse().map_err(drop)?,
        };
        let mut text = || unescaped(next()?);
        Ok(Self { rate, currency: text()?, account: text()?, source: text()?, name: text()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tariff_survives_the_switch() {
        let text = "0.0123/0.05/30/6/2/EUR/a1/d7/Türkiye - Mobile ~28O2~2f~7e~2c~24~29";
        let tariff: Tariff = text.parse().unwrap();
        assert_eq!((tariff.rate.free_seconds, &*tariff.name), (2, "Türkiye - Mobile (O2/~,$)"));
        assert_eq!(tariff.to_string(), text);
        assert!("".parse::<Tariff>().is_err() && "0.01/0/60".parse::<Tariff>().is_err());
    }
}
