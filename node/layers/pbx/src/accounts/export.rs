//! Exports an account, and imports one from an export or from Kazoo's CouchDB.

use fipple_base::Error;
use fipple_crdt::{Edit, Entry, Write};
use fipple_model::{CouchDocument, Document, Principal, no_fields};
use fipple_store::documents::{HIDDEN, PAYMENT_DOCUMENT, TYPE_INDEX, database_of, redacted};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::audit::AUDIT_DOCUMENT;
use super::checker::{Batch, Scrutiny};
use super::collections::{LIST_BATCH_ROWS, Place};
use super::compat::bar_older_nodes;
use super::credentials::{KEY_PRINTS, LOGIN, PRINTS, set_plain_username};
use super::numbers::{MAY_ADD, emergency_numbers, is_number};
use super::sessions::SESSIONS;
use super::types::{ACCOUNT, API_KEY, CALLFLOW, NUMBER, TYPES, USER};
use super::validation::{correct, validate};
use super::{Accounts, PRIVATE, Rejection, Requester, is_id};
use crate::emergency_numbers;

/// What happened to an imported document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Imported {
    /// Its id.
    pub id: String,
    /// `new`, `changed`, `same`, `skipped` or `refused`.
    pub outcome: &'static str,
    /// Why it was refused, or which rules it breaks even though it was imported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

