//! The first digits of international numbers.

use std::fmt;

/// The most digits of an international number, as of ITU-T E.164.
const DIGITS_MAX: usize = 15;

/// The first digits of international numbers, without `+`.
///
/// Each digit has four bits, from the top, and 0 ends the prefix. So prefixes sort as their texts
/// do, and each comes right before those that begin with it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Prefix(pub(crate) u64);

impl Prefix {
    /// Reads 1 to 15 digits.
    pub fn new(digits: &str) -> Option<Self> {
        let fits = (1..=DIGITS_MAX).contains(&digits.len());
        (fits && digits.bytes().all(|byte| byte.is_ascii_digit())).then(|| {
            let places = digits.bytes().zip((0..=60).rev().step_by(4));
            Self(places.map(|(digit, shift)| u64::from(digit - b'0' + 1) << shift).sum())
        })
    }

    /// The digits with which both begin. There may be none.
    pub(crate) fn common(self, other: Self) -> Self {
        let same_bits = (self.0 ^ other.0).leading_zeros() / 4 * 4;
        Self(self.0 & !u64::MAX.checked_shr(same_bits).unwrap_or(0))
    }

    /// The same without its last digit.
    pub(crate) fn shortened(self) -> Self {
        let last = 0xf_u64.checked_shl(self.0.trailing_zeros() / 4 * 4).unwrap_or(0);
        Self(self.0 & !last)
    }
}

impl fmt::Display for Prefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let places = (0..=60).rev().step_by(4).map(|shift: u32| (self.0 >> shift) & 0xf);
        places.take_while(|place| *place > 0).try_for_each(|place| write!(f, "{}", place - 1))
    }
}
