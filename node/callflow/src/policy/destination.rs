//! How a number is judged. One that is not in the numbering plan must pass the restrictions of
//! every class that a carrier could take it for.

use super::Reason;
use crate::number::{Class, Cost, Dialed, calling_code, normalized, read};
use crate::routing::pattern;

/// The longest short code or extension, such as 116117.
const SHORT_DIGITS_MAX: usize = 6;

/// The longest subscriber number that people dial without its area code.
const LOCAL_DIGITS_MAX: usize = 8;

/// A called number.
#[derive(Clone, Debug)]
pub(super) struct Destination {
    /// Normalized. Trunks get what has been judged, never the caller's spelling.
    pub(super) number: String,
    dialed: Dialed,
    /// That of the country where it is dialed; empty if the account has none.
    calling_code: &'static str,
}

impl Destination {
    pub(super) fn new(text: &str, country: &str) -> Self {
        let dialed = read(text, country);
        let number = match &dialed {
            Dialed::Emergency { digits } | Dialed::Short { digits, .. } => digits.clone(),
            Dialed::Public { e164, .. } => e164.clone(),
            Dialed::Unknown { .. } => normalized(text, country),
        };
        Self { number, dialed, calling_code: calling_code(country) }
    }

    /// Some public numbers are as short as an extension, such as 13 12 34 in Australia. This keeps
    /// one as it was dialed, for the route that expects those digits.
    pub(super) fn into_short_code(self, digits: String) -> Self {
        let cost = match self.class() {
            Class::TollFree => Cost::Free,
            class if class.attracts_fraud() => Cost::Premium,
            _ => Cost::Standard,
        };
        Self { number: digits.clone(), dialed: Dialed::Short { digits, cost }, ..self }
    }

    pub(super) fn is_emergency(&self) -> bool {
        matches!(self.dialed, Dialed::Emergency { .. })
    }

    pub(super) fn is_public(&self) -> bool {
        matches!(self.dialed, Dialed::Public { .. })
    }

    pub(super) fn is_short_code(&self) -> bool {
        matches!(self.dialed, Dialed::Short { .. })
    }

    /// Whether it is a short code, or no longer than one.
    pub(super) fn is_short(&self) -> bool {
        self.is_short_code()
            || self.number.len() <= SHORT_DIGITS_MAX && !self.number.starts_with('+')
    }

    /// Whether it looks like a subscriber number without its area code.
    pub(super) fn lacks_area_code(&self) -> bool {
        self.dialed.class().is_none()
            && self.is_local()
            && !self.is_short()
            && !self.calling_code.is_empty()
    }

    fn is_local(&self) -> bool {
        let is_digits = self.number.bytes().all(|byte| byte.is_ascii_digit());
        // A leading zero reaches an operator or selects a carrier.
        is_digits && self.number.len() <= LOCAL_DIGITS_MAX && !self.number.starts_with('0')
    }

    pub(super) fn class(&self) -> Class {
        self.dialed.class().unwrap_or(Class::Internal)
    }

    /// A short code's own class depends on the trunk: it may be an extension of another PBX.
    pub(super) fn class_on_any_trunk(&self) -> Class {
        if self.is_public() { self.class() } else { Class::Internal }
    }

    /// The classes that its digits suggest. On an explicit route, only these apply.
    pub(super) fn likely_classes(&self) -> Vec<Class> {
        match &self.dialed {
            Dialed::Unknown { may_be } => may_be.clone(),
            _ => vec![self.class()],
        }
    }

    /// The classes that apply on any other route.
    pub(super) fn classes(&self) -> Result<Vec<Class>, Reason> {
        let Dialed::Unknown { may_be } = &self.dialed else { return Ok(vec![self.class()]) };
        let assumed: &[Class] = if self.is_local() {
            &[Class::National]
        } else if self.is_short() || !may_be.is_empty() || self.calling_code.is_empty() {
            &[Class::International, Class::Mobile, Class::National]
        } else {
            return Err(Reason::UnknownNumber);
        };
        Ok([may_be, assumed].concat())
    }

    /// The number to find in rate decks, which list short codes after the calling code.
    pub(super) fn rated_number(&self) -> String {
        if self.is_short() && !self.calling_code.is_empty() {
            format!("+{}{}", self.calling_code, self.number)
        } else {
            self.number.clone()
        }
    }

    /// Whether it is known to be cheap enough to connect when a rate deck omits it.
    pub(super) fn may_be_unrated(&self) -> bool {
        self.class() == Class::TollFree
            || matches!(self.dialed, Dialed::Short { cost: Cost::Standard, .. })
    }
}

/// Whether a pattern singles out a range with this number, such as `^2\d\d$`. One that also takes
/// full-length numbers whatever their first digit is a default route.
pub(super) fn singles_out(rule: &str, number: &str) -> bool {
    let Some(rule) = pattern(rule) else { return false };
    let takes_any = |rest: &&str| ('2'..='9').all(|first| rule.is_match(&format!("{first}{rest}")));
    rule.is_match(number) && !["25550123", "025550123", "2025550123"].iter().any(takes_any)
}
