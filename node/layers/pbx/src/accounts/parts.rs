//! What belongs to a document but has paths of its own, such as the entries of a list.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::Error;
use fipple_callflow::schema::Field;
use fipple_crdt::{Edit, Write};
use fipple_store::documents::{ACCOUNT_DATABASE, TYPE_INDEX, database_of};
use serde_json::{Map, Value, json};

use super::collections::{refusal, unknown};
use super::credentials::whitelabel_realm;
use super::types::{RATEDECK, TASK, USER, WHITELABEL};
use super::validation::{correct, validate};
use super::{Accounts, PRIVATE, Place, Rejection, Requester, Rights};
use crate::rates::delete_parts;

/// The kind of documents with files, such as a logo.
const ATTACHMENT: &str = "attachment";

/// The field of an attachment whose text is sealed.
const SECRET: &str = "secret";

/// A file that belongs to a document.
pub struct Attachment {
    /// Such as `image/png`.
    pub content_type: String,
    /// The contents, in Base64.
    pub data: String,
}

/// Corrects and checks the fields of such a part.
pub fn checked(
    fields: &[Field],
    mut part: Map<String, Value>,
) -> Result<Map<String, Value>, Rejection> {
    part.retain(|name, value| !value.is_null() && name != "id");
    correct(fields, &mut part);
    let problems = validate(fields, &part).or_none();
    problems.map_or(Ok(part), |problems| Err(Rejection::Invalid(problems)))
}

impl Accounts {
    /// Replaces or removes a field that clients cannot write.
    pub(super) async fn set_private(
        &self,
        requester: &Requester,
        place: Place<'_>,
        (name, value): (&str, Option<Value>),
    ) -> Result<(), Error> {
        let entry = self.entry(place).await?.ok_or_else(|| super::collections::unknown(place))?;
        let mut fields = entry.fields();
        if fields.remove(name) == value {
            return Ok(());
        }
        fields.extend(value.map(|value| (name.to_owned(), value)));
        let (database, edit) = (
            fipple_store::documents::database_of(place.account),
            fipple_crdt::Edit::Replace(fields),
        );
        let write = fipple_crdt::Write::new(database, place.id, edit);
        let write = fipple_crdt::Write { expected: Some(entry.revision), ..write };
        let public = name.trim_start_matches(super::PRIVATE).to_owned();
        self.write_audited(requester, place, ("patch", vec![public]), write).await
    }

    /// A document with its private fields, if the caller may see it.
    pub async fn stored(
        &self,
        rights: &Rights,
        place: Place<'_>,
    ) -> Result<Map<String, Value>, Error> {
        let fields = self.entry(place).await?.map(|entry| entry.fields());
        let own = fields.filter(|fields| rights.covers(place.kind.name, place.id, fields));
        Ok(own.ok_or_else(|| unknown(place))?)
    }

    /// Changes private fields of a document: objects are merged, and null removes a value.
    pub async fn change_private(
        &self,
        requester: &Requester,
        place: Place<'_>,
        changes: Map<String, Value>,
    ) -> Result<(), Error> {
        self.count_large(&requester.caller, &changes)?;
        let names = changes.keys().map(|name| name.trim_start_matches(PRIVATE).to_owned());
        let audited = ("patch", names.collect());
        let write = Write::new(database_of(place.account), place.id, Edit::Patch(changes));
        let written = self.write_audited(requester, place, audited, write).await;
        written.map_err(|error| refusal(error, place))
    }

    /// Notes something in private fields of a document. It is no change for the audit log.
    pub async fn remember(&self, place: Place<'_>, notes: Map<String, Value>) -> Result<(), Error> {
        let write = Write::new(database_of(place.account), place.id, Edit::Patch(notes));
        self.documents().write(write).await.map(drop)
    }

