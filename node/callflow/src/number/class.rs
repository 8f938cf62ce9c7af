//! What kind of number a caller dials, so that an account can allow or block it.

use super::allocation::{Kind, National};
use super::emergency::is_emergency;
use super::plan::{NANP, Plan, country};
use super::ranges::Ranges;

/// A kind of number. `call_restriction` names it as [`Class::name`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// An extension, a star code or anything else that the account itself answers.
    Internal,
    /// An emergency number. No restriction applies to it.
    Emergency,
    /// The called party pays. Another country's toll-free numbers are international.
    TollFree,
    /// The caller pays more than for the call itself.
    Premium,
    /// A satellite phone, or one of the networks without a country. Fraudsters like these most.
    Satellite,
    /// A number in another country.
    International,
    /// A mobile phone in the account's country, where its number shows that.
    Mobile,
    /// Any other number in the account's country.
    National,
}

/// Numbers with these codes belong to no country.
pub(super) const GLOBAL: [(&str, Class); 9] = [
    ("800", Class::TollFree),
    ("808", Class::Premium),
    ("870", Class::Satellite),
    ("878", Class::Satellite),
    ("881", Class::Satellite),
    ("882", Class::Satellite),
    ("883", Class::Satellite),
    ("888", Class::Satellite),
    ("979", Class::Premium),
];

/// Shared-cost and personal numbers whose surcharge makes them premium here, though not in
/// libphonenumber. Others, such as Australia's 1300, are everyday business numbers.
pub(super) const SURCHARGED: Ranges =
    Ranges("2786|338[12]|3490[12]|39(?:178|199|84)|4184|438(?:10|2[018])|447[06]|491(?:3[78]|80)");

/// Calls between these are domestic. Calls to the rest of +1 only look it.
const DOMESTIC_NANP: [&str; 7] = ["US", "CA", "AS", "GU", "MP", "PR", "VI"];

impl Class {
    /// All classes.
    pub const ALL: [Self; 8] = [
        Self::Internal,
        Self::Emergency,
        Self::TollFree,
        Self::Premium,
        Self::Satellite,
        Self::International,
        Self::Mobile,
        Self::National,
    ];

    /// The class of a number in the form of [`normalized`](super::normalized), for an account in
    /// this country. Short codes count as internal, since an extension may have the same digits:
    /// for a call that leaves the account, use [`read`](super::read).
    pub fn of(number: &str, home: &str) -> Self {
        if is_emergency(number, home) {
            return Self::Emergency;
        }
        let home = country(home);
        let number = super::normalized_in(number, home);
        number.strip_prefix('+').map_or(Self::Internal, |digits| Self::of_e164(digits, home))
    }

    /// The class of the digits after a `+`. An unallocated number takes that of the closest range,
    /// but is never free.
    pub(super) fn of_e164(digits: &str, home: &Plan) -> Self {
        let Some(number) = National::split(digits) else {
            return of_global_code(digits).unwrap_or(Self::International);
        };
        match number.kind().or_else(|| number.closest_kind()) {
            Some(Kind::Premium) => Self::Premium,
            Some(Kind::Service) | None if SURCHARGED.has_prefix_of(digits) => Self::Premium,
            _ if number.code != home.code => Self::International,
            _ if home.toll_free.contains(number.digits) => Self::TollFree,
            _ if number.country.and_then(billed_apart) != billed_apart(home) => Self::International,
            Some(Kind::Mobile) => Self::Mobile,
            _ => Self::National,
        }
    }

    /// The name in `call_restriction`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Internal => "internal",
            Self::Emergency => "emergency",
            Self::TollFree => "toll_free",
            Self::Premium => "premium",
            Self::Satellite => "satellite",
            Self::International => "international",
            Self::Mobile => "mobile",
            Self::National => "national",
        }
    }

    /// The name that accounts from Kazoo have in `call_restriction`.
    pub fn name_in_kazoo(self) -> &'static str {
        match self {
            Self::TollFree => "tollfree_us",
            Self::Premium => "toll_us",
            Self::National => "did_us",
            other => other.name(),
        }
    }

    /// The name under which a device, user or account bars such calls, if it does.
    pub fn denied_by(self, level: fipple_model::Settings<'_>) -> Option<&'static str> {
        [self.name(), self.name_in_kazoo()].into_iter().find(|name| level.denies(name))
    }

    /// Whether such calls are blocked until the operator allows them.
    pub fn is_expensive(self) -> bool {
        matches!(self, Self::Premium | Self::Satellite)
    }

    /// Whether such calls can cost the account money.
    pub(crate) fn is_chargeable(self) -> bool {
        !matches!(self, Self::Emergency | Self::Internal | Self::TollFree)
    }

    /// Whether thieves earn money with such calls.
    pub(crate) fn attracts_fraud(self) -> bool {
        self.is_expensive() || self == Self::International
    }
}

/// The class of a number whose calling code belongs to no country.
pub(super) fn of_global_code(digits: &str) -> Option<Class> {
    GLOBAL.iter().find(|(code, _)| digits.starts_with(code)).map(|(_, class)| *class)
}

/// The country, if calls to it are international even from others with the same calling code.
pub(super) fn billed_apart(plan: &Plan) -> Option<&'static str> {
    let is_caribbean = plan.code == NANP && !DOMESTIC_NANP.contains(&plan.country);
    (is_caribbean || plan.country == "KZ").then_some(plan.country)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_classes() {
        for (home, number, class) in [
            ("US", "101", "internal"),
            ("US", "*97", "internal"),
            ("US", "911", "emergency"),
            ("DE", "110", "emergency"),
            ("US", "110", "internal"),
            ("US", "+14155550100", "national"),
            ("US", "+18005550100", "toll_free"),
            ("US", "+19005550100", "premium"),
            ("US", "+18095550100", "international"),
            ("DO", "+18095550100", "national"),
            ("DO", "+14155550100", "international"),
            ("US", "+4915112345678", "international"),
            ("DE", "+4915112345678", "mobile"),
            ("DE", "+4930123456", "national"),
            ("DE", "+49900123456", "premium"),
            ("US", "+448712345678", "premium"),
            ("DE", "+881612345678", "satellite"),
            ("DE", "+80012345678", "toll_free"),
            ("AU", "1900123456", "premium"),
            ("", "+4930123456", "international"),
        ] {
            assert_eq!(Class::of(number, home).name(), class, "{home} {number}");
        }
    }
}
