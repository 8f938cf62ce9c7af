//! Masks the URLs in documents for everybody but admins. A token can be in any part of a URL, even
//! in its host, so none of it is shown.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use fipple_callflow::is_url;
use fipple_callflow::schema::{Field, Form, Kind, step_types};
use fipple_store::documents::HIDDEN;
use serde_json::{Map, Value};

use super::Caller;
use super::types::TYPES;

/// The names of all fields and step settings that are declared as URLs. They count at any depth,
/// which covers Kazoo's undeclared ones, such as the `url` of `call_recording`.
static URL_FIELDS: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
    let of_documents = TYPES.iter().flat_map(|kind| kind.fields);
    let of_steps = step_types().flat_map(|step| step.fields());
    let mut names = BTreeSet::new();
    for Field { name, kind, .. } in of_documents.chain(of_steps) {
        collect(name, kind, &mut names);
    }
    names
});

fn collect(name: &'static str, kind: &Kind, names: &mut BTreeSet<&'static str>) {
    match kind {
        Kind::Text { form: Form::Url | Form::WebSocket | Form::UrlOrWebSocket, .. } => {
            names.insert(name);
        }
        Kind::Object(fields) => {
            fields.iter().for_each(|field| collect(field.name, &field.kind, names));
        }
        Kind::List(inner) | Kind::Map(inner) => collect(name, inner, names),
        Kind::Either(kinds) => kinds.iter().for_each(|inner| collect(name, inner, names)),
        _ => {}
    }
}

/// A field that takes other texts too, such as a phone's key, is masked if it has a URL with a
/// login or a query.
fn is_masked(text: &str, is_in_url_field: bool) -> bool {
    !text.is_empty() && (is_in_url_field || is_url(text) && text.contains(['@', '?']))
}

fn mask(value: &mut Value, is_in_url_field: bool) {
    match value {
        Value::String(text) if is_masked(text, is_in_url_field) => HIDDEN.clone_into(text),
        Value::Array(items) => items.iter_mut().for_each(|item| mask(item, is_in_url_field)),
        Value::Object(fields) => {
            for (name, inner) in fields {
                mask(inner, is_in_url_field || URL_FIELDS.contains(name.as_str()));
            }
        }
        _ => {}
    }
}

impl Caller {
    /// Whether it may see the URLs in documents.
    pub fn sees_urls(&self) -> bool {
        match self {
            Self::Operator => true,
            Self::Member(session) => session.is_admin && !self.is_limited(),
        }
    }

    /// A document, or a list of them, as this caller may see it.
    pub fn masked(&self, mut shown: Value) -> Value {
        if !self.sees_urls() {
            mask(&mut shown, false);
        }
        shown
    }
}

/// Keeps the stored URLs that a client has sent back masked.
pub(super) fn restore(before: &Map<String, Value>, after: &mut Map<String, Value>) {
    restore_fields(before, after, false);
}

fn restore_fields(
    before: &Map<String, Value>,
    after: &mut Map<String, Value>,
    is_in_url_field: bool,
) {
    for (name, sent) in after {
        if let Some(stored) = before.get(name) {
            restore_value(stored, sent, is_in_url_field || URL_FIELDS.contains(name.as_str()));
        }
    }
}

fn restore_value(stored: &Value, sent: &mut Value, is_in_url_field: bool) {
    match (stored, sent) {
        (Value::String(url), Value::String(text))
            if text == HIDDEN && is_masked(url, is_in_url_field) =>
        {
            text.clone_from(url);
        }
        (Value::Array(stored), Value::Array(sent)) => {
            for (stored, sent) in stored.iter().zip(sent) {
                restore_value(stored, sent, is_in_url_field);
            }
        }
        (Value::Object(stored), Value::Object(sent)) => {
            restore_fields(stored, sent, is_in_url_field);
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn urls_are_masked_at_any_depth_and_survive_a_round_trip() {
        let stored = json!({
            "name": "https://shop.example",
            "crm_url": "",
            "transcription_url": "wss://a.example/token",
            "call_recording": { "any": { "url": "ftp://me:token@a.example" } },
            "keys": [{ "value": "https://a.example/?token" }, { "value": "me@a.example" }],
            "flow": { "data": { "voice_url": "https://token.a.example" } },
        });
        let mut shown = stored.clone();
        mask(&mut shown, false);
        assert!(!shown.to_string().contains("token"), "{shown}");
        for pointer in ["/name", "/crm_url", "/keys/1"] {
            assert_eq!(shown.pointer(pointer), stored.pointer(pointer));
        }
        restore(stored.as_object().unwrap(), shown.as_object_mut().unwrap());
        assert_eq!(shown, stored);
    }
}
