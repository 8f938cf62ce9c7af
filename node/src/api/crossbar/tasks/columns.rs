//! Finds the fields that the headings of a file mean, and turns a row into a document.

use serde_json::{Map, Value, json};

use crate::pbx::accounts::types::Type;

/// The columns of a list of people, each with other headings that people give it.
pub(super) const PEOPLE: [(&str, &str); 14] = [
    ("name", "fullname"),
    ("first_name", "givenname,vorname"),
    ("last_name", "surname,familyname,nachname"),
    ("extension", "ext,durchwahl,nebenstelle"),
    ("email", "emailaddress,mail,emailadresse"),
    ("numbers", "number,phonenumber,outsidenumber,did,rufnummer"),
    ("mac_address", "mac,macadresse"),
    ("voicemail", "mailbox"),
    ("pin", ""),
    ("may_call", ""),
    ("username", "login,benutzername"),
    ("password", "passwort"),
    ("is_admin", "admin"),
    ("phone", ""),
];

/// Kazoo's programs keep these in every kind of document.
const COMMON: [&str; 2] = ["id", "flags"];

/// A heading without capitals, spaces and dashes: `Mac Address` means `mac_address`.
fn plain(heading: &str) -> String {
    heading.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The field for each heading. `kind` is none for people.
///
/// # Errors
/// Names a heading that means no field, or the same one as another.
pub(super) fn fields_of(kind: Option<&Type>, headings: &[String]) -> Result<Vec<String>, String> {
    let known: Vec<(String, &str)> = match kind {
        Some(kind) => {
            kind.paths().into_iter().chain(COMMON.map(Into::into)).map(|path| (path, "")).collect()
        }
        None => PEOPLE.iter().map(|(name, others)| ((*name).to_owned(), *others)).collect(),
    };
    let mut fields: Vec<String> = Vec::new();
    for heading in headings {
        let wanted = plain(heading);
        let is_meant = |(path, others): &&(String, &str)| {
            plain(path) == wanted || others.split_terminator(',').any(|other| other == wanted)
        };
        let field = match known.iter().find(is_meant) {
            Some((path, _)) => path.clone(),
            None if heading.is_empty() || kind.is_some_and(|kind| kind.is_open_at(heading)) => {
                heading.clone()
            }
            None => {
                let names = known.iter().map(|(path, _)| path.as_str());
                let names: Vec<_> = names.filter(|path| path.matches('.').count() < 2).collect();
                let names = names.join(", ");
                return Err(format!("rename or remove the column {heading:?}. Known are: {names}"));
            }
        };
        if !field.is_empty() && fields.contains(&field) {
            return Err(format!("two columns mean {field}: remove one"));
        }
        fields.push(field);
    }
    Ok(fields)
}

/// Reads yes or no, also as spreadsheets in other languages write it.
pub(super) fn read_flag(text: &str) -> Option<bool> {
    match text.trim().to_lowercase().as_str() {
        "true" | "yes" | "wahr" | "ja" | "vrai" | "vero" | "verdadero" => Some(true),
        "false" | "no" | "falsch" | "nein" | "faux" | "falso" => Some(false),
        _ => None,
    }
}

/// The document in a row. Empty cells are left out.
pub(super) fn document(
    kind: Option<&Type>,
    fields: &[String],
    cells: &[String],
) -> Map<String, Value> {
    let mut document = Map::new();
    for (name, value) in fields.iter().zip(cells).filter(|(_, value)| !value.is_empty()) {
        match read_flag(value).filter(|_| kind.is_some_and(|kind| kind.is_flag_at(name))) {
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
    use super::*;
    use crate::pbx::accounts::types::type_of_collection;

    fn texts(line: &str) -> Vec<String> {
        line.split('|').map(str::to_owned).collect()
    }

    #[test]
    fn a_row_becomes_a_document_however_the_headings_are_written() {
        let headings =
            texts("Name|SIP Username|Mac-Address|flags|call_restriction.premium.action|enabled|");
        let kind = type_of_collection("devices");
        let fields = fields_of(kind, &headings).unwrap();
        let device = document(kind, &fields, &texts("Desk, 1|ja||[\"a\"]|deny|WAHR|"));
        let expected = json!({
            "name": "Desk, 1", "sip": { "username": "ja" }, "flags": ["a"], "enabled": "true",
            "call_restriction": { "premium": { "action": "deny" } },
        });
        assert_eq!(Value::Object(device), expected);
        let people = fields_of(None, &texts("Vorname|Nachname|E-Mail|Durchwahl")).unwrap();
        assert_eq!(people, ["first_name", "last_name", "email", "extension"]);
    }

    #[test]
    fn a_column_that_would_have_no_effect_is_refused() {
        let refusal = |line| fields_of(type_of_collection("devices"), &texts(line)).unwrap_err();
        let unknown = refusal("name|Remarks");
        assert!(unknown.contains("\"Remarks\"") && unknown.contains("sip.username"), "{unknown}");
        assert!(refusal("name|sip.usrname").contains("sip.usrname"));
        assert_eq!(refusal("name|Name"), "two columns mean name: remove one");
    }
}
