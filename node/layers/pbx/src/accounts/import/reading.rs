//! Reads the documents of an import: lines of an export, or documents from Kazoo's CouchDB.

use fipple_model::CouchDocument;
use fipple_store::documents::TYPE_INDEX;
use serde_json::{Map, Value, json};

use crate::accounts::PRIVATE;
use crate::accounts::credentials::LOGIN;
use crate::accounts::numbers::MAY_ADD;
use crate::accounts::types::API_KEY;

/// Parses an imported document. One document from CouchDB can result in two.
pub(super) fn read(document: Value) -> Vec<(String, Map<String, Value>)> {
    let Value::Object(mut document) = document else { return Vec::new() };
    if document.contains_key("_id") {
        return from_couchdb(document);
    }
    match (document.remove("fields"), document.remove("id")) {
        (Some(Value::Object(fields)), Some(Value::String(id))) => vec![(id, fields)],
        _ => Vec::new(),
    }
}

/// Whether a document from Kazoo's CouchDB was deleted there. Kazoo only marks it.
pub(super) fn is_deleted_in_kazoo(document: &Value) -> bool {
    let document = CouchDocument::of(document);
    document.id().is_some() && document.is_deleted()
}

/// Converts a document from Kazoo's CouchDB. Password digests and API keys stay valid.
fn from_couchdb(mut document: Map<String, Value>) -> Vec<(String, Map<String, Value>)> {
    let id = CouchDocument(&document).id().unwrap_or_default().to_owned();
    if id.is_empty() || id.starts_with("_design/") {
        return Vec::new();
    }
    document.retain(|name, _| !name.starts_with('_'));
    let take = |document: &mut Map<String, Value>, name: &str| match document
        .remove(&format!("{PRIVATE}{name}"))
    {
        Some(Value::String(text)) if !text.is_empty() => Some(text),
        _ => None,
    };
    if document.remove("pvt_enabled") == Some(Value::Bool(false)) {
        document.insert("enabled".into(), false.into());
    }
    if let Some(may_add) = document.remove(&format!("{PRIVATE}{MAY_ADD}")) {
        document.insert(MAY_ADD.into(), may_add);
    }
    let digests: Vec<_> = ["md5_auth", "sha1_auth"]
        .into_iter()
        .filter_map(|name| take(&mut document, name))
        .collect();
    if !digests.is_empty() {
        document.insert(LOGIN.into(), json!({ "secret": digests.join(" ") }));
    }
    let mut documents = Vec::new();
    if let Some(key) = take(&mut document, API_KEY) {
        let fields = json!({ TYPE_INDEX: API_KEY, "name": "Kazoo", "enabled": true, API_KEY: key });
        documents.extend(fields.as_object().cloned().map(|fields| (format!("{id}-key"), fields)));
    }
    documents.insert(0, (id, document));
    documents
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_from_kazoo_are_converted() {
        let account = json!({
            "_id": "abc", "_rev": "3-x", "_attachments": {}, "pvt_type": "account",
            "name": "Office", "pvt_api_key": "k", "pvt_vsn": "1", "own": { "_kept": 1 },
        });
        let read_back: Vec<_> =
            read(account).into_iter().map(|(id, fields)| (id, Value::Object(fields))).collect();
        let account = json!({
            "pvt_type": "account", "name": "Office", "pvt_vsn": "1", "own": { "_kept": 1 },
        });
        let key =
            json!({ "pvt_type": "api_key", "name": "Kazoo", "enabled": true, "api_key": "k" });
        let expected = [("abc", account), ("abc-key", key)];
        assert_eq!(read_back, expected.map(|(id, fields)| (id.to_owned(), fields)));
        let user =
            json!({ "_id": "u", "pvt_type": "user", "pvt_md5_auth": "m", "pvt_sha1_auth": "s" });
        assert_eq!(read(user)[0].1[LOGIN]["secret"], "m s");
        let closed = json!({ "_id": "a", "pvt_type": "account", "pvt_enabled": false });
        assert_eq!(read(closed)[0].1["enabled"], false);
        let trusted = json!({ "_id": "a", "pvt_type": "account", "pvt_wnm_allow_additions": true });
        assert_eq!(read(trusted)[0].1[MAY_ADD], true);
        assert!(read(json!({ "_id": "_design/x", "views": {} })).is_empty());
        assert!(read(json!("text")).is_empty());
    }
}
