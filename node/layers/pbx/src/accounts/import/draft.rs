//! Prepares an imported document, and writes it.

use fipple_base::Error;
use fipple_crdt::Error::{AlreadyExists, InvalidDocument, NotFound};
use fipple_crdt::{Edit, Write, check_document};
use fipple_model::{Document, Fields, Principal, TimeRule, no_fields};
use fipple_store::documents::{HIDDEN, PAYMENT_DOCUMENT, TYPE_INDEX, database_of, redacted};
use serde_json::{Map, Value};

use super::Imported;
use super::claims::Claims;
use super::diff::differences;
use crate::accounts::audit::AUDIT_DOCUMENT;
use crate::accounts::checker::{Batch, Scrutiny};
use crate::accounts::compat::bar_older_nodes;
use crate::accounts::configuration::{is_configuration, keep_state};
use crate::accounts::credentials::{KEY_PRINTS, LOGIN, PRINTS, set_plain_username};
use crate::accounts::numbers::{emergency_numbers, is_number};
use crate::accounts::sessions::SESSIONS;
use crate::accounts::types::{ACCOUNT, API_KEY, CALLFLOW, NUMBER, TYPES, USER};
use crate::accounts::validation::{correct, validate};
use crate::accounts::{Accounts, GREGORIAN_S, Place, is_id, recurrence};

/// What the documents of one request have in common.
pub(super) struct Context<'a> {
    pub(super) scrutiny: &'a Scrutiny,
    pub(super) batch: Option<&'a Batch>,
    pub(super) account: &'a str,
    pub(super) country: &'a str,
    pub(super) config_only: bool,
}

/// A document that has passed its own checks.
pub(super) struct Draft {
    /// What is stored now.
    pub(super) present: Option<Fields>,
    pub(super) fields: Fields,
    pub(super) claims: Claims,
    /// What writing it is expected to do.
    pub(super) outcome: Imported,
}

impl Draft {
    pub(super) fn id(&self) -> &str {
        &self.outcome.id
    }

    /// Its ID, and its fields before and after.
    pub(super) fn change(&self) -> (&str, &Fields, &Fields) {
        (self.id(), self.present.as_ref().unwrap_or(no_fields()), &self.fields)
    }

    /// Whether another document has to give up a unique value first.
    pub(super) fn waits(&self) -> bool {
        self.claims.is_contested()
    }
}

impl Accounts {
    /// Fails with the outcome for a document that is not to be written.
    pub(super) async fn draft(
        &self,
        context: &Context<'_>,
        id: String,
        fields: Fields,
    ) -> Result<Draft, Box<Imported>> {
        let outcome = Imported::of(&id, &fields, "new");
        let (word, why) = match self.reason_to_skip(context.account, &id).await {
            Ok(Some(why)) => ("skipped", why.to_owned()),
            Ok(None) => match Box::pin(self.checked_draft(context, &id, fields)).await {
                Ok(draft) => return Ok(draft),
                Err(error) => ("refused", error.to_string()),
            },
            Err(error) => ("refused", error.to_string()),
        };
        Err(Box::new(outcome.because(word, why)))
    }

