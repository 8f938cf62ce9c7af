//! FreeSWITCH's XML. Its preprocessor reads each line before the XML parser does: it replaces
//! `$${…}`, and drops a line that has the name of its directive anywhere.

use std::fmt::Write;

use super::Inert;

/// The directive is `X-PRE-PROCESS`, in either case. It cannot form without the hyphen after this.
const DIRECTIVE_START: &[u8] = b"x-pre";
const DIRECTIVE: &str = "x-pre-process";

const HYPHEN: &str = "&#45;";

impl Inert {
    /// The value of an XML attribute. What XML cannot carry is left out.
    pub fn xml(text: &str) -> Self {
        let mut value = String::with_capacity(text.len());
        for letter in text.chars().filter(|letter| is_xml_character(*letter)) {
            let start = value.len().saturating_sub(DIRECTIVE_START.len());
            if letter == '-' && value.as_bytes()[start..].eq_ignore_ascii_case(DIRECTIVE_START) {
                value.push_str(HYPHEN);
            } else if letter.is_ascii_alphanumeric() || "+-_.:".contains(letter) {
                value.push(letter);
            } else {
                // Writing to a string cannot fail.
                let _ = write!(value, "&#{};", u32::from(letter));
            }
        }
        Self::trusted(value)
    }
}

/// Whether an XML attribute can have this character, even as a reference.
pub fn is_xml_character(letter: char) -> bool {
    !letter.is_control() && !matches!(letter, '\u{fffe}' | '\u{ffff}')
}

/// Repairs a file of accounts' data that was written without [`Inert::xml`]. `None` if it needs no
/// repair.
pub fn without_directives(file: &str) -> Option<String> {
    let lowercase = file.to_ascii_lowercase();
    let mut repaired = file.to_owned();
    let found = lowercase.rmatch_indices(DIRECTIVE).map(|(start, _)| start);
    // Text of an account cannot have an unescaped `<`.
    for start in found.filter(|start| !file[..*start].ends_with('<')) {
        let hyphen = start + DIRECTIVE_START.len();
        repaired.replace_range(hyphen..=hyphen, HYPHEN);
    }
    (repaired != file).then_some(repaired)
}
