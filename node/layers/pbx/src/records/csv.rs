//! Writes lists as CSV (RFC 4180).

use serde_json::Value;

/// Tells Excel that a file is in UTF-8.
pub const BYTE_ORDER_MARK: char = '\u{feff}';

/// A line with these fields of a JSON object.
pub fn line(object: &Value, columns: &[&str]) -> String {
    let cells: Vec<_> = columns.iter().map(|column| cell(&object[*column])).collect();
    cells.join(",") + "\r\n"
}

/// The line with the names of the columns.
pub fn heading(columns: &[&str]) -> String {
    columns.join(",") + "\r\n"
}

pub fn cell(value: &Value) -> String {
    let text = match value {
        Value::Null => return String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    // Callers choose their names, and spreadsheets run what looks like a formula. Numbers such as
    // +13125550100 stay as they are.
    let mut letters = text.chars();
    let is_formula = match letters.next() {
        Some('=' | '@' | '\t' | '\r') => true,
        Some('+' | '-') => letters.any(|letter| !letter.is_ascii_digit()),
        _ => false,
    };
    let text = if is_formula { format!("'{text}") } else { text };
    if text.contains([',', ';', '"', '\r', '\n']) {
        format!("\"{}\"", text.replace('"', "\"\""))
    } else {
        text
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn no_value_can_add_a_cell_or_a_formula() {
        let record = json!({
            "name": "A, \"B\"\r\nC", "number": "+13125550100", "formula": "=1+1",
            "other": "+1+cmd|' /C calc'!A0", "seconds": 7, "none": null,
        });
        let columns = ["name", "number", "formula", "other", "seconds", "none", "absent"];
        assert_eq!(
            line(&record, &columns),
            "\"A, \"\"B\"\"\r\nC\",+13125550100,'=1+1,'+1+cmd|' /C calc'!A0,7,,\r\n"
        );
        assert_eq!(heading(&["a", "b"]), "a,b\r\n");
    }
}
