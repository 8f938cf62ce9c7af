//! Finds users by their email address, in whichever account they are.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_model::{Document, Fields, User};
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};

use super::Accounts;
use super::collections::LIST_BATCH_ROWS;
use super::types::USER;

/// The IDs of an account and of one of its users.
pub(super) type UserId = (String, String);

/// The addresses of all users who have a username, at about 300 bytes each.
#[derive(Default)]
pub(super) struct Addresses {
    /// Up to which change of the documents it is current; none if nothing has been read yet.
    count: Option<u64>,
    of_user: BTreeMap<UserId, Vec<String>>,
    users: BTreeSet<(String, UserId)>,
}

impl Addresses {
    fn set(&mut self, id: UserId, fields: &Fields) {
        for address in self.of_user.remove(&id).into_iter().flatten() {
            self.users.remove(&(address, id.clone()));
        }
        let user = User::new("", fields);
        if Document(fields).kind() == USER && user.username().is_some() {
            let all = [user.email(), user.username()].into_iter().flatten();
            let all: Vec<_> = all.filter(|it| it.contains('@')).map(str::to_lowercase).collect();
            self.users.extend(all.iter().map(|address| (address.clone(), id.clone())));
            self.of_user.insert(id, all);
        }
    }

    /// Reads what has changed since the last time, and all users if that is too much.
    async fn refresh(&mut self, accounts: &Accounts) -> Result<(), Error> {
        let documents = accounts.documents();
        let (count, changed) = documents.changed_since(self.count);
        let Some(changed) = changed else {
            *self = Self { count: Some(count), ..Self::read(accounts).await? };
            return Ok(());
        };
        for (database, id) in BTreeSet::from_iter(changed) {
            let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { continue };
            let entry = kept(documents.get(&database, &id).await)?;
            self.set((account.to_owned(), id), &entry.map(|it| it.fields()).unwrap_or_default());
        }
        self.count = Some(count);
        Ok(())
    }

    async fn read(accounts: &Accounts) -> Result<Self, Error> {
        let (mut all, mut after) = (Self::default(), ACCOUNT_DATABASE.to_owned());
        loop {
            let batch = accounts.documents().databases(Some(after), LIST_BATCH_ROWS).await?;
            let ids: Vec<_> =
                batch.iter().map_while(|it| it.strip_prefix(ACCOUNT_DATABASE)).collect();
            for account in &ids {
                let add = |id: &str, user: &Fields| all.set(((*account).into(), id.into()), user);
                kept(accounts.each(account, USER, add).await)?;
            }
            let Some(last) = ids.last() else { return Ok(all) };
            after = database_of(last);
        }
    }
}

/// Nothing, in place of what an edge does not keep.
fn kept<T: Default>(found: Result<T, Error>) -> Result<T, Error> {
    match found {
        Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Ok(T::default()),
        found => found,
    }
}

impl Accounts {
    pub(super) async fn users_at(&self, address: &str) -> Result<Vec<UserId>, Error> {
        let (mut addresses, address) = (self.inner.addresses.lock().await, address.to_lowercase());
        addresses.refresh(self).await?;
        let from = addresses.users.range((address.clone(), UserId::default())..);
        Ok(from.take_while(|(own, _)| *own == address).map(|(_, user)| user.clone()).collect())
    }
}
