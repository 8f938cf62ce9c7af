//! Saves what is left of a file that the switch did not finish.

/// Ends JSON that was cut off: leaves out the last value, which may be incomplete, and closes what
/// is open.
pub(super) fn close(text: &str) -> String {
    let (mut open, mut in_string, mut escaped) = (Vec::new(), false, false);
    // How much to keep, and what was open there.
    let mut kept = (0, Vec::new());
    for (index, byte) in text.bytes().enumerate() {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if in_string => escaped = true,
            b'"' => in_string = !in_string,
            _ if in_string => {}
            b'{' | b'[' => {
                open.push(if byte == b'{' { '}' } else { ']' });
                kept = (index + 1, open.clone());
            }
            b'}' | b']' => {
                open.pop();
                kept = (index + 1, open.clone());
            }
            b',' => kept = (index, open.clone()),
            _ => {}
        }
        // No record is nested so deeply, and copying what is open would take long.
        if open.len() > NESTING_MAX {
            break;
        }
    }
    let (end, open) = kept;
    // Each place to keep is next to an ASCII character.
    let start = text.get(..end).unwrap_or_default();
    start.chars().chain(open.into_iter().rev()).collect()
}

/// Records of real calls have up to eight levels.
const NESTING_MAX: usize = 64;

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn complete_values_survive() {
        let read = |text: &str| serde_json::from_str::<Value>(&close(text)).ok();
        let start = r#"{"a":{"b":"x,}\"","c":"#;
        assert_eq!(read(start), Some(json!({ "a": { "b": "x,}\"" } })));
        assert_eq!(read(r#"{"a":[1,{"b":2"#), Some(json!({ "a": [1, {}] })));
        assert_eq!(read(r#"{"a":[1,2]"#), Some(json!({ "a": [1, 2] })));
        assert_eq!(read(r#"{"a":1}"#), Some(json!({ "a": 1 })));
        for hopeless in ["", "   ", "x", "]]]", "\"", &"[".repeat(100_000)] {
            let _any = read(hopeless);
        }
    }
}
