//! Recognizes a phone number in any spelling, without keeping it.

use std::collections::BTreeSet;
use std::ops::Range;

use serde::{Deserialize, Serialize};

/// What can precede a country code, and a national number.
const EXIT_CODES: [&str; 7] = ["", "+", "00", "011", "0011", "010", "810"];
const TRUNK_PREFIXES: [&str; 4] = ["", "0", "8", "06"];

/// From this length on, no number ends with another whole one by chance, so what precedes it is a
/// carrier's tech prefix.
const UNAMBIGUOUS_DIGITS: usize = 11;

/// No spelling is longer, even with an exit code or a tech prefix.
const DIGITS_MAX: usize = 24;

/// An erased number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    country_code: String,
    /// The length and the fingerprint of the national significant number.
    pub(super) length: usize,
    pub(super) fingerprint: String,
    /// Whether it can appear without its country code.
    is_domestic: bool,
    /// Calls whose voicemail or recording does not show the number, because it was withheld.
    #[serde(default)]
    pub calls: BTreeSet<String>,
    /// The prepaid ancestors, and the legs and messages that they have paid for too. Their ledgers
    /// do not say which sub-account has called.
    #[serde(default)]
    pub payers: BTreeSet<String>,
    #[serde(default)]
    pub charges: BTreeSet<String>,
}

impl Caller {
    /// Reads a number as people in `country` write it. None unless it is a whole PSTN number.
    pub fn new(text: &str, account: &str, country: &str) -> Option<Self> {
        use fipple_callflow::number::{calling_code, country_code, normalized};

        let number = normalized(text, country);
        let (code, home) = (country_code(&number)?, calling_code(country));
        let national = number.strip_prefix('+')?.strip_prefix(code)?;
        let is_whole = (6..=14).contains(&national.len());
        (is_whole && national.bytes().all(|byte| byte.is_ascii_digit())).then(|| Self {
            country_code: code.to_owned(),
            length: national.len(),
            fingerprint: super::fingerprint(&[account, national]),
            is_domestic: home.is_empty() || home == code,
            calls: BTreeSet::new(),
            payers: BTreeSet::new(),
            charges: BTreeSet::new(),
        })
    }

    /// Whether the national number is still this caller's after such a prefix.
    pub(super) fn admits(&self, prefix: &str) -> bool {
        let code = self.country_code.as_str();
        // As in +49 (0)30.
        let before =
            prefix.strip_suffix(code).or_else(|| prefix.strip_suffix('0')?.strip_suffix(code));
        let is_tech_prefix = |before: &str| {
            code.len() + self.length >= UNAMBIGUOUS_DIGITS
                && before.len() > 2
                && !before.starts_with(['+', '0'])
        };
        before.is_some_and(|before| EXIT_CODES.contains(&before) || is_tech_prefix(before))
            || self.is_domestic && TRUNK_PREFIXES.contains(&prefix)
    }
}

/// Where a text has a number that `is_wanted`, which gets the digits and any leading plus.
pub(super) fn find(text: &str, is_wanted: impl Fn(&str) -> bool) -> Option<Range<usize>> {
    let bytes = text.as_bytes();
    let is_inner = |byte: u8| byte.is_ascii_digit() || b"-./()".contains(&byte);
    // The later groups of an international number are not a national number.
    let mut international_end = 0;
    for (start, &first) in bytes.iter().enumerate() {
        let word = bytes[..start].iter().rev().take(DIGITS_MAX).take_while(|it| is_inner(**it));
        let is_continued = word.copied().any(|byte| byte.is_ascii_digit())
            || matches!(bytes[..start].last(), Some(b'+' | b'@'))
            || start < international_end && first != b'0';
        if first != b'+' && (!first.is_ascii_digit() || is_continued) {
            continue;
        }
        let (mut digits, mut end) = (String::from(char::from(first)), start + 1);
        for at in start + 1..=bytes.len() {
            let byte = bytes.get(at).copied().unwrap_or_default();
            if byte.is_ascii_digit() {
                digits.push(byte.into());
                end = at + 1;
            } else if !is_inner(byte) && !byte.is_ascii_alphabetic() && is_wanted(&digits) {
                return Some(start..end);
            }
            if digits.len() > DIGITS_MAX || !is_inner(byte) && byte != b' ' {
                break;
            }
        }
        if first == b'+' || digits.starts_with("00") {
            international_end = end;
        }
    }
    None
}
