//! Writes several documents, and takes them back if a later one is refused.

use fipple_base::Error;
use fipple_crdt::Write;
use fipple_model::Fields;
use fipple_store::documents::database_of;
use serde_json::Value;

use super::kind;
use super::office::Document;
use crate::accounts::types::Type;
use crate::accounts::{Accounts, Edit, Place, Requester, Rights};

pub(in crate::accounts) struct Draft<'a> {
    pub(super) accounts: &'a Accounts,
    requester: &'a Requester,
    account: &'a str,
    written: Vec<Written>,
}

struct Written {
    kind: &'static Type,
    id: String,
    /// None if it is new.
    before: Option<Fields>,
    /// As clients see it.
    after: Fields,
}

pub(in crate::accounts) fn fields(value: Value) -> Fields {
    if let Value::Object(fields) = value { fields } else { Fields::new() }
}

impl<'a> Draft<'a> {
    pub(in crate::accounts) fn new(
        accounts: &'a Accounts,
        requester: &'a Requester,
        account: &'a str,
    ) -> Self {
        Self { accounts, requester, account, written: Vec::new() }
    }

    /// Changes some fields of a document, or creates one if there is none. Returns its ID.
    pub(in crate::accounts) async fn write(
        &mut self,
        collection: &str,
        present: Option<Document<'_>>,
        change: Value,
    ) -> Result<String, Error> {
        let Self { accounts, requester, account, .. } = *self;
        let (kind, change, all) = (kind(collection)?, fields(change), &Rights::All);
        let shown = match present {
            Some((id, _)) => {
                let place = Place { account, kind, id };
                accounts.change(requester, all, place, Edit::Patch, change, None).await?
            }
            None => accounts.create(requester, all, account, kind, None, change).await?,
        };
        let id = fipple_model::Document::of(&shown.data).id().to_owned();
        let before = present.map(|(_, before)| before.clone());
        self.written.push(Written { kind, id: id.clone(), before, after: fields(shown.data) });
        Ok(id)
    }

    /// The kinds, IDs and public fields of the documents so far.
    pub(super) fn written(&self) -> Vec<(&'static Type, String, Fields)> {
        self.written.iter().map(|it| (it.kind, it.id.clone(), it.after.clone())).collect()
    }

    /// Takes everything back if the result is an error.
    pub(in crate::accounts) async fn finish<T>(self, result: Result<T, Error>) -> Result<T, Error> {
        let Self { accounts, requester, account, written } = self;
        for Written { kind, id, before, .. } in
            written.into_iter().rev().filter(|_| result.is_err())
        {
            if requester.scrutiny.is_dry_run {
                requester.scrutiny.rehearsed().remove(&id);
                continue;
            }
            let (action, edit) = match before {
                Some(before) => ("replace", fipple_crdt::Edit::Replace(before)),
                None => ("delete", fipple_crdt::Edit::Delete),
            };
            let (place, write) =
                (Place { account, kind, id: &id }, Write::new(database_of(account), &id, edit));
            let undone = accounts.write_audited(requester, place, (action, Vec::new()), write);
            if let Err(error) = undone.await {
                tracing::error!(%error, account, id, "cannot take back half a change");
            }
        }
        result
    }
}