impl Accounts {
    /// Returns the documents after the ID `after`, as they are stored, and the last of their IDs.
    /// If there is none, the export is complete.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn export(
        &self,
        account: &str,
        after: Option<String>,
        with_secrets: bool,
    ) -> Result<(Vec<Value>, Option<String>), Error> {
        let database = database_of(account);
        let page = self.documents().list(&database, after, LIST_BATCH_ROWS).await?;
        let last = page.last().map(|entry| entry.document.clone());
        let mut documents = Vec::new();
        for entry in &page {
            // The audit log and the sessions have no meaning in another cluster.
            // Payments without their pots would be spent a second time.
            let is_local =
                [AUDIT_DOCUMENT, PAYMENT_DOCUMENT].iter().any(|it| entry.document.starts_with(it));
            if !is_local && entry.document != SESSIONS {
                documents.push(self.exported(&database, entry, with_secrets).await?);
            }
        }
        Ok((documents, last))
    }

    async fn exported(
        &self,
        database: &str,
        entry: &Entry,
        with_secrets: bool,
    ) -> Result<Value, Error> {
        let mut fields = entry.fields();
        // Prints depend on the keys of this cluster. The import computes new ones.
        [PRINTS, KEY_PRINTS].iter().for_each(|name| drop(fields.remove(*name)));
        let mut fields = Value::Object(fields);
        if with_secrets {
            let mut places = Vec::new();
            find_sealed(&fields, String::new(), &mut places);
            for place in places {
                let Some(sealed) = fields.pointer_mut(&place) else { continue };
                if let Some(secret) = self.documents().open_secret(database, sealed).await? {
                    *sealed = secret;
                }
            }
        }
        Ok(json!({ "id": entry.document, "fields": redacted(fields) }))
    }

    /// Imports documents from [`Accounts::export`] or from CouchDB, and replaces existing ones.
    /// Returns what happened to each.
    ///
    /// # Errors
    /// If this node cannot write at all.
    pub async fn import(
        &self,
        requester: &Requester,
        account: &str,
        documents: Vec<Value>,
    ) -> Result<Vec<Imported>, Error> {
        self.import_batch(requester, account, documents, false).await
    }

    /// The same. If it `is_part` of a larger import, references do not follow renumbered callflows.
    ///
    /// # Errors
    /// If this node cannot write at all.
    pub async fn import_batch(
        &self,
        requester: &Requester,
        account: &str,
        documents: Vec<Value>,
        is_part: bool,
    ) -> Result<Vec<Imported>, Error> {
        if !is_id(account) {
            return Err(Rejection::Unknown("such account".into()).into());
        }
        let (deleted, documents): (Vec<_>, Vec<_>) =
            documents.into_iter().partition(is_deleted_in_kazoo);
        let deleted = deleted.iter().map(|document| Imported {
            id: CouchDocument::of(document).id().unwrap_or_default().to_owned(),
            outcome: "skipped",
            note: None,
        });
        let documents: Vec<_> = documents.into_iter().flat_map(read).collect();
        // The account itself may come with these documents.
        let own = documents.iter().find(|(id, _)| id == account);
        let country = match own.map(|(_, fields)| emergency_numbers::country(fields)) {
            Some(country) if !country.is_empty() => country,
            _ => self.country(account).await.unwrap_or_default(),
        };
        let batch = (!is_part).then(|| Batch::of(&documents));
        let (country, batch) = (&country, batch.as_ref());
        let renumbered = self.prepare_import(account, &documents).await?;
        let outcomes =
            self.documents().in_bulk(documents.into_iter().map(|(id, fields)| async move {
                let outcome = self
                    .import_one((&requester.scrutiny, batch), (account, country), &id, fields)
                    .await;
                outcome.unwrap_or_else(|error| Imported {
                    id,
                    outcome: "refused",
                    note: Some(error.to_string()),
                })
            }));
        let mut outcomes = outcomes.await;
        self.finish_import(requester, account, renumbered, &outcomes, is_part).await;
        self.create_sessions(account).await?;
        let written = outcomes.iter().filter(|one| ["new", "changed"].contains(&one.outcome));
        let names = written.map(|one| one.id.clone()).collect();
        self.note(requester, Place::of_account(account), "import", names).await;
        outcomes.extend(deleted);
        Ok(outcomes)
    }

    async fn import_one(
        &self,
        (scrutiny, batch): (&Scrutiny, Option<&Batch>),
        (account, country): (&str, &str),
        id: &str,
        mut fields: Map<String, Value>,
    ) -> Result<Imported, Error> {
        let imported = |outcome, note| Imported { id: id.to_owned(), outcome, note };
        if !is_id(id) || id.starts_with(AUDIT_DOCUMENT) || id == SESSIONS {
            return Ok(imported(
                "skipped",
                Some("this is not a document of an account".to_owned()),
            ));
        }
        let database = database_of(account);
        if id.starts_with(PAYMENT_DOCUMENT)
            && !self.documents().find(&database, TYPE_INDEX, "payment", None, 1).await?.is_empty()
        {
            return Ok(imported("skipped", Some("the account has credit here already".to_owned())));
        }
        let present = self.documents().get(&database, id).await?.map(|entry| entry.fields());
        self.check_transcription_format(id, [present.as_ref().unwrap_or(no_fields()), &fields])?;
        self.index(account, id, present.as_ref(), &mut fields).await?;
        let kind = TYPES.iter().find(|kind| kind.name == Document(&fields).kind());
        if let Some(kind) = kind {
            correct(kind.fields, &mut fields);
            let change = (present.as_ref(), &fields);
            Box::pin(self.judge_import(scrutiny, Place { account, kind, id }, change, batch))
                .await?;
        }
        let problems = match (kind, redacted(Value::Object(fields.clone()))) {
            (Some(kind), Value::Object(shown)) => {
                validate(kind.fields, &shown).only_new(None).or_none()
            }
            _ => None,
        };
        // Better an extension that nobody reaches than a lost call flow.
        let unreachable = (Document(&fields).kind() == CALLFLOW)
            .then(|| emergency_numbers(&Map::new(), &fields, country))
            .flatten();
        let problems: Vec<_> =
            problems.iter().chain(&unreachable).map(ToString::to_string).collect();
        let write = |edit| self.documents().write(Write::new(database.as_str(), id, edit));
        let create = || write(Edit::Create(without_hidden(fields.clone())));
        let replace = || write(Edit::Replace(fields.clone()));
        let is_new = present.is_none();
        let written = if is_new { create().await } else { replace().await };
        // The import has woken background jobs, which may have been faster.
        let written = match written {
            Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => replace().await?,
            Err(Error::Documents(fipple_crdt::Error::NotFound { .. })) => create().await?,
            written => written?,
        };
        let outcome = match (is_new, written.change) {
            (true, _) => "new",
            (false, Some(_)) => "changed",
            (false, None) => "same",
        };
        let note = (!problems.is_empty())
            .then(|| format!("imported, but invalid: {}", problems.join("; ")));
        Ok(imported(outcome, note))
    }

    /// Adds the private fields by which logins find accounts, users and API keys.
    async fn index(
        &self,
        account: &str,
        id: &str,
        present: Option<&Map<String, Value>>,
        fields: &mut Map<String, Value>,
    ) -> Result<(), Error> {
        match Document(fields).kind() {
            ACCOUNT => return self.complete(account, ACCOUNT, present, fields).await,
            NUMBER if is_number(id) => drop(fields.insert("pvt_number".into(), id.into())),
            USER => {
                set_plain_username(fields);
                let secret = Principal(fields).digests();
                if let Some(secret) = secret.filter(|secret| *secret != HIDDEN).map(str::to_owned) {
                    let digests: Vec<_> = secret.split(' ').collect();
                    return self.set_login(account, fields, &digests).await;
                }
            }
            API_KEY => {
                let key = Principal(fields).api_key().filter(|key| *key != HIDDEN);
                if let Some(key) = key.map(str::to_owned) {
                    return self.set_key(fields, &key).await;
                }
            }
            _ => {}
        }
        if !fields.contains_key(LOGIN) && !fields.contains_key(API_KEY) {
            return Ok(());
        }
        for name in [PRINTS, KEY_PRINTS] {
            if let Some(prints) = present.and_then(|present| present.get(name)) {
                fields.insert(name.into(), prints.clone());
            }
        }
        if Document(fields).kind() == API_KEY {
            bar_older_nodes(fields);
        }
        Ok(())
    }
}

