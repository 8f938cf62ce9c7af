//! Finds the code of a sentence from an older node, which stores and sends only the English text.
//!
//! An argument is a literal, unless `nested_messages.json` lists the codes that its hole can hold.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;

use crate::runtime::http::catalog::{CODES, Entry};

/// Allows all codes except the [`FRAGMENTS`].
pub(crate) const ANY: &str = "*";

/// These fit many names, so they are tried only in holes that list them.
const FRAGMENTS: [&str; 14] = [
    "and",
    "and_more",
    "calls",
    "field_and_error",
    "held_by_document",
    "number_and_reason",
    "of",
    "on",
    "operator",
    "switch",
    "two_errors",
    "two_sentences",
    "verbatim",
    "with_response",
];

/// The longest come first, because a short one fits many sentences.
static TEMPLATES: LazyLock<Vec<Template>> = LazyLock::new(|| {
    let mut all: Vec<_> =
        CODES.iter().map(|(text, code)| Template { code, pieces: pieces_of(text) }).collect();
    all.sort_by_cached_key(|it| (Reverse(it.pieces.concat().len()), it.code));
    all
});

/// By `CODE.POSITION`.
static NESTED: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("nested_messages.json")).unwrap_or_default()
});

struct Template {
    code: &'static str,
    pieces: Vec<String>,
}

impl Template {
    fn places_in(&self, lower: &str) -> Option<Vec<Range<usize>>> {
        let mut ends = [lower.strip_suffix('.'), Some(lower)].into_iter().flatten();
        ends.find_map(|lower| arguments_in(lower, &self.pieces))
    }

    fn starts_with_hole(&self) -> bool {
        self.pieces[0].is_empty()
    }
}

/// The codes that a hole can hold, separated by spaces. `None` for a literal.
pub(crate) fn allowed_in(code: &str, place: usize) -> Option<&'static str> {
    NESTED.get(&format!("{code}.{place}")).map(String::as_str)
}

pub(crate) fn parts_of(text: &str, allowed: &str) -> Option<Entry> {
    let (code, places) = find(text, allowed)?;
    let arguments: Vec<_> = places.into_iter().map(|place| text[place].to_owned()).collect();
    let is_literal = |place: &usize| {
        allowed_in(code, *place).and_then(|allowed| find(&arguments[*place], allowed)).is_none()
    };
    let literals = (0..arguments.len()).filter(is_literal).collect();
    Some(Entry { code, arguments, literals })
}

fn find(text: &str, allowed: &str) -> Option<(&'static str, Vec<Range<usize>>)> {
    let lower = text.to_ascii_lowercase();
    let candidates = TEMPLATES.iter().filter(|it| match allowed {
        ANY => !FRAGMENTS.contains(&it.code),
        _ => allowed.split(' ').any(|code| code == it.code),
    });
    let mut fitting = candidates.filter_map(|it| Some((it, it.places_in(&lower)?)));
    let (longest, places) = fitting.next()?;
    if !longest.starts_with_hole() {
        return Some((longest.code, places));
    }
    // In "row 3: x is not a price", the row is not a part of the literal x.
    let outer = fitting.find(|(outer, places)| {
        places.last().is_some_and(|last| longest.places_in(&lower[last.start..]).is_some())
            && !outer.starts_with_hole()
            && allowed_in(outer.code, places.len() - 1) == Some(ANY)
    });
    Some(outer.map_or((longest.code, places), |(outer, places)| (outer.code, places)))
}

/// The texts around `{0}`, `{1}` and so on, in lower case: a sentence may begin with a capital.
fn pieces_of(template: &str) -> Vec<String> {
    let (mut pieces, mut rest) = (Vec::new(), template);
    while let Some((piece, after)) = rest.split_once(&format!("{{{}}}", pieces.len())) {
        pieces.push(piece);
        rest = after;
    }
    pieces.into_iter().chain([rest]).map(str::to_ascii_lowercase).collect()
}

/// Where the arguments are, if the text fits. Each has a character at least.
fn arguments_in(text: &str, pieces: &[String]) -> Option<Vec<Range<usize>>> {
    let [first, inner @ .., last] = pieces else { return (pieces == [text]).then(Vec::new) };
    let (mut start, mut places) = (first.len(), Vec::new());
    let end = start + text.strip_prefix(first)?.strip_suffix(last)?.len();
    for piece in inner {
        let earliest = start + text[start..end].chars().next()?.len_utf8();
        let mut found = earliest + text[earliest..end].find(piece)?;
        // A quoted name is not split.
        if text[start..found].matches('"').count() == 1
            && let Some(closed) = text[found..end].find('"')
        {
            found += closed + text[found + closed..end].find(piece)?;
        }
        places.push(start..found);
        start = found + piece.len();
    }
    places.push(start..end);
    (start < end).then_some(places)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_template_is_found_with_its_arguments() {
        for Template { code, pieces } in &*TEMPLATES {
            let allowed = if FRAGMENTS.contains(code) { *code } else { ANY };
            let parts = parts_of(&pieces.join("\u{e4}1"), allowed).unwrap();
            // Templates can differ in case, or by a full stop.
            let own = &TEMPLATES.iter().find(|it| it.code == parts.code).unwrap().pieces;
            assert_eq!(
                own.join("{}").trim_end_matches('.'),
                pieces.join("{}").trim_end_matches('.'),
                "{code}"
            );
            // Where two arguments touch, only their sum is known.
            let arguments = (parts.arguments.len(), parts.arguments.concat());
            assert_eq!(arguments, (pieces.len() - 1, "\u{e4}1".repeat(pieces.len() - 1)), "{code}");
        }
    }
}
