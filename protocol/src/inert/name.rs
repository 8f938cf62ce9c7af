//! Display names. mod_sofia percent-decodes a name as it writes the SIP header, which is after all
//! other parsers. So a name travels percent-encoded, and still arrives whole.

use std::fmt::Write;

use super::Inert;

/// The longest name, in characters. Phones have room for fewer.
pub const NAME_MAX: usize = 64;

/// What a name can have unencoded, beside letters, digits and characters beyond ASCII.
const PUNCTUATION: &str = " +*#._-!?()&";

const NO_BREAK_SPACE: char = '\u{a0}';

impl Inert {
    /// A display name. A name that is inert already stays as it is.
    pub fn name(text: &str) -> Self {
        let name: String = plain_name(text).chars().map(replaced).collect();
        let name: String = defused(&name).trim_start_matches(' ').chars().take(NAME_MAX).collect();
        let mut name = name.trim_end_matches(' ').to_owned();
        if name.contains('"') {
            // mod_sofia drops the first and the last quotation mark, and escapes none.
            name = format!("\"{}\"", name.replace('"', "\\\""));
        }
        let mut encoded = String::with_capacity(name.len());
        for letter in name.chars() {
            if letter.is_ascii_alphanumeric() || !letter.is_ascii() || PUNCTUATION.contains(letter)
            {
                encoded.push(letter);
            } else {
                // Writing to a string cannot fail.
                let _ = write!(encoded, "%{:02X}", u32::from(letter));
            }
        }
        Self::trusted(encoded)
    }
}

/// A name as people read it, whether it comes from [`Inert::name`] or from a SIP header. Use it for
/// each name that a switch reports.
pub fn plain_name(text: &str) -> String {
    let mut pieces = text.split('%');
    let mut name = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let is_escape =
            matches!(piece.as_bytes(), [b'2'..=b'7', low, ..] if low.is_ascii_hexdigit());
        match is_escape.then(|| u8::from_str_radix(&piece[..2], 16)) {
            Some(Ok(byte)) => name.extend([char::from(byte)].into_iter().chain(piece[2..].chars())),
            _ => name.extend(["%", piece]),
        }
    }
    if !name.contains("\\\"") {
        return name;
    }
    let unquoted = name.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    unquoted.unwrap_or(&name).replace("\\\"", "\"")
}

/// What stands for a character that is syntax even after mod_sofia has decoded the name.
fn replaced(letter: char) -> char {
    match letter {
        '<' | '{' => '(',
        '>' | '}' => ')',
        '\\' => '/',
        letter if letter.is_ascii_control() => ' ',
        letter => letter,
    }
}

/// Puts a no-break space after each `%` that mod_sofia would decode to ASCII.
///
/// Each switch on a tie line decodes a display update again, and `sscanf` reads even the `% D` of
/// "50% Discount" as a line break.
fn defused(name: &str) -> String {
    let mut pieces = name.split('%');
    let mut defused = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        defused.push('%');
        let is_decoded_to_ascii = match piece.trim_start_matches(' ').as_bytes() {
            [b'+' | b'-', digit, ..] | [digit] => digit.is_ascii_hexdigit(),
            [high, low, ..] => {
                high.is_ascii_hexdigit() && (*high < b'8' || !low.is_ascii_hexdigit())
            }
            [] => false,
        };
        if is_decoded_to_ascii {
            defused.push(NO_BREAK_SPACE);
            defused.push_str(piece.strip_prefix(' ').unwrap_or(piece));
        } else {
            defused.push_str(piece);
        }
    }
    defused
}
