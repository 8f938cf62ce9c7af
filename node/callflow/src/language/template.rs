//! Fills in the values of an email, whose text may be an account's own.

/// Replaces `{word}` and `{{word}}`. Words that do not exist stay as they are.
pub fn fill(template: &str, value: impl Fn(&str) -> Option<String>) -> String {
    // One pass, so that a caller's name cannot contain another word in braces.
    let mut filled = String::new();
    let mut rest = template;
    while let Some((before, after)) = rest.split_once('{') {
        filled.push_str(before);
        let is_double = after.starts_with('{');
        let (inner, end) = if is_double { (&after[1..], "}}") } else { (after, "}") };
        match inner.split_once(end).and_then(|(word, next)| Some((value(word.trim())?, next))) {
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