    /// The file with this name that belongs to a document.
    pub async fn attachment(&self, place: Place<'_>, name: &str) -> Result<Attachment, Error> {
        let id = attachment_id(place, name);
        let found = self.documents().get(&database_of(place.account), &id).await?;
        let mut fields = found.map(|entry| entry.fields()).unwrap_or_default();
        if let Some(sealed) = fields.remove(SECRET) {
            let text = self.documents().open_secret(&database_of(place.account), &sealed).await?;
            let text = text.ok_or(Error::SecretsLocked)?;
            fields.insert("data".into(), STANDARD.encode(text.as_str().unwrap_or_default()).into());
        }
        let mut text = |name: &str| match fields.remove(name) {
            Some(Value::String(text)) => Some(text),
            _ => None,
        };
        let found = text("content_type").zip(text("data"));
        let (content_type, data) = found.ok_or_else(|| Rejection::Unknown(name.to_owned()))?;
        Ok(Attachment { content_type, data })
    }

    /// Counts a file that a client sends.
    pub fn count_file(&self, requester: &Requester, file: &Attachment) -> Result<(), Rejection> {
        let fields = Map::from_iter([("data".to_owned(), file.data.as_str().into())]);
        self.count_large(&requester.caller, &fields)?;
        self.count_new(&requester.caller, &fields)
    }

    /// Adds a CSV file that has passwords. It is sealed, as they are in documents.
    pub async fn attach_sealed(
        &self,
        requester: &Requester,
        place: Place<'_>,
        name: &str,
        text: &str,
    ) -> Result<(), Error> {
        let fields = [(TYPE_INDEX, ATTACHMENT), ("content_type", "text/csv"), (SECRET, text)];
        let edit =
            Edit::Create(fields.map(|(name, it)| (name.into(), it.into())).into_iter().collect());
        let write = Write::new(database_of(place.account), attachment_id(place, name), edit);
        let written = self.write_audited(requester, place, ("patch", vec![name.to_owned()]), write);
        written.await.map_err(|error| refusal(error, place))
    }

    /// Replaces the file with this name, or deletes it.
    pub async fn attach(
        &self,
        requester: &Requester,
        place: Place<'_>,
        name: &str,
        file: Option<Attachment>,
    ) -> Result<(), Error> {
        let (database, id) = (database_of(place.account), attachment_id(place, name));
        let is_there = self.documents().get(&database, &id).await?.is_some();
        let edit = match file {
            None if !is_there => return Ok(()),
            None => Edit::Delete,
            Some(Attachment { content_type, data }) => {
                let fields = json!({
                    TYPE_INDEX: ATTACHMENT, "content_type": content_type, "data": data,
                });
                let fields = fields.as_object().cloned().unwrap_or_default();
                if is_there { Edit::Replace(fields) } else { Edit::Create(fields) }
            }
        };
        let write = Write::new(database, id, edit);
        let written = self.write_audited(requester, place, ("patch", vec![name.to_owned()]), write);
        written.await.map_err(|error| refusal(error, place))
    }

    /// Deletes all files of a document.
    pub(super) async fn delete_attachments(
        &self,
        requester: &Requester,
        place: Place<'_>,
    ) -> Result<(), Error> {
        let names: &[&str] = match place.kind.name {
            RATEDECK => {
                let all = attachment_id(place, "");
                return delete_parts(self.documents(), place.account, &all).await;
            }
            TASK => &["input", "output"],
            USER => &["photo"],
            WHITELABEL => &["logo", "icon", "welcome"],
            _ => &[],
        };
        for name in names {
            self.attach(requester, place, name, None).await?;
        }
        Ok(())
    }

    /// The account whose Monster UI has this domain.
    pub async fn account_of_domain(&self, domain: &str) -> Result<String, Error> {
        let realm = whitelabel_realm(domain);
        let found = self.documents().claimants("plain_realm", "", &realm).await?;
        let account = found.iter().find_map(|place| place.database.strip_prefix(ACCOUNT_DATABASE));
        let unknown = || Rejection::Unknown(format!("branding for {domain:?}"));
        Ok(account.map(str::to_owned).ok_or_else(unknown)?)
    }
}

fn attachment_id(place: Place<'_>, name: &str) -> String {
    format!("{}.{name}", place.id)
}
