//! Deletions that a concurrent edit has undone, and an admin's decision about them.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_callflow::schema::Writer;
use fipple_crdt::{Edit, KEPT_FIELD, Undeleted, Write};
use fipple_model::Document;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents};
use serde_json::Map;

use super::types::{ACCOUNT, NUMBER, TYPES, Type};
use super::{Accounts, Place, Rejection, Requester, Rights};

/// One deletion, as an admin sees it: a person counts once, with all that they own.
#[derive(Clone, Debug)]
pub struct UndoneDeletion {
    /// What people call it.
    pub name: String,
    /// The document that the others belong to.
    pub head: Revived,
    /// Those others.
    pub owned: Vec<Revived>,
}

/// A document that has come back.
#[derive(Clone, Debug)]
pub struct Revived {
    /// Which one, and when it was deleted.
    pub place: Undeleted,
    /// Its kind, unless the account API does not know it.
    pub kind: Option<&'static Type>,
    /// Whether its logins and chargeable calls are refused.
    pub is_blocked: bool,
}

/// What an admin decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The edit stands.
    Keep,
    /// The deletion stands.
    Delete,
}

impl UndoneDeletion {
    /// All of them, in one database or in all.
    ///
    /// # Errors
    /// If the documents cannot be read.
    #[boxed]
    pub async fn list(documents: &Documents, database: Option<&str>) -> Result<Vec<Self>, Error> {
        let mut all = BTreeMap::new();
        let mut owners = Vec::new();
        for place in documents.undeleted(database).await? {
            let Some(entry) = documents.get(&place.database, &place.document).await? else {
                continue;
            };
            let fields = entry.fields();
            let document = Document(&fields);
            let key = (place.database.clone(), place.document.clone());
            if let Some(owner) = document.owner_id().filter(|owner| *owner != place.document) {
                owners.push((key.clone(), (place.database.clone(), owner.to_owned())));
            }
            let name = Some(document.display_name()).filter(|name| !name.is_empty());
            let name = name.unwrap_or_else(|| place.document.clone());
            let kind = TYPES.iter().find(|kind| kind.name == document.kind());
            let head = Revived { place, kind, is_blocked: document.is_undeleted() };
            all.insert(key, Self { name, head, owned: Vec::new() });
        }
        for (key, owner) in owners {
            if all.contains_key(&owner)
                && let Some(Self { head, owned, .. }) = all.remove(&key)
                && let Some(person) = all.get_mut(&owner)
            {
                person.owned.push(head);
                person.owned.extend(owned);
            }
        }
        Ok(all.into_values().collect())
    }

    /// Its documents, the head first.
    pub fn documents(&self) -> impl DoubleEndedIterator<Item = &Revived> {
        std::iter::once(&self.head).chain(&self.owned)
    }

    /// Its account, if it belongs to one.
    pub fn account(&self) -> Option<&str> {
        self.head.place.database.strip_prefix(ACCOUNT_DATABASE)
    }

    /// Whether any logins or chargeable calls are refused until it is decided.
    pub fn is_blocked(&self) -> bool {
        self.documents().any(|revived| revived.is_blocked)
    }

    /// Whether the account's own admins may decide it. They cannot overrule those above them.
    pub fn is_for_admins(&self) -> bool {
        let is_own =
            |kind: &Type| kind.writer == Writer::Admin && ![ACCOUNT, NUMBER].contains(&kind.name);
        self.account().is_some() && self.documents().all(|revived| revived.kind.is_some_and(is_own))
    }
}

impl Revived {
    /// Where the account API has it, if it does.
    fn in_account(&self) -> Option<Place<'_>> {
        let account = self.place.database.strip_prefix(ACCOUNT_DATABASE)?;
        Some(Place { account, kind: self.kind?, id: &self.place.document })
    }

    fn write(&self, requester: &Requester, edit: Edit) -> Write {
        let write = Write::new(&self.place.database, &self.place.document, edit);
        Write { requester: Some(requester.describe()), ..write }
    }
}

impl Accounts {
    /// The undone deletion that a document is part of.
    ///
    /// # Errors
    /// [`Rejection::Unknown`] if there is none, or if the documents cannot be read.
    pub async fn undone_deletion(
        &self,
        database: &str,
        document: &str,
    ) -> Result<UndoneDeletion, Error> {
        let mut all = UndoneDeletion::list(self.documents(), Some(database)).await?.into_iter();
        let found = all.find(|undone| undone.documents().any(|one| one.place.document == document));
        found.ok_or_else(|| Rejection::Unknown(format!("undone deletion of {document:?}")).into())
    }

    /// Keeps all of its documents, or deletes them again. The head goes last, so that the caller
    /// can try again after an error.
    ///
    /// # Errors
    /// [`Rejection`], or if the documents cannot be written.
    #[boxed]
    pub async fn decide_deletion(
        &self,
        requester: &Requester,
        undone: &UndoneDeletion,
        decision: Decision,
    ) -> Result<(), Error> {
        // The warnings about this deletion were given when it was first made.
        let requester = &requester.unchecked();
        for revived in undone.documents().rev() {
            match decision {
                Decision::Keep => self.keep_revived(requester, revived).await?,
                Decision::Delete => self.delete_revived(requester, revived).await?,
            }
        }
        Ok(())
    }

    async fn keep_revived(&self, requester: &Requester, revived: &Revived) -> Result<(), Error> {
        let kept = Map::from_iter([(KEPT_FIELD.to_owned(), self.new_id()?.into())]);
        let write = revived.write(requester, Edit::Patch(kept));
        match revived.in_account() {
            Some(place) => self.write_audited(requester, place, ("patch", Vec::new()), write).await,
            None => self.documents().write(write).await.map(drop),
        }
    }

    async fn delete_revived(&self, requester: &Requester, revived: &Revived) -> Result<(), Error> {
        let mut place = revived.in_account();
        if let Some(Place { account, .. }) = place
            && self.account(account).await?.is_none()
        {
            // It has come back without its account.
            place = None;
        }
        let Some(place) = place else {
            return self.documents().write(revived.write(requester, Edit::Delete)).await.map(drop);
        };
        match place.kind.name {
            ACCOUNT => self.delete_account(requester, place.id, None).await.map(drop),
            // This includes what the other site has given them meanwhile.
            #[cfg(feature = "server")]
            super::types::USER => self
                .remove_person(requester, place.account, place.id, Default::default())
                .await
                .map(drop),
            _ => self.delete(requester, &Rights::All, place, None).await.map(drop),
        }
    }
}

#[cfg(test)]
mod tests {
    use fipple_crdt::OnUndelete;
    use fipple_store::documents::on_undelete;

    use super::*;

    #[test]
    fn every_kind_that_people_configure_is_watched() {
        for kind in TYPES.iter().filter(|kind| kind.name != "alert") {
            let fields = Map::from_iter([("pvt_type".to_owned(), kind.name.into())]);
            let is_watched = on_undelete("account.a", &fields) != OnUndelete::Ignore;
            assert_eq!(is_watched, kind.writer != Writer::Node, "{}", kind.name);
        }
    }
}
