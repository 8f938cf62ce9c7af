//! Removes from the console's files what only their readers need. Scripts keep their line numbers.

/// Six digits of base 36. Keep in line with `keyOf` in the console's `words.js`.
const KEY_DIGITS: u32 = 6;

fn is_word(character: char) -> bool {
    character.is_alphanumeric() || "_$".contains(character)
}

/// A script without comments, indentation and optional spaces. It must be formatted by Prettier.
pub(crate) fn script(mut rest: &str) -> String {
    let mut out = String::new();
    // For each open brace, whether it began a value in a template.
    let mut braces = Vec::new();
    while let Some(first) = rest.chars().next() {
        let mut length = first.len_utf8();
        if rest.starts_with("//") {
            length = rest.find('\n').unwrap_or(rest.len());
        } else if rest.starts_with("/*") {
            length = rest.find("*/").map_or(rest.len(), |end| end + 2);
            out.extend(rest[..length].matches('\n'));
        } else if first == ' ' {
            let joins = |is: fn(char) -> bool| out.ends_with(is) && rest[1..].starts_with(is);
            if joins(is_word) || joins(|it| "+-".contains(it)) {
                out.push(' ');
            }
        } else if first == '`' || (first == '}' && braces.pop() == Some(true)) {
            length = literal_length(rest, '`');
            if rest[..length].ends_with('{') {
                braces.push(true);
            }
            let lines: Vec<_> = rest[..length].split('\n').map(str::trim_start).collect();
            out += &lines.join("\n");
        } else {
            match first {
                '{' => braces.push(false),
                '"' | '\'' => length = literal_length(rest, first),
                '/' if expects_value(&out) => length = literal_length(rest, first),
                _ => {}
            }
            out += &rest[..length];
        }
        rest = &rest[length..];
    }
    out
}

/// Whether a slash after this code begins a regular expression, and does not divide.
fn expects_value(code: &str) -> bool {
    let code = code.trim_end();
    code.ends_with("return") || !code.ends_with(|it| is_word(it) || ")]".contains(it))
}

/// The length of the string, regular expression or piece of a template that `text` begins with.
fn literal_length(text: &str, end: char) -> usize {
    let (mut characters, mut is_in_class) = (text.char_indices().skip(1), false);
    while let Some((place, character)) = characters.next() {
        match character {
            '\\' => _ = characters.next(),
            '[' | ']' if end == '/' => is_in_class = character == '[',
            '$' if end == '`' && text[place..].starts_with("${") => return place + 2,
            _ if character == end && !is_in_class => return place + 1,
            _ => {}
        }
    }
    text.len()
}

/// A style sheet without comments and indentation.
pub(crate) fn styles(text: &str) -> String {
    let code: String =
        text.split("/*").map(|part| part.split_once("*/").map_or(part, |it| it.1)).collect();
    code.lines().flat_map(|line| [line.trim_start(), "\n"]).collect()
}

/// A language with hashes for keys, because the scripts and the schema have the English texts.
pub(crate) fn words(text: &str) -> String {
    let shortened = |line: &str| match line.strip_prefix("    ").filter(|it| it.starts_with('"')) {
        Some(entry) => {
            let (key, rest) = entry.split_at(literal_length(entry, '"'));
            format!("\"{}\":{}", hash(key), rest.trim_start_matches([':', ' ']))
        }
        None => line.trim_start().to_owned(),
    };
    text.lines().map(shortened).collect()
}

/// FNV-1a of a JSON string.
fn hash(key: &str) -> String {
    let mix = |sum: u32, one: char| (sum ^ u32::from(one)).wrapping_mul(0x0100_0193);
    let sum = key.chars().fold(0x811c_9dc5, mix);
    let digit = |place| char::from_digit(sum / 36_u32.pow(place) % 36, 36);
    (0..KEY_DIGITS).rev().filter_map(digit).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literals_and_line_numbers_stay() {
        for (source, expected) in [
            ("/**\n * a\n */\nlet a = b / 2 - -c; // d", "\n\n\nlet a=b/2- -c;"),
            ("return /** @type {A} */ a;", "return a;"),
            (r#"f(/[/"] \//, "/* \" //");"#, r#"f(/[/"] \//,"/* \" //");"#),
            ("`a // ${f({ b: `c d` })} e\n    /* f`", "`a // ${f({b:`c d`})} e\n/* f`"),
        ] {
            assert_eq!(script(source), expected);
        }
    }
}
