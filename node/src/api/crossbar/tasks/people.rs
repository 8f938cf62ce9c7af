//! A row of a list of people.

use serde_json::{Map, Value, json};

use super::columns::read_flag;
use crate::pbx::accounts::people::{PersonChange, split_name};

/// What a row says about a person.
///
/// # Errors
/// What is wrong with the row.
pub(super) fn wanted(mut row: Map<String, Value>) -> Result<PersonChange, String> {
    if let Some(Value::String(name)) = row.remove("name") {
        // Beside a first name, the column has the last name.
        let (first, last) = match row.get("first_name").and_then(Value::as_str) {
            Some(first) => (first.to_owned(), name.as_str()),
            None => {
                let (first, last) = split_name(&name).ok_or("write the first and the last name")?;
                (first.to_owned(), last)
            }
        };
        row.entry("last_name").or_insert(last.into());
        row.insert("first_name".into(), first.into());
    }
    for (name, value) in &mut row {
        let Some(text) = value.as_str() else { continue };
        *value = match name.as_str() {
            "numbers" => json!(text.split([',', ';']).collect::<Vec<_>>()),
            "may_call" => text.to_lowercase().into(),
            "voicemail" | "is_admin" | "phone" => {
                read_flag(text).ok_or_else(|| format!("{name}: write yes or no"))?.into()
            }
            _ => continue,
        };
    }
    serde_json::from_value(row.into()).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(row: Value) -> Result<String, String> {
        wanted(row.as_object().unwrap().clone()).map(|wanted| format!("{wanted:?}"))
    }

    #[test]
    fn a_name_can_have_one_column_or_two() {
        let expected = read(json!({ "first_name": "Jörg", "last_name": "Müller" })).unwrap();
        for row in [
            json!({ "name": "Jörg Müller" }),
            json!({ "name": "Müller, Jörg" }),
            json!({ "first_name": "Jörg", "name": "Müller" }),
        ] {
            assert_eq!(read(row).unwrap(), expected);
        }
        assert!(read(json!({ "voicemail": "Nein" })).unwrap().contains("voicemail: Some(false)"));
        assert_eq!(read(json!({ "is_admin": "?" })).unwrap_err(), "is_admin: write yes or no");
    }
}
