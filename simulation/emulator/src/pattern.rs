//! Regular expressions that a controller or a dialplan gives, compiled and matched within bounds.

use std::collections::BTreeMap;

use regex_lite::{Captures, Regex, RegexBuilder};

/// Bytes of a compiled regular expression, and of the text that one is held against: together they
/// bound its time, to some hundred milliseconds at the worst.
pub(crate) const REGEX_MAX_BYTES: usize = 64 << 10;

/// Compiled expressions that a switch keeps: several times as many as fipple's dialplan has.
const PATTERNS_MAX: usize = 256;

/// The dialplan's expressions. Compiling one takes much longer than matching it.
#[derive(Debug, Default)]
pub(crate) struct Patterns(BTreeMap<String, Option<Pattern>>);

impl Patterns {
    /// The groups of a match, the whole first.
    pub(crate) fn groups(&mut self, expression: String, text: &str) -> Option<Vec<String>> {
        // The library has no lookahead, which the dialplan only uses to negate an expression.
        if let Some(negated) = expression.strip_prefix("^(?!").and_then(|it| it.strip_suffix(')')) {
            return self.groups(format!("^(?:{negated})"), text).is_none().then(Vec::new);
        }
        if self.0.len() >= PATTERNS_MAX {
            self.0.clear();
        }
        let pattern = self.0.entry(expression).or_insert_with_key(|it| Pattern::new(it));
        let found = pattern.as_ref()?.captures(text)?;
        Some(found.iter().map(|group| group.map_or("", |it| it.as_str()).to_owned()).collect())
    }
}

/// A regular expression that matches in a bounded time.
#[derive(Debug, Clone)]
pub(crate) struct Pattern {
    regex: Regex,
    /// Groups that have to be the same: of `\1`, and the one that it repeats.
    repeated: Vec<(usize, usize)>,
}

impl Pattern {
    /// `None` if it is none, or too large.
    pub(crate) fn new(expression: &str) -> Option<Self> {
        let (expression, repeated) = without_references(expression);
        let regex = RegexBuilder::new(&expression).size_limit(REGEX_MAX_BYTES).build().ok()?;
        Some(Self { regex, repeated })
    }

    /// What matches in a text; nothing in one that is too long.
    pub(crate) fn captures<'t>(&self, text: &'t str) -> Option<Captures<'t>> {
        let found = (text.len() <= REGEX_MAX_BYTES).then(|| self.regex.captures(text)).flatten()?;
        let group = |number| found.get(number).map(|group| group.as_str());
        let fits = self.repeated.iter().all(|(one, other)| group(*one) == group(*other));
        fits.then_some(found)
    }

    /// Whether it matches.
    pub(crate) fn is_match(&self, text: &str) -> bool {
        self.captures(text).is_some()
    }
}

/// The expression with a group for anything instead of `\1`, as the library knows no references.
/// That is enough where only one text can be meant, as in `^(.+):\1$`.
fn without_references(expression: &str) -> (String, Vec<(usize, usize)>) {
    let (mut text, mut repeated, mut groups) = (String::new(), Vec::new(), 0);
    let mut characters = expression.chars().peekable();
    while let Some(character) = characters.next() {
        let next = characters.peek().copied();
        match (character, next.and_then(|next| next.to_digit(10))) {
            ('\\', Some(number @ 1..)) => {
                characters.next();
                groups += 1;
                repeated.push((groups, number as usize));
                text.push_str("(.*)");
            }
            ('\\', _) => {
                text.push(character);
                text.extend(characters.next());
            }
            _ => {
                groups += usize::from(character == '(' && next != Some('?'));
                text.push(character);
            }
        }
    }
    (text, repeated)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_stands_for_what_its_group_has_found() {
        let same = Pattern::new(r"^(.+):\1$").unwrap();
        assert!(same.is_match("desk:desk"));
        assert!(!same.is_match("desk:park") && !same.is_match(":"));
        assert!(Pattern::new(r"^\d\(1\)$").unwrap().is_match("5(1)"));
    }
}
