//! Short codes, such as 116117 and 118118, and what they cost.

use super::Class;
use super::plan::{NANP, Plan};

/// What a call to a short code costs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cost {
    /// Nothing, as for a crisis line.
    Free,
    /// As much as a national call.
    Standard,
    /// A premium rate.
    Premium,
    /// The plan does not say. Many of these are directory services that connect callers onward.
    Unlisted,
}

impl Cost {
    /// The class whose restrictions apply.
    pub fn class(self) -> Class {
        match self {
            Self::Free => Class::TollFree,
            Self::Standard => Class::National,
            Self::Premium | Self::Unlisted => Class::Premium,
        }
    }

    /// None unless the digits are a short code that a trunk can reach.
    pub(super) fn of(digits: &str, home: &Plan) -> Option<Self> {
        let listed = [
            (home.short_premium, Self::Premium),
            (home.short_standard, Self::Standard),
            (home.short_free, Self::Free),
        ];
        let found = listed.into_iter().find(|(ranges, _)| ranges.contains(digits));
        found.map(|(_, cost)| cost).or_else(|| Self::presumed(digits, home))
    }

    /// Three-digit codes are public services, except for directory assistance.
    fn presumed(digits: &str, home: &Plan) -> Option<Self> {
        match (home.code, digits.as_bytes()) {
            // Canada's 310-XXXX numbers have no area code.
            (NANP, [b'3', b'1', b'0', _, _, _, _]) if home.country == "CA" => Some(Self::Standard),
            _ if !home.short.contains(digits) => None,
            (NANP, b"411") | (_, [b'1', b'1', b'8', ..]) => Some(Self::Unlisted),
            // The relay service for deaf callers, and NHS 111.
            (NANP, b"711") | ("44", b"111") => Some(Self::Free),
            (NANP, [_, b'1', b'1']) => Some(Self::Standard),
            _ if home.short_on_net.contains(digits) => None,
            (_, [_, _, _]) => Some(Self::Standard),
            _ => Some(Self::Unlisted),
        }
    }
}
