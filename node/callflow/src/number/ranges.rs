//! Number ranges, in the subset of regular expressions that libphonenumber uses.
//!
//! They are matched straight from their text. Compiling 2,000 of them would cost a router
//! megabytes, and a regex library cannot tell how close an unallocated number comes to a range.

/// A set of offsets into a number, one bit each.
type Offsets = u32;

/// Digits, `\d`, `[1-35]`, `(?:…)`, `|`, `?`, `{2}` and `{2,3}`. An empty text has no numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Ranges(pub(super) &'static str);

impl Ranges {
    pub(super) fn contains(self, digits: &str) -> bool {
        self.prefixes_of(digits).next() == Some(digits.len())
    }

    pub(super) fn has_prefix_of(self, digits: &str) -> bool {
        self.prefixes_of(digits).next().is_some()
    }

    /// The lengths of the number's prefixes that are in a range, longest first.
    pub(super) fn prefixes_of(self, digits: &str) -> impl Iterator<Item = usize> + use<> {
        let mut ends = Matcher::new(self, digits).alternatives(1);
        std::iter::from_fn(move || {
            let longest = ends.checked_ilog2().filter(|length| *length > 0)?;
            ends ^= 1 << longest;
            Some(longest as usize)
        })
    }

    /// How many leading digits the number shares with the closest one in a range.
    pub(super) fn shared_digits(self, digits: &str) -> u32 {
        let mut matcher = Matcher::new(self, digits);
        matcher.alternatives(1);
        matcher.reached.ilog2()
    }
}

/// Each step takes the offsets at which a part of the pattern may start, and returns those at which
/// it ends. So nothing backtracks.
struct Matcher {
    pattern: &'static [u8],
    /// Where each digit occurs in the number.
    occurs: [Offsets; 10],
    any_digit: Offsets,
    reached: Offsets,
}

impl Matcher {
    fn new(ranges: Ranges, digits: &str) -> Self {
        let (mut occurs, mut any_digit) = ([0; 10], 0);
        for (offset, byte) in (0..Offsets::BITS - 1).zip(digits.bytes()) {
            if byte.is_ascii_digit() {
                occurs[usize::from(byte - b'0')] |= 1 << offset;
                any_digit |= 1 << offset;
            }
        }
        Self { pattern: ranges.0.as_bytes(), occurs, any_digit, reached: 1 }
    }

    fn eat(&mut self, wanted: u8) -> bool {
        match self.pattern {
            [first, rest @ ..] if *first == wanted => self.pattern = rest,
            _ => return false,
        }
        true
    }

    fn digit(&mut self) -> Option<usize> {
        let [digit @ b'0'..=b'9', rest @ ..] = self.pattern else { return None };
        self.pattern = rest;
        Some(usize::from(*digit - b'0'))
    }

    fn count(&mut self) -> usize {
        std::iter::from_fn(|| self.digit()).fold(0, |count, digit| 10 * count + digit)
    }

    fn alternatives(&mut self, starts: Offsets) -> Offsets {
        let mut ends = 0;
        loop {
            let mut offsets = starts;
            while offsets != 0 && !matches!(self.pattern, [] | [b'|' | b')', ..]) {
                offsets = self.repetition(offsets);
            }
            ends |= offsets;
            self.skip_alternative();
            if !self.eat(b'|') {
                return ends;
            }
        }
    }

    fn skip_alternative(&mut self) {
        let mut depth = 0_u32;
        while let [first, rest @ ..] = self.pattern {
            match first {
                b'|' | b')' if depth == 0 => return,
                b'(' => depth += 1,
                b')' => depth -= 1,
                _ => {}
            }
            self.pattern = rest;
        }
    }

    fn repetition(&mut self, starts: Offsets) -> Offsets {
        let atom = self.pattern;
        let once = self.atom(starts);
        if self.eat(b'?') {
            return starts | once;
        }
        if !self.eat(b'{') {
            return once;
        }
        let least = self.count();
        let most = if self.eat(b',') { self.count() } else { least };
        self.eat(b'}');
        let after = self.pattern;
        let (mut offsets, mut ends) = (starts, 0);
        for done in 0..most {
            if done >= least {
                ends |= offsets;
            }
            self.pattern = atom;
            offsets = self.atom(offsets);
        }
        self.pattern = after;
        ends | offsets
    }

    fn atom(&mut self, starts: Offsets) -> Offsets {
        let allowed = match self.pattern {
            [b'(', b'?', b':', rest @ ..] => {
                self.pattern = rest;
                let ends = self.alternatives(starts);
                self.eat(b')');
                return ends;
            }
            [b'\\', b'd', rest @ ..] => {
                self.pattern = rest;
                self.any_digit
            }
            [b'[', rest @ ..] => {
                self.pattern = rest;
                self.digit_class()
            }
            _ => self.digit().map_or(0, |digit| self.occurs[digit]),
        };
        let ends = (starts & allowed) << 1;
        self.reached |= ends;
        ends
    }

    fn digit_class(&mut self) -> Offsets {
        let mut allowed = 0;
        while let Some(low) = self.digit() {
            let high = if self.eat(b'-') { self.digit().unwrap_or(low) } else { low };
            allowed = (low..=high).fold(allowed, |all, digit| all | self.occurs[digit]);
        }
        self.eat(b']');
        allowed
    }
}

#[cfg(test)]
mod tests {
    use proptest::strategy::{Strategy, ValueTree};
    use proptest::string::string_regex;
    use proptest::test_runner::TestRunner;
    use regex_lite::Regex;

    use super::super::plan::plans;
    use super::*;

    #[test]
    fn every_plan_matches_as_with_a_regex_library() {
        let mut runner = TestRunner::deterministic();
        let all = plans().iter().flat_map(|plan| {
            [plan.fixed, plan.mobile, plan.toll_free, plan.premium, plan.service, plan.short]
        });
        for ranges in all.filter(|ranges| !ranges.0.is_empty()) {
            let regex = Regex::new(&format!("^(?:{})$", ranges.0)).unwrap();
            let members = string_regex(&ranges.0.replace(r"\d", "[0-9]")).unwrap();
            for round in 0..10 {
                let member = members.new_tree(&mut runner).unwrap().current();
                let (mut changed, at) = (member.clone(), round % member.len());
                changed.replace_range(at..=at, &round.to_string());
                for digits in [&member, &changed, &format!("{member}0"), &member[..at]] {
                    let expected = regex.is_match(digits);
                    assert_eq!(ranges.contains(digits), expected, "{digits} in {ranges:?}");
                }
            }
        }
    }

    #[test]
    fn near_misses_are_measured() {
        let ranges = Ranges(r"9(?:00|1[2-4])\d{2,3}");
        assert_eq!(["8", "915", "9001", "900x1"].map(|it| ranges.shared_digits(it)), [0, 2, 4, 3]);
        assert_eq!(ranges.prefixes_of(&"900".repeat(20)).collect::<Vec<_>>(), [6, 5]);
        assert!(!Ranges("").contains(""));
    }
}
