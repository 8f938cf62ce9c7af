//! Finds the fields that the headings of a file mean, and turns a row into a document.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_crdt::limits::MAX_DEPTH;
use fipple_pbx::accounts::types::Type;
use fipple_sheet::{flag, plain, quoted};
use serde_json::{Map, Value, json};

/// Kazoo's programs keep these in every kind of document.
const COMMON: [&str; 2] = ["id", "flags"];

/// The field for each heading.
///
/// # Errors
/// Names a heading that means no field, or the same one as another.
pub(super) fn fields_of(kind: &Type, headings: &[String]) -> Result<Vec<String>, Message> {
    let known: Vec<String> = kind.paths().into_iter().chain(COMMON.map(Into::into)).collect();
    let mut fields: Vec<String> = Vec::new();
    for heading in headings {
        // No document is deeper, and building it could overflow the stack.
        let is_open = heading.split('.').count() <= MAX_DEPTH && kind.is_open_at(heading);
        let field = match known.iter().find(|path| plain(path) == plain(heading)) {
            Some(path) => path.clone(),
            None if heading.is_empty() || is_open => heading.clone(),
            None => {
                let names = known.iter().map(String::as_str);
                let names: Vec<_> = names.filter(|path| path.matches('.').count() < 2).collect();
                let names = names.join(", ");
                return Err(message!(
                    "rename or remove the column {0}. Known are: {1}",
                    quoted(heading),
                    names
                ));
            }
        };
        if !field.is_empty() && fields.contains(&field) {
            return Err(message!("two columns mean {0}: remove one", field));
        }
        fields.push(field);
    }
    Ok(fields)
}

/// The document in a row. Empty cells are left out.
pub(super) fn document(kind: &Type, fields: &[String], cells: &[String]) -> Map<String, Value> {
    let mut document = Map::new();
    for (name, value) in fields.iter().zip(cells).filter(|(_, value)| !value.is_empty()) {
        match flag(value).filter(|_| kind.is_flag_at(name)) {
            Some(flag) => set(&mut document, name, &flag.to_string()),
            None => set(&mut document, name, value),
        }
    }
    document
}

/// Sets a field, such as `sip.username`. Lists and objects are written as JSON.
fn set(fields: &mut Map<String, Value>, name: &str, value: &str) {
    match name.split_once('.') {
        Some((first, rest)) => {
            let inner = fields.entry(first).or_insert_with(|| json!({}));
            if let Some(inner) = inner.as_object_mut() {
                set(inner, rest, value);
            }
        }
        None if value.starts_with(['{', '[']) => {
            let parsed = serde_json::from_str(value).unwrap_or_else(|_| value.into());
            fields.insert(name.to_owned(), parsed);
        }
        None => drop(fields.insert(name.to_owned(), value.into())),
    }
}

#[cfg(test)]
mod tests {
    use fipple_pbx::accounts::types::type_of_collection;

    use super::*;

    fn texts(line: &str) -> Vec<String> {
        line.split('|').map(str::to_owned).collect()
    }

    #[test]
    fn a_row_becomes_a_document_however_the_headings_are_written() {
        let headings =
            texts("Name|SIP Username|Mac-Address|flags|call_restriction.premium.action|enabled|");
        let kind = type_of_collection("devices").unwrap();
        let fields = fields_of(kind, &headings).unwrap();
        let device = document(kind, &fields, &texts("Desk, 1|ja||[\"a\"]|deny|WAHR|"));
        let expected = json!({
            "name": "Desk, 1", "sip": { "username": "ja" }, "flags": ["a"], "enabled": "true",
            "call_restriction": { "premium": { "action": "deny" } },
        });
        assert_eq!(Value::Object(device), expected);
    }

    #[test]
    fn a_column_that_would_have_no_effect_is_refused() {
        let refusal = |line| {
            fields_of(type_of_collection("devices").unwrap(), &texts(line)).unwrap_err().value
        };
        let unknown = refusal("name|Remarks");
        assert!(unknown.contains("\"Remarks\"") && unknown.contains("sip.username"), "{unknown}");
        assert!(refusal("name|sip.usrname").contains("sip.usrname"));
        assert_eq!(refusal("name|Name"), "two columns mean name: remove one");
    }
}
