//! A cache for what is worked out from the documents of an account.

use std::collections::BTreeMap;
use std::sync::Mutex;

use fipple_base::Error;
use fipple_cluster::net::Locked;

use super::{ACCOUNT_DATABASE, Documents};

/// One value for each account, until any document of that account changes.
pub struct PerAccount<T> {
    accounts_max: usize,
    cached: Mutex<Cached<T>>,
}

struct Cached<T> {
    values: BTreeMap<String, T>,
    /// How many changes of documents have been seen.
    count: Option<u64>,
}

impl<T: Clone> PerAccount<T> {
    /// With more accounts than this, the cache starts again.
    pub fn new(accounts_max: usize) -> Self {
        Self { accounts_max, cached: Mutex::new(Cached { values: BTreeMap::new(), count: None }) }
    }

    /// The account's value: from the cache, or else from `read`.
    pub async fn get(
        &self,
        documents: &Documents,
        account: &str,
        read: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let count = {
            let mut cached = self.cached.locked();
            cached.forget_changed(documents);
            if let Some(value) = cached.values.get(account) {
                return Ok(value.clone());
            }
            cached.count
        };
        let value = read.await?;
        let mut cached = self.cached.locked();
        if cached.values.len() >= self.accounts_max {
            cached.values.clear();
        }
        // Otherwise another caller may have seen a change that this value lacks.
        if cached.count == count {
            cached.values.insert(account.to_owned(), value.clone());
        }
        Ok(value)
    }
}

impl<T> Cached<T> {
    fn forget_changed(&mut self, documents: &Documents) {
        let (count, places) = documents.changed_since(self.count);
        self.count = Some(count);
        let Some(places) = places else { return self.values.clear() };
        for (database, _) in places {
            self.values.remove(database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default());
        }
    }
}

#[cfg(test)]
mod tests {
    use fipple_base::testing::TestDirectory;
    use fipple_cluster::found;
    use fipple_crdt::{Edit, Write};

    use super::*;

    #[tokio::test]
    async fn a_value_lasts_until_a_document_of_its_account_changes() {
        let directory = TestDirectory::new("per-account");
        let host = directory.host();
        let documents = Documents::open(&host, &found(&host, "lab", "one").unwrap()).unwrap();
        let cache = PerAccount::new(10);
        let get = async |account, fresh: u8| {
            cache.get(&documents, account, async { Ok(fresh) }).await.unwrap()
        };
        assert_eq!([get("a", 1).await, get("b", 2).await, get("a", 3).await], [1, 2, 1]);
        let write = Write::new("account.a", "desk", Edit::Create(Default::default()));
        documents.write(write).await.unwrap();
        assert_eq!([get("a", 4).await, get("b", 5).await], [4, 2]);
    }
}
