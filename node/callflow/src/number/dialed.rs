//! What a dialed string reaches once it leaves the account.

use std::collections::BTreeSet;

use super::aliases::emergency_meant;
use super::allocation::{Kind, National};
use super::class::{Class, of_global_code};
use super::plan::{Plan, country, of_number};
use super::prefixes::{is_digits, is_e164, to_e164};
use super::short::Cost;
use super::{NATIONAL_MIN, normalized_in, without_separators};

/// The longest prefix that is looked past: a withhold code plus a carrier access code, such as
/// `*67 1010288`, with room to spare.
const PREFIX_MAX: usize = 12;

/// From this length on, digits are more likely a full number than a local or private one.
const FULL_NUMBER_MIN: usize = 9;

/// Enough dialed digits to tell the class, and no more than a North American number has.
const DECISIVE_DIGITS: usize = 11;

/// The lengths of directory assistance codes, such as 11833 and 118118.
const DIRECTORY_LENGTHS: [usize; 2] = [5, 6];

/// A destination. Send a trunk its `digits` or `e164`, which were judged, not the dialed text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Dialed {
    /// An emergency number.
    Emergency {
        /// Such as `911`.
        digits: String,
    },
    /// A short code that the country's plan lists.
    Short {
        /// Such as `116117`.
        digits: String,
        /// What the caller pays.
        cost: Cost,
    },
    /// A PSTN number.
    Public {
        /// Such as `+14155550100`.
        e164: String,
        /// Its class, seen from the caller's country.
        class: Class,
    },
    /// Anything else: an extension, a local number, or a number with a prefix added or left out.
    Unknown {
        /// What a carrier could make of it; empty for an extension.
        may_be: Vec<Class>,
    },
}

impl Dialed {
    /// The class whose restrictions apply; none if the number is unknown.
    pub fn class(&self) -> Option<Class> {
        match self {
            Self::Emergency { .. } => Some(Class::Emergency),
            Self::Short { cost, .. } => Some(cost.class()),
            Self::Public { class, .. } => Some(*class),
            Self::Unknown { .. } => None,
        }
    }
}

/// Reads a dialed or [normalized](super::normalized) string as a carrier in `home` would.
pub fn read(text: &str, home: &str) -> Dialed {
    if let Some(digits) = emergency_meant(text, home) {
        return Dialed::Emergency { digits: digits.to_owned() };
    }
    let home = country(home);
    known(text, home).unwrap_or_else(|| Dialed::Unknown { may_be: guesses(text, home) })
}

pub(super) fn known(text: &str, home: &Plan) -> Option<Dialed> {
    let short = || {
        let digits = without_separators(text);
        Cost::of(&digits, home).map(|cost| Dialed::Short { digits, cost })
    };
    let number = normalized_in(text, home);
    let e164 =
        number.strip_prefix('+').map(str::to_owned).or_else(|| brief_national(&number, home));
    e164.and_then(|digits| public(&digits, home)).or_else(short)
}

/// A full number that is as short as an extension: any in Andorra, or 13 12 34 in Australia.
fn brief_national(digits: &str, home: &Plan) -> Option<String> {
    let e164 = is_digits(digits).then(|| to_e164(digits, home))??;
    let number = National::split(&e164)?;
    let is_subscriber = matches!(number.kind()?, Kind::Fixed | Kind::Mobile);
    let is_full = match is_subscriber {
        // Luxembourg's landlines have as few as four digits, but so have its extensions.
        true => home.usual_lengths.contains(digits) || (home.trunk.is_empty() && digits.len() == 6),
        false => Cost::of(digits, home).is_none(),
    };
    is_full.then_some(e164)
}

/// Reads the digits after a `+`.
fn public(digits: &str, home: &Plan) -> Option<Dialed> {
    let found = |digits: &str| Dialed::Public {
        e164: format!("+{digits}"),
        class: Class::of_e164(digits, home),
    };
    if !is_e164(digits) || digits.len() < NATIONAL_MIN {
        return None;
    }
    if of_global_code(digits).is_some() {
        return Some(found(digits));
    }
    let number = National::split(digits)?;
    // People write +44 020 7946 0321.
    let trunk = Some(of_number(digits)?.trunk).filter(|trunk| !trunk.is_empty());
    if let Some(rest) = trunk.and_then(|trunk| number.digits.strip_prefix(trunk))
        && !number.is_allocated()
        && National::new(number.code, rest).is_allocated()
    {
        return Some(found(&format!("{}{rest}", number.code)));
    }
    // A foreign number is international at any length, and countries do lengthen their numbers.
    let has_length = number.code != home.code || number.has_possible_length();
    (has_length && number.is_plausible()).then(|| found(digits))
}

/// The classes that an unknown string could reach through some carrier.
fn guesses(text: &str, home: &Plan) -> Vec<Class> {
    let number = normalized_in(text, home);
    let digits: String = number.chars().filter(char::is_ascii_digit).collect();
    let mut classes = BTreeSet::new();
    if number.starts_with('+') {
        classes.insert(Class::of_e164(&digits, home));
    } else if digits.len() >= NATIONAL_MIN {
        classes.insert(Class::National);
    }
    // Undo normalization, which may have put the home code before a foreign number.
    let national = digits.strip_prefix(home.code).filter(|_| number.starts_with('+'));
    let digits = national.unwrap_or(&digits);
    classes.extend(without_international_prefix(digits, home));
    classes.extend(Cost::of(digits, home).filter(|_| !number.starts_with('*')).map(Cost::class));
    // Some carriers supply a missing trunk prefix.
    if digits.len() >= FULL_NUMBER_MIN && !home.code.is_empty() && !number.starts_with('+') {
        classes.insert(Class::of_e164(&format!("{}{digits}", home.code), home));
    }
    let dialed = format!("{}{digits}", national.map_or("", |_| home.trunk));
    for rest in (0..=PREFIX_MAX).filter_map(|prefix| dialed.get(prefix..)) {
        if rest.len() >= FULL_NUMBER_MIN {
            // Networks ignore surplus digits.
            let e164 = to_e164(&rest[..rest.len().min(DECISIVE_DIGITS)], home);
            let class = known(rest, home).and_then(|dialed| dialed.class());
            classes.extend(class.or_else(|| Some(Class::of_e164(&e164?, home))));
        }
        let codes = DIRECTORY_LENGTHS.iter().filter_map(|length| rest.get(..*length));
        let codes = codes.filter(|code| code.starts_with("118"));
        classes.extend(codes.filter_map(|code| Cost::of(code, home)).map(Cost::class));
    }
    // A guess never makes a call free.
    if classes.remove(&Class::TollFree) {
        classes.insert(Class::National);
    }
    classes.into_iter().collect()
}

/// The class on a trunk that takes E.164 without the `+`.
fn without_international_prefix(digits: &str, home: &Plan) -> Option<Class> {
    let is_full = digits.len() >= FULL_NUMBER_MIN && !digits.starts_with('0');
    let is_allocated = || National::split(digits).is_some_and(National::is_allocated);
    let is_number = is_full || (digits.len() > NATIONAL_MIN && is_allocated());
    is_number.then(|| Class::of_e164(digits, home))
}
