//! Fills in the values of an email, whose text may be an account's own.

/// How long a text may grow, in bytes: several times the longest transcript. A template could name
/// that thousands of times.
const FILLED_MAX_BYTES: usize = 256 * 1024;

/// Replaces `{word}` and `{{word}}`. Words that do not exist or do not fit stay as they are.
pub fn fill(template: &str, value: impl Fn(&str) -> Option<String>) -> String {
    // One pass, so that a caller's name cannot contain another word in braces.
    let mut filled = String::new();
    let mut rest = template;
    while let Some((before, after)) = rest.split_once('{') {
        filled.push_str(before);
        let is_double = after.starts_with('{');
        let (inner, end) = if is_double { (&after[1..], "}}") } else { (after, "}") };
        let (word, closing) = inner.split_at(inner.find(['{', '}']).unwrap_or(inner.len()));
        let next = closing.strip_prefix(end).filter(|_| filled.len() < FILLED_MAX_BYTES);
        match next.and_then(|next| Some((value(word.trim())?, next))) {
            Some((value, next)) => {
                filled.push_str(&value);
                rest = next;
            }
            None => {
                filled.push('{');
                rest = after;
            }
        }
    }
    filled + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_cannot_multiply_a_long_value() {
        let filled = fill(&"{transcript}".repeat(20_000), |_| Some("x".repeat(12_000)));
        assert!(filled.len() < 2 * FILLED_MAX_BYTES, "{}", filled.len());
    }

    #[test]
    fn only_known_words_are_replaced() {
        let value = |word: &str| match word {
            "caller" => Some("Ann {mailbox}".to_owned()),
            "mailbox" => Some("102".to_owned()),
            _ => None,
        };
        assert_eq!(fill("{caller} in {{ mailbox }}", value), "Ann {mailbox} in 102");
        assert_eq!(fill("{what} {caller", value), "{what} {caller");
    }
}
