//! Reads single fields leniently.

use serde_json::{Map, Value};

use crate::Read;

/// The fields of a document.
pub type Fields = Map<String, Value>;

/// The field at a path such as `sip.username`.
pub fn at<'a, T: Read<'a>>(fields: &'a Fields, path: &str) -> Option<T> {
    T::read(value_at(fields, path)?)
}

fn value_at<'a>(fields: &'a Fields, path: &str) -> Option<&'a Value> {
    let mut names = path.split('.');
    let first = fields.get(names.next()?)?;
    names.try_fold(first, |value, name| value.get(name))
}

/// The text in a field; empty if there is none.
pub fn text<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).and_then(Value::as_str).unwrap_or_default()
}

/// The text in a field, unless it is empty.
pub fn nonempty<'a>(fields: &'a Fields, name: &str) -> Option<&'a str> {
    Some(text(fields, name)).filter(|text| !text.is_empty())
}

/// The number in a field, also if it was written as text.
pub fn number(fields: &Fields, name: &str) -> Option<u64> {
    Read::read(fields.get(name)?)
}

/// The flag in a field, also if it was written as text.
pub fn flag(fields: &Fields, name: &str) -> Option<bool> {
    Read::read(fields.get(name)?)
}

/// The object in a field.
pub fn object<'a>(fields: &'a Fields, name: &str) -> Option<&'a Fields> {
    fields.get(name)?.as_object()
}

/// The list in a field; empty if there is none.
pub fn list<'a>(fields: &'a Fields, name: &str) -> &'a [Value] {
    fields.get(name).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// The texts in a list.
pub fn texts<'a>(fields: &'a Fields, name: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    list(fields, name).iter().filter_map(Value::as_str)
}

/// Whether a document of any type is in service. It is, unless `enabled` says otherwise.
pub fn is_enabled(fields: &Fields) -> bool {
    flag(fields, "enabled") != Some(false)
}