    async fn reason_to_skip(&self, account: &str, id: &str) -> Result<Option<&'static str>, Error> {
        if !is_id(id) || id.starts_with(AUDIT_DOCUMENT) || id == SESSIONS {
            return Ok(Some("this is not a document of an account"));
        }
        let database = database_of(account);
        let is_paid = id.starts_with(PAYMENT_DOCUMENT)
            && !self.documents().find(&database, TYPE_INDEX, "payment", None, 1).await?.is_empty();
        Ok(is_paid.then_some("the account has credit here already"))
    }

    async fn checked_draft(
        &self,
        context: &Context<'_>,
        id: &str,
        mut fields: Fields,
    ) -> Result<Draft, Error> {
        let Context { scrutiny, batch, account, country, config_only } = *context;
        let database = database_of(account);
        let present = self.documents().get(&database, id).await?.map(|entry| entry.fields());
        let stored = present.as_ref().unwrap_or(no_fields());
        if config_only {
            self.complete_configuration(account, id, present.as_ref(), &mut fields).await?;
        }
        self.check_transcription_format(id, [stored, &fields])?;
        self.index(account, id, present.as_ref(), &mut fields).await?;
        let mut notes = Vec::new();
        if let Some(kind) = TYPES.iter().find(|kind| kind.name == Document(&fields).kind()) {
            correct(kind.fields, &mut fields);
            let change = (present.as_ref(), &fields);
            self.judge_import(scrutiny, Place { account, kind, id }, change, batch).await?;
            let shown = redacted(Value::Object(fields.clone()));
            let problems = validate(kind.fields, Document::of(&shown).0).only_new(None).or_none();
            // Better an extension that nobody reaches than a lost call flow.
            let unreachable =
                (kind.name == CALLFLOW).then(|| emergency_numbers(&Map::new(), &fields, country));
            let unreachable = unreachable.flatten();
            let all: Vec<_> =
                problems.iter().chain(&unreachable).map(ToString::to_string).collect();
            if !all.is_empty() {
                notes.push(format!("imported, but invalid: {}", all.join("; ")));
            }
        }
        let unset = drop_unknown_secrets(&mut fields, &[stored]);
        if !unset.is_empty() {
            notes.push(format!("neither the file nor this cluster has its {}", unset.join(", ")));
        }
        if let Err(reason) = check_document(&fields) {
            return Err(InvalidDocument { database, document: id.to_owned(), reason }.into());
        }
        let mut outcome = Imported::of(id, &fields, "new");
        outcome.note = (!notes.is_empty()).then(|| notes.join(". "));
        if present.is_some() {
            // An unchanged secret gets the sealed form that is stored.
            let write = Write::new(database.as_str(), id, Edit::Replace(fields.clone()));
            let sealed = self.documents().seal(write).await?.edit.target(stored);
            outcome.changes = differences(stored, &sealed.unwrap_or_default());
            outcome.outcome = if outcome.changes.is_empty() { "same" } else { "changed" };
        }
        if config_only && outcome.outcome != "same" {
            fields.insert("pvt_modified".into(), (self.now_ms()? / 1_000 + GREGORIAN_S).into());
        }
        let claims = self.claims(&database, stored, &fields).await?;
        Ok(Draft { present, fields, claims, outcome })
    }

    /// Adds what a file of configuration leaves out, or what its editor cannot compute.
    async fn complete_configuration(
        &self,
        account: &str,
        id: &str,
        present: Option<&Fields>,
        fields: &mut Fields,
    ) -> Result<(), Error> {
        let kind = Document(fields).kind().to_owned();
        if !is_configuration(id, fields) {
            let why = format!("{kind:?} is not a type of configuration: check its `{TYPE_INDEX}`");
            return Err(Error::Usage(why));
        }
        if let Some(present) = present {
            let stored = Document(present).kind();
            if stored != kind {
                return Err(Error::Usage(format!("this ID belongs to a {stored:?}: use another")));
            }
            keep_state(present, fields);
        }
        let closures = |rule| Vec::from_iter(TimeRule(rule).closures().map(|closure| closure.0));
        match &*kind {
            "temporal_rule" if present.map(closures) != Some(closures(fields)) => {
                Ok(recurrence::expand(present, fields, self.now_ms()?)?)
            }
            USER if fields.keys().any(|name| name == "password") => {
                self.complete(account, USER, present, fields).await
            }
            _ => Ok(()),
        }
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

    pub(super) async fn write_draft(&self, database: &str, draft: Draft) -> Imported {
        let Draft { present, fields, outcome, .. } = draft;
        let write = |edit| self.documents().write(Write::new(database, &outcome.id, edit));
        let create = || write(Edit::Create(fields.clone()));
        let replace = || write(Edit::Replace(fields.clone()));
        let written = if present.is_none() { create().await } else { replace().await };
        // The import has woken background jobs, which may have been faster.
        let written = match written {
            Err(Error::Documents(AlreadyExists { .. })) => replace().await,
            Err(Error::Documents(NotFound { .. })) => create().await,
            written => written,
        };
        match written.map(|written| written.change) {
            Err(error) => outcome.because("refused", error),
            Ok(_) if present.is_none() => outcome,
            Ok(Some(_)) => Imported { outcome: "changed", ..outcome },
            Ok(None) => Imported { outcome: "same", changes: Vec::new(), ..outcome },
        }
    }
}

/// Removes each placeholder for which no secret is `stored`, and returns their paths.
fn drop_unknown_secrets(fields: &mut Fields, stored: &[&Fields]) -> Vec<String> {
    let mut dropped = Vec::new();
    fields.retain(|name, value| {
        let known: Vec<_> = stored.iter().filter_map(|fields| fields.get(name)).collect();
        if *value == HIDDEN && known.is_empty() {
            dropped.push(name.clone());
            return false;
        }
        // The store decides which element of a list is which.
        let known = known.into_iter().flat_map(|value| match value {
            Value::Array(elements) => elements.as_slice(),
            other => std::slice::from_ref(other),
        });
        let known: Vec<_> = known.filter_map(Value::as_object).collect();
        let parts = match value {
            Value::Array(elements) => elements.as_mut_slice(),
            other => std::slice::from_mut(other),
        };
        for part in parts.iter_mut().filter_map(Value::as_object_mut) {
            let below = drop_unknown_secrets(part, &known);
            dropped.extend(below.iter().map(|path| format!("{name}.{path}")));
        }
        true
    });
    dropped
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_placeholder_stays_only_where_a_secret_is_stored() {
        let file = json!({ "password": HIDDEN, "name": "x", "lines": [{ "pin": HIDDEN }] });
        let left = |stored: Value| {
            let mut fields = Document::of(&file).0.clone();
            let dropped = drop_unknown_secrets(&mut fields, &[Document::of(&stored).0]);
            (Value::Object(fields), dropped.join(" "))
        };
        let bare = json!({ "name": "x", "lines": [{}] });
        assert_eq!(left(json!({})), (bare, "lines.pin password".to_owned()));
        let stored = json!({ "password": { "$sealed": "1" }, "lines": [{}, { "pin": 1 }] });
        assert_eq!(left(stored), (file.clone(), String::new()));
    }
}