/// Finds encrypted secrets, as JSON pointers.
fn find_sealed(value: &Value, place: String, places: &mut Vec<String>) {
    match value {
        Value::Object(fields)
            if fields.len() == 1 && fields.keys().all(|name| name.starts_with('$')) =>
        {
            places.push(place);
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                let name = name.replace('~', "~0").replace('/', "~1");
                find_sealed(value, format!("{place}/{name}"), places);
            }
        }
        Value::Array(elements) => {
            for (number, element) in elements.iter().enumerate() {
                find_sealed(element, format!("{place}/{number}"), places);
            }
        }
        _ => {}
    }
}

/// Removes the placeholders of secrets that were not exported.
fn without_hidden(fields: Map<String, Value>) -> Map<String, Value> {
    fn shown(value: Value) -> Value {
        match value {
            Value::Object(fields) => Value::Object(without_hidden(fields)),
            Value::Array(elements) => elements.into_iter().map(shown).collect(),
            other => other,
        }
    }
    let present = fields.into_iter().filter(|(_, value)| *value != HIDDEN);
    present.map(|(name, value)| (name, shown(value))).collect()
}

/// Parses an imported document. One document from CouchDB can result in two.
fn read(document: Value) -> Vec<(String, Map<String, Value>)> {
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
fn is_deleted_in_kazoo(document: &Value) -> bool {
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

    #[test]
    fn secrets_are_found_at_any_depth() {
        let fields = json!({
            "a": { "$sealed": "1" }, "b/c": [{ "d": { "$sealed": "2" } }], "e": { "f": 1 },
        });
        let mut places = Vec::new();
        find_sealed(&fields, String::new(), &mut places);
        assert_eq!(places, ["/a", "/b~1c/0/d"]);
        assert!(places.iter().all(|place| fields.pointer(place).unwrap().get("$sealed").is_some()));
        let hidden =
            json!({ "password": "(secret)", "name": "x", "lines": [{ "pin": "(secret)" }] });
        let left = without_hidden(hidden.as_object().unwrap().clone());
        assert_eq!(Value::Object(left), json!({ "name": "x", "lines": [{}] }));
    }
}
