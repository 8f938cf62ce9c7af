//! Knows which accounts are below which, without the disk. So the list of one tenant's accounts
//! costs no more if the cluster has thousands of other tenants.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_base::boxed;
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};

use super::Accounts;
use super::collections::LIST_BATCH_ROWS;
use super::rights::Standing;

/// The accounts above and below each account. An entry takes about 100 bytes, a fortieth of what
/// the account's document takes on the disk.
#[derive(Default)]
pub(super) struct Family {
    /// Up to which change of the documents it is current; none if nothing has been read yet.
    count: Option<u64>,
    above: BTreeMap<String, Vec<String>>,
    /// Each account with one below it.
    below: BTreeSet<(String, String)>,
}

impl Family {
    /// The accounts below this one, sorted by ID.
    fn below(&self, account: &str) -> BTreeSet<String> {
        let first = (account.to_owned(), String::new());
        let pairs = self.below.range(first..).take_while(|(above, _)| above == account);
        pairs.map(|(_, below)| below.clone()).collect()
    }

    fn set(&mut self, account: &str, above: Vec<String>) {
        for above in self.above.remove(account).into_iter().flatten() {
            self.below.remove(&(above, account.to_owned()));
        }
        self.below.extend(above.iter().map(|above| (above.clone(), account.to_owned())));
        if !above.is_empty() {
            self.above.insert(account.to_owned(), above);
        }
    }

    /// Reads what has changed since the last time, and all accounts the first time.
    async fn refresh(&mut self, accounts: &Accounts) -> Result<(), Error> {
        let (count, changed) = accounts.documents().changed_since(self.count);
        if let Some(changed) = changed {
            let changed: BTreeSet<_> = changed.into_iter().collect();
            for (database, document) in changed {
                if database.strip_prefix(ACCOUNT_DATABASE) == Some(&document) {
                    self.read(accounts, &document).await?;
                }
            }
        } else {
            *self = Self::default();
            let mut after = ACCOUNT_DATABASE.to_owned();
            loop {
                let databases =
                    accounts.documents().databases(Some(after), LIST_BATCH_ROWS).await?;
                for account in
                    databases.iter().map_while(|name| name.strip_prefix(ACCOUNT_DATABASE))
                {
                    self.read(accounts, account).await?;
                }
                match databases.last() {
                    Some(last) if last.starts_with(ACCOUNT_DATABASE) => after = last.clone(),
                    _ => break,
                }
            }
        }
        self.count = Some(count);
        Ok(())
    }

    async fn read(&mut self, accounts: &Accounts, account: &str) -> Result<(), Error> {
        let entry = match accounts.documents().get(&database_of(account), account).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
            found => found?,
        };
        self.set(account, entry.map(|entry| Standing::of(&entry).pvt_tree).unwrap_or_default());
        Ok(())
    }
}

impl Accounts {
    /// All accounts below this one, sorted by ID.
    #[boxed]
    pub async fn descendants(&self, account: &str) -> Result<BTreeSet<String>, Error> {
        let mut family = self.inner.family.lock().await;
        family.refresh(self).await?;
        Ok(family.below(account))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_that_moves_has_other_accounts_above_it() {
        let mut family = Family::default();
        let tree = |names: &[&str]| names.iter().copied().map(str::to_owned).collect::<Vec<_>>();
        family.set("b", tree(&["a"]));
        family.set("c", tree(&["a", "b"]));
        assert_eq!(family.below("a").into_iter().collect::<Vec<_>>(), ["b", "c"]);
        family.set("c", tree(&["d"]));
        family.set("b", Vec::new());
        assert!(family.below("a").is_empty() && family.below("b").is_empty());
        assert_eq!(family.below("d").into_iter().collect::<Vec<_>>(), ["c"]);
    }
}
